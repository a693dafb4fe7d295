using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Requests that read the state outside the replica's actor.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DamagedStoreTests
{
    private static readonly GroupId Main = new(1);
    private static readonly TimeSpan Attempt = TimeSpan.FromMilliseconds(300);

    [Fact]
    public Task A_causal_read_that_meets_a_damaged_file_stops_the_replica() => StopsAsync(client =>
        new KvClient(client.WithSession(new CausalSession()), Main).GetAsync("first", ReadLevel.Causal, Attempt).AsTask());

    [Fact]
    public Task A_transaction_whose_check_meets_a_damaged_file_stops_the_replica() => StopsAsync(async client => await client.Transactions.ExecuteAsync(
        [TransactionStep.Expect(Main, KvQueries.Get("first"), []), TransactionStep.Do(Main, KvCommands.Delete("first"))], Attempt));

    private static async Task StopsAsync(Func<ActorPhysicsClient, Task> request)
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1, "group-defaults.storage = disk, snapshots.every-log-bytes = 16 KiB").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var kv = new KvClient(client, Main);
        LogIndex first = (await kv.PutAsync("first", new byte[20_000])).Coordinate.Index;
        int keys = 0;
        await HostCluster.UntilAsync(async () =>
        {
            await kv.PutAsync($"later-{keys++}", new byte[20_000]);
            return (await ReplicaAsync(client))?.TrimmedThrough >= first;
        });
        await cluster.KillAsync(1);

        // Only the first block of data, which is not read at a start.
        foreach (string table in Directory.GetFiles(cluster.DataOf(1), "*.sst", SearchOption.AllDirectories))
        {
            await using FileStream file = File.OpenWrite(table);
            await file.WriteAsync(new byte[16]);
        }

        cluster.Overrides = _ => "actorphysics.snapshots.every-log-bytes = 64 MiB";
        await cluster.StartAsync(1);
        string reason = "";
        await HostCluster.UntilAsync(async () =>
        {
            await Record.ExceptionAsync(() => request(client));
            reason = (await ReplicaAsync(client))?.StoppedBecause ?? "";
            return reason.Length > 0;
        });

        Assert.Contains("the state on disk has failed", reason, StringComparison.Ordinal);

        // The only member is not reopened at the cost of its log, and a restart would not help.
        await HostCluster.UntilAsync(async () =>
        {
            reason = (await ReplicaAsync(client))?.StoppedBecause ?? "";
            return reason.Contains("no snapshot can be read", StringComparison.Ordinal);
        });
        Assert.Contains("the state on disk has failed", reason, StringComparison.Ordinal);
        Assert.Null(await cluster.MonitoredOf(1).GetRestartReasonAsync());
    }

    private static async Task<ReplicaStatus?> ReplicaAsync(ActorPhysicsClient client) => (await client.StatusAsync())
        .SelectMany(report => report.Status?.Groups ?? []).Where(group => group.Group == Main).SelectMany(group => group.Replicas).FirstOrDefault();
}
