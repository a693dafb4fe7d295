using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StoreTroubleTests
{
    private const string Groups = """
        groups = [
          { id = 1, name = main, members = [1], storage = disk }
          { id = 2, name = config, machine = config, members = [1] }
          { id = 3, name = other, members = [1], storage = disk }
        ]
        """;

    private static readonly GroupId First = new(1);
    private static readonly GroupId Other = new(3);

    [Theory]
    [InlineData(Host.Standalone, "4 MiB")]
    [InlineData(Host.Akka, "1 MiB")]
    public async Task A_write_stall_holds_up_neither_the_writes_nor_the_snapshots_of_another_group(Host host, string snapshotEvery)
    {
        const int Values = 60;
        byte[] value = new byte[100_000];
        string settings = $"{Groups}\nstore.memory-bytes = 32 MiB, snapshots.every-log-bytes = {snapshotEvery}";
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, settings).StartAsync();
        var stalled = new KvClient(await cluster.ConnectAsync(), First);
        await stalled.PutAsync("first", value);
        StateDatabase database = await AskAsync(cluster, First, replica => replica.Engine.State.Database!);
        NodeStore store = await cluster.OnCoreAsync(1, core => core.Catalog.Store!);

        Task writes;
        using (new WriteStall(database))
        {
            writes = FillAsync(stalled);
            await HostCluster.UntilAsync(() => AskAsync(cluster, First, replica => writes.IsCompleted || replica.Waits.Sample().Apply > 1));
            await FillAsync(new KvClient(await cluster.ConnectAsync(), Other));
            await HostCluster.UntilAsync(() => AskAsync(cluster, Other, replica => replica.Boundaries.SnapshotThrough > LogIndex.Zero));
            Assert.False(writes.IsCompleted);
            Assert.InRange(await AskAsync(cluster, First, _ => database.Machine.WaitingBytes), 1, store.LogBytesPerSnapshot);
        }

        await writes;
        for (int key = 0; key < Values; key++)
        {
            Assert.Equal(value.Length, (await stalled.GetAsync($"{key}")).Result.Value?.Length);
        }

        async Task FillAsync(KvClient group)
        {
            for (int key = 0; key < Values; key++)
            {
                await group.PutAsync($"{key}", value);
            }
        }
    }

    [Theory]
    [BothHosts]
    public async Task The_time_of_applying_brings_checkpoints_that_shorten_the_replay_and_keep_the_log_for_peers(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, $"{Groups}\nsnapshots.every-apply-time = 3 ms").StartAsync();
        var kv = new KvClient(await cluster.ConnectAsync(), First);
        SortedSet<ulong> checkpoints = [];
        int written = 0;

        // So few entries are far from the size of log at which a checkpoint is due.
        while (checkpoints.Count < 6 && written < 20_000)
        {
            await kv.PutAsync($"{++written}", new byte[1]);
            checkpoints.Add(await AskAsync(cluster, First, replica => replica.Boundaries.SnapshotThrough.Value));
        }

        Assert.Equal(6, checkpoints.Count);
        ulong trimmed = await AskAsync(cluster, First, replica => replica.Boundaries.TrimmedThrough.Index.Value);
        Assert.InRange(trimmed, 1UL, 2UL * (ulong)checkpoints.Count);

        await cluster.KillAsync(1);
        await cluster.StartAsync(1);
        Assert.Equal(1, (await kv.GetAsync($"{written}")).Result.Value?.Length);
        Assert.True(await AskAsync(cluster, First, replica => replica.Boundaries.SnapshotThrough.Value >= checkpoints.ElementAt(4)));
    }

    private static Task<T> AskAsync<T>(HostCluster cluster, GroupId group, Func<ReplicaActor, T> question) =>
        cluster.OnCoreAsync(1, core => question(core.Replicas.Find(group)!.Actor!));
}
