using System.Globalization;
using System.Text.RegularExpressions;

namespace ActorPhysics.Samples.Banking;

/// <summary>Finds the transfers in a CSV file. It never guesses an amount.</summary>
internal static partial class TransferCsv
{
    private const int SampleRows = 100;
    private const int MaxCellLength = 4096;
    private const int AmountColumn = 2;
    private const int RegexTimeoutMs = 10_000;

    private static readonly string[] Separators = [",", ";", "\t", "|"];

    public static IReadOnlyList<string> Columns { get; } = ["from", "to", "amount", "reference"];

    [GeneratedRegex(@"^[+-]?(?<whole>[0-9]*|[1-9][0-9]{0,2}(?<group>[.,'\u2019\p{Zs}])[0-9]{3}(\k<group>[0-9]{3})*)((?!\k<group>)[.,](?<fraction>[0-9]*))?$", RegexOptions.ExplicitCapture, RegexTimeoutMs)]
    private static partial Regex Amount { get; }

    /// <summary>A number whose only separator may mark decimals or thousands.</summary>
    [GeneratedRegex("^[+-]?[1-9][0-9]{0,2}[.,][0-9]{3}$", RegexOptions.None, RegexTimeoutMs)]
    private static partial Regex Ambiguous { get; }

    /// <summary>Two cells that an unquoted comma may have made of one amount, such as 5,50 or 1,234.50.</summary>
    [GeneratedRegex(
        @"^[+-]?([0-9.]+,[0-9]{1,2}|[0-9]{1,3},[0-9]{3}\.[0-9]+)$", RegexOptions.ExplicitCapture, RegexTimeoutMs)]
    private static partial Regex SplitAmount { get; }

    /// <exception cref="InvalidDataException">Names the first bad row and the cause.</exception>
    public static Transfer[] Read(byte[] file)
    {
        string text = SpreadsheetText.Decode(file);
        string separator = Separators.MaxBy(candidate => Score([.. SpreadsheetText.Read(text, candidate).Take(SampleRows)]))!;
        SpreadsheetRow[] rows = [.. SpreadsheetText.Read(text, separator)];
        if (rows is [])
        {
            throw new InvalidDataException("the file is empty");
        }

        if (rows.FirstOrDefault(row => row.HasBadQuotes) is { } broken)
        {
            throw broken.Error("a quoted cell is not closed, or text follows its closing quote");
        }

        SpreadsheetRow? header = rows.TakeWhile(row => !LooksLikeTransfer(row)).FirstOrDefault(IsHeader);
        int[] places = PlacesOf(header);
        SpreadsheetRow[] data = header is null
            ? rows[Math.Max(0, Array.FindIndex(rows, row => !IsTitle(row)))..]
            : [.. rows.Where(row => row.Number > header.Number && !row.Cells.SequenceEqual(header.Cells))];
        bool pointIsDecimal = separator == "," && !data.Any(row => row.Cells.ElementAtOrDefault(places[AmountColumn])?.Contains(',', StringComparison.Ordinal) is true);
        int width = Math.Max(header?.Width ?? 0, Columns.Count);
        if (separator == ","
            && data.FirstOrDefault(row => row.Width <= width && MayHaveSplitAmount(row, places)) is { } split)
        {
            throw split.Error(
                "the amount and the next cell may be one number with a comma; write the amount with a point, such as 5.00");
        }

        return [.. data.Select(row => ToTransfer(row, places, width, pointIsDecimal))];
    }

    /// <summary>The number of cells does not show that if a column follows which the row may leave out.</summary>
    private static bool MayHaveSplitAmount(SpreadsheetRow row, int[] places)
    {
        string joined = string.Join(',', row.Cells.Skip(places[AmountColumn]).Take(2));
        return row.Width > places.Max() + 1 && SplitAmount.IsMatch(joined) && Amount.IsMatch(joined);
    }

    private static (bool HasHeader, int Transfers, int Cells) Score(SpreadsheetRow[] rows) =>
        (rows.Any(IsHeader), rows.Count(LooksLikeTransfer), rows.Sum(row => row.Width));

    private static bool IsHeader(SpreadsheetRow row) =>
        Columns.Count(name => PlaceOf(name, row) >= 0) >= 3 || (PlaceOf(Columns[0], row) == 0 && row.Width == Columns.Count && !row.Cells.Any(cell => cell.Any(char.IsDigit)));

    private static bool IsTitle(SpreadsheetRow row) => row.Cells is ["sep=", ..] || (row.Width == 1 && !char.IsDigit(row.Cells[0][0]));

    private static bool LooksLikeTransfer(SpreadsheetRow row) => row.Width >= Columns.Count && row.Cells[AmountColumn] is { Length: > 0 } cell && Amount.IsMatch(cell);

    private static int PlaceOf(string name, SpreadsheetRow header) => Array.FindIndex(header.Cells, cell => cell.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>Columns are found by name. Four columns in the standard order may have other names.</summary>
    private static int[] PlacesOf(SpreadsheetRow? header)
    {
        if (header is null || (header.Width == Columns.Count && Columns.Index().All(column => PlaceOf(column.Item, header) is var place && (place < 0 || place == column.Index))))
        {
            return [.. Enumerable.Range(0, Columns.Count)];
        }

        return [.. Columns.Select(name => header.Cells.Count(cell => cell.Equals(name, StringComparison.OrdinalIgnoreCase)) == 1
            ? PlaceOf(name, header)
            : throw header.Error($"the header needs exactly one column '{name}'"))];
    }

    private static Transfer ToTransfer(SpreadsheetRow row, int[] places, int width, bool pointIsDecimal)
    {
        if (row.Width > width)
        {
            throw row.Error($"expected {width} cells, found {row.Width}; put quotes around a cell that contains the separator");
        }

        string[] cells = [.. places.Zip(Columns, (place, name) => row.Cells.ElementAtOrDefault(place) switch
        {
            null or "" => throw row.Error($"'{name}' is missing; a transfer has from, to, amount and reference"),
            { Length: > MaxCellLength } => throw row.Error($"'{name}' is longer than {MaxCellLength} characters"),
            var cell => cell,
        })];
        return new Transfer(cells[3], AccountOf(cells[0]), AccountOf(cells[1]), CentsOf(row, cells[AmountColumn], pointIsDecimal), MayComeAgain: true);
    }

    /// <summary>A column that is formatted as numbers saves account 7 as 7.0 or 7,00.</summary>
    private static string AccountOf(string cell) => cell.Split('.', ',') is [{ Length: > 0 } whole, "0" or "00"] && whole.All(char.IsAsciiDigit) ? whole : cell;

    private static long CentsOf(SpreadsheetRow row, string text, bool pointIsDecimal)
    {
        Match amount = Amount.Match(text);
        if (!amount.Success || !text.Any(char.IsAsciiDigit))
        {
            throw row.Error($"the amount '{text}' is not a number such as 1234.50 or 1234,50");
        }

        if (!pointIsDecimal && Ambiguous.IsMatch(text))
        {
            throw row.Error($"the amount '{text}' is ambiguous; write it with two decimals");
        }

        string fraction = amount.Groups["fraction"].Value.TrimEnd('0').PadRight(2, '0');
        if (fraction.Length > 2)
        {
            throw row.Error($"the amount '{text}' has a fraction of a cent");
        }

        return long.TryParse(string.Concat(amount.Groups["whole"].Value.Where(char.IsAsciiDigit)) + fraction, CultureInfo.InvariantCulture, out long cents)
            ? text[0] == '-' ? -cents : cents
            : throw row.Error($"the amount '{text}' is too large");
    }
}
