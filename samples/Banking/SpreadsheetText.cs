using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using CsvHelper;

namespace ActorPhysics.Samples.Banking;

/// <summary>A row with trimmed cells.</summary>
/// <param name="Number">As a spreadsheet shows it: from 1, counting empty rows.</param>
internal sealed record SpreadsheetRow(int Number, string[] Cells, bool HasBadQuotes)
{
    /// <summary>The number of cells up to the last one that is not empty.</summary>
    public int Width => Array.FindLastIndex(Cells, cell => cell.Length > 0) + 1;

    public InvalidDataException Error(string cause) => new($"row {Number}: {cause}");
}

/// <summary>Reads CSV that spreadsheets save, and writes CSV that is safe to open in one.</summary>
internal static partial class SpreadsheetText
{
    public static string Decode(byte[] bytes)
    {
        const string Remedy = "save it as CSV in UTF-8";
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);
        using var reader = new StreamReader(new MemoryStream(bytes), utf8);
        try
        {
            string text = reader.ReadToEnd();
            return text.Contains('\0', StringComparison.Ordinal)
                ? throw new InvalidDataException($"this is not a text file; {Remedy}")
                : text;
        }
        catch (DecoderFallbackException)
        {
            throw new InvalidDataException($"this is not a text file in UTF-8; {Remedy}");
        }
    }

    /// <summary>The rows that are not empty.</summary>
    public static IEnumerable<SpreadsheetRow> Read(string text, string separator)
    {
        using var csv = CsvReader.FromText(text, new CsvReaderOptions
        {
            Separator = separator[0],
            HasHeader = false,
            SkipEmptyLines = false,
            TrimWhitespace = true,
        });
        while (csv.Read())
        {
            IEnumerable<int> columns = Enumerable.Range(0, csv.FieldCount);
            string[] cells = [.. columns.Select(column => csv.GetString(column).Trim())];
            var row = new SpreadsheetRow(
                (int)csv.RowNumber, cells, columns.Any(column => HasBadQuotes(csv.GetRawSpan(column))));
            if (row.Width > 0)
            {
                yield return row;
            }
        }
    }

    /// <summary>Writes decimals as amounts and all else as text, with an apostrophe before text that would be run as a formula.</summary>
    public static string Write(IEnumerable<IEnumerable<object>> rows)
    {
        var output = new StringWriter(CultureInfo.InvariantCulture);
        using var csv = CsvWriter.Create(output, new CsvWriterOptions { NewLine = Environment.NewLine });
        foreach (IEnumerable<object> row in rows)
        {
            foreach (object cell in row)
            {
                string? field = cell switch
                {
                    decimal amount => amount.ToString("0.00", CultureInfo.InvariantCulture),
                    string and ['=' or '+' or '-' or '@', ..] => $"'{cell}",
                    _ => cell.ToString(),
                };

                // A spreadsheet may take these for the separator too.
                csv.WriteField(field, field.AsSpan().ContainsAny(";\t") ? CsvQuoting.Always : CsvQuoting.WhenNeeded);
            }

            csv.EndRecord();
        }

        csv.Flush();
        return output.ToString();
    }

    /// <summary>A quote inside an unquoted cell is ordinary text.</summary>
    private static bool HasBadQuotes(ReadOnlySpan<byte> cell) =>
        Encoding.UTF8.GetString(cell).Trim() is ['"', ..] and var quoted && !WellQuoted().IsMatch(quoted);

    [GeneratedRegex("^\"([^\"]|\"\")*\"$", RegexOptions.NonBacktracking)]
    private static partial Regex WellQuoted();
}
