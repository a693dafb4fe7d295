using System.Globalization;
using System.Text;
using CsvHelper;
using CsvHelper.Configuration;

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
internal static class SpreadsheetText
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
        bool hasBadQuotes = false;
        using var parser = new CsvParser(new StringReader(text), new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = separator,
            IgnoreBlankLines = false,
            TrimOptions = TrimOptions.Trim,

            // A quote inside an unquoted cell is ordinary text.
            BadDataFound = bad => hasBadQuotes |= bad.Field.TrimStart().StartsWith('"'),
        });
        while (parser.Read())
        {
            string[] cells = [.. parser.Record!.Select(cell => cell.Trim())];
            var row = new SpreadsheetRow(parser.Row, cells, hasBadQuotes);
            hasBadQuotes = false;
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
        using var csv = new CsvWriter(output, new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            NewLine = Environment.NewLine,
            ShouldQuote = cell => cell.Field.AsSpan().ContainsAny(",;\t\"\r\n"),
        });
        foreach (IEnumerable<object> row in rows)
        {
            foreach (object cell in row)
            {
                csv.WriteField(cell switch
                {
                    decimal amount => amount.ToString("0.00", CultureInfo.InvariantCulture),
                    string and ['=' or '+' or '-' or '@', ..] => $"'{cell}",
                    _ => cell.ToString(),
                });
            }

            csv.NextRecord();
        }

        csv.Flush();
        return output.ToString();
    }
}
