using System.Diagnostics;
using System.Globalization;
using System.Text;
using ActorPhysics.Client;

namespace ActorPhysics.Samples.Banking;

/// <summary>
/// A file of transfers, one in a line: from, to, amount, reference. Many lines are carried out at once; what is not answered is ordered again, because the bank knows a reference again. So a
/// file that is read twice changes nothing the second time.
/// </summary>
internal sealed class TransferFile
{
    private const int AtOnce = 64;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly Transfer[] _lines;
    private int _done;

    private TransferFile(Transfer[] lines) => _lines = lines;

    /// <summary>A file of nothing.</summary>
    public static TransferFile Empty { get; } = new([]);

    public int Count => _lines.Length;

    /// <summary>How many lines were carried out so far, all readings together.</summary>
    public int Done => _done;

    /// <inheritdoc cref="TransferCsv.Read"/>
    public static async Task<TransferFile> ReadAsync(string path) => new(TransferCsv.Read(await File.ReadAllBytesAsync(path)));

    /// <summary>The transfers as they were understood, as CSV.</summary>
    public string ToCsv() => SpreadsheetText.Write([TransferCsv.Columns, .. _lines.Select(line => new object[] { line.From, line.To, line.Cents / 100m, line.Id })]);

    /// <summary>Writes such a file, the same for the same seed.</summary>
    public static async Task GenerateAsync(TextWriter output, int transfers, int accounts, int seed)
    {
        var random = new Random(seed);
        await output.WriteLineAsync("from,to,amount,reference");
        for (int i = 0; i < transfers; i++)
        {
            int from = random.Next(accounts);
            int to = (from + 1 + random.Next(accounts - 1)) % accounts;
            await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"{from},{to},{random.Next(1, 50_00) / 100m:0.00},S{seed}-{i}"));
        }
    }

    /// <summary>Orders everything, and answers what became of each line.</summary>
    public async Task<BankResult[]> CarryOutAsync(IReadOnlyList<IBank> branches)
    {
        var results = new BankResult[_lines.Length];
        await Parallel.ForAsync(0, _lines.Length, new ParallelOptions { MaxDegreeOfParallelism = AtOnce }, async (line, _) =>
        {
            while (results[line] == BankResult.None)
            {
                results[line] = await CarryOutAsync(branches[line % branches.Count], _lines[line]);
            }

            Interlocked.Increment(ref _done);
        });
        return results;
    }

    /// <summary>The lines as receipts, for the audit.</summary>
    public IEnumerable<Receipt> Receipts(BankResult[] results) => _lines.Zip(results, (line, result) => new Receipt(line, Ending.Of(result), Stopwatch.GetTimestamp(), TimeSpan.Zero));

    /// <summary>Writes what became of each line.</summary>
    public async Task ReconcileAsync(string path, BankResult[] results)
    {
        string csv = SpreadsheetText.Write(
        [
            ["reference", "from", "to", "amount", "outcome"],
            .. _lines.Zip(results, (line, result) => new object[] { line.Id, line.From, line.To, line.Cents / 100m, result }),
        ]);

        // Excel needs a byte-order mark to recognize UTF-8.
        await File.WriteAllTextAsync(path, csv, new UTF8Encoding(encoderShouldEmitUTF8Identifier: !Ascii.IsValid(csv)));
    }

    /// <summary>A refusal is noted too, so that it stands when the line is read again; if the line was here before, the bank says what became of it then.</summary>
    private static async Task<BankResult> CarryOutAsync(IBank branch, Transfer line)
    {
        Ending ending = await branch.TransferAsync(line, Patience);
        if (ending.Fate != Fate.Refused)
        {
            return ending.Result;
        }

        try
        {
            return (await branch.ApplyAsync(new Refuse(line, ending.Result), Patience)).Result;
        }
        catch (RequestException)
        {
            return BankResult.None;
        }
    }
}
