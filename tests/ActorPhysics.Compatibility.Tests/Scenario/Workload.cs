using System.Text;
using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Compatibility.Tests.Scenario;

/// <summary>The identifiers that the writing release chose.</summary>
/// <param name="Notices">The idempotency key of each owed effect.</param>
internal sealed record Manifest(ulong FirstSession, ulong LastSession, SortedDictionary<string, string> Notices)
{
    public const string FileName = "manifest.json";
}

/// <summary>What every data set holds. The first session and effect end up in a snapshot, the last ones in the log after it.</summary>
internal static class Workload
{
    public const string Space = "stock";
    public const int Items = 30;

    public static Deposit First { get; } = new("a", 7, "first");

    public static Deposit Last { get; } = new("a", 11, "last");

    public static async Task WriteAsync(DataSet set, string folder)
    {
        await using Cluster cluster = set.ClusterIn(folder);
        await cluster.StartAsync();
        ulong first = await cluster.OpenSessionAsync(nonce: 1);
        await cluster.DepositAsync(first, 1, First);
        for (int cents = 1; cents <= 65; cents++)
        {
            await cluster.DepositAsync(first, (ulong)cents + 1, new Deposit("b", cents));
        }

        ulong last = await cluster.OpenSessionAsync(nonce: 2);
        await cluster.DepositAsync(last, 1, Last);
        await EntityContents.UntilAsync(async () => !set.HasSpace || await HasSpaceAsync(cluster));
        for (int item = 1; set.HasSpace && item <= Items; item++)
        {
            await StockAsync(cluster, $"item-{item}", item);
        }

        await cluster.WaitForNoticesAsync(2);
        var manifest = new Manifest(first, last, new SortedDictionary<string, string>(cluster.Notices, StringComparer.Ordinal));
        await File.WriteAllTextAsync(Path.Combine(folder, Manifest.FileName), JsonSerializer.Serialize(manifest));
    }

    /// <summary>Adds to an item and to the total in one transaction.</summary>
    public static async Task StockAsync(Cluster cluster, string item, long amount)
    {
        TransactionStep AddTo(string key) => TransactionStep.Do(Space, Encoding.UTF8.GetBytes(key), KvCommands.Add(key, amount));

        TransactionOutcome outcome = await cluster.Transactions.ExecuteAsync([AddTo(item), AddTo("total")], Cluster.Timeout);
        if (!outcome.IsCommitted)
        {
            throw new InvalidOperationException($"{outcome.Fate}: {outcome.Reason} {outcome.Detail}");
        }
    }

    /// <summary>The config group creates the space some time after the start.</summary>
    private static async Task<bool> HasSpaceAsync(Cluster cluster)
    {
        try
        {
            await cluster.Transactions.Begin().ReadAsync(Space, "total"u8.ToArray(), KvQueries.Get("total"));
            return true;
        }
        catch (RequestRefusedException)
        {
            return false;
        }
    }
}
