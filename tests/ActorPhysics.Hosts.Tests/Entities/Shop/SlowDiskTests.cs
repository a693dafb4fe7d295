using System.Collections.Concurrent;
using System.Text;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Prefetching;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.EntityMigrationTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SlowDiskTests
{
    private static readonly int[] Nodes = [1, 2, 3];

    [Theory]
    [InlineData(Host.Standalone)]
    [InlineData(Host.SeveralLoops)]
    [InlineData(Host.Akka)]
    public async Task No_loop_is_the_first_to_read_a_row_and_other_groups_go_on_while_a_read_hangs(Host host)
    {
        await using HostCluster cluster = await EntityCluster.New(host, (_, machines) => machines.AddEntity<Holder<Note>>("note")).StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        var disk = new Disk();
        foreach (int node in Nodes)
        {
            await ReopenOnAsync(cluster, node, disk);
        }

        try
        {
            Task change = entities.Get<Holder<Note>>("cold-changed").AskAsync(new Note { Text = "a" });
            await HostCluster.UntilAsync(() => Task.FromResult(!disk.FirstReads.IsEmpty));
            Assert.All(disk.FirstReads, read => Assert.Equal("prefetch", read.Thread));
            await new KvClient(await cluster.ConnectAsync(), new GroupId(1)).PutAsync("other", "group"u8.ToArray());
            await entities.Get<Holder<Note>>("warm").AskAsync(new Note { Text = "b" });
            Assert.False(change.IsCompleted);
            disk.Answers.SetResult();
            await change;
        }
        finally
        {
            disk.Answers.TrySetResult();
        }

        await entities.TransactAsync(transaction => transaction.Get<Holder<Note>>("cold-in-transaction").AskAsync(new Note { Text = "a" }));
        Assert.Null(await entities.States<Note>().GetAsync("cold-read"));
        Assert.Equal(["cold-changed", "cold-in-transaction"], (await entities.States<Note>().FindAsync(note => note.Text, "a")).Items.Keys);
        await HostCluster.UntilAsync(() => Task.FromResult(disk.FirstReads.Count(read => read.Key == "enote/cold-changed") >= Nodes.Length));
        Assert.Contains(disk.FirstReads, read => read.Key == "enote/cold-read");
        Assert.All(disk.FirstReads, read => Assert.Equal("prefetch", read.Thread));
    }

    [Theory]
    [BothHosts]
    public async Task A_leader_whose_prefetch_never_returns_gives_its_shards_up_and_says_why(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "protocol.election-timeout { min = 1200 ms, max = 1500 ms }")
        {
            Machines = (_, machines) => machines.AddEntity<Holder<Note>>("note"),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        var disk = new Disk();
        await ReopenOnAsync(cluster, node: 1, disk);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        foreach (HostedGroup shard in await cluster.OnCoreAsync(1, ShardsOf))
        {
            await HostCluster.UntilLeadsAsync(client, shard.Id, new NodeId(1));
        }

        try
        {
            // The planner may have moved some of the shards again, so each gets a call.
            EntityClient entities = cluster.EntitiesOf(2);
            await Task.WhenAll(Enumerable.Range(0, 8).Select(i => entities.Get<Holder<Note>>($"cold-{i}").AskAsync(new Note { Text = "a" })));

            await HostCluster.UntilAsync(() => cluster.OnCoreAsync(1, core => core.Status.Read().IsStalled && !core.Leaders.Any()));
            await HostCluster.UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Level == HealthLevel.Unhealthy);
            CliResult[] told =
                await Task.WhenAll(cluster.RunAsync("health", "--strict"), cluster.RunAsync("diagnose"), cluster.RunAsync("nodes", "can-stop", "n2"));
            Assert.All(told, result => Assert.Equal(1, result.ExitCode));
            Assert.All(told[..2], result => Assert.Contains("n1 is stalled: a read has waited", result.Output, StringComparison.Ordinal));
        }
        finally
        {
            disk.Answers.SetResult();
        }

        await HostCluster.UntilAsync(async () => Health.OfNode(await cluster.StatusAsync(1)).Level == HealthLevel.Healthy);
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Other_groups_go_on_while_a_shard_has_more_changes_than_can_wait_for_its_checkpoint(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "store.memory-bytes = 16 MiB")
        {
            Machines = (_, machines) => machines.AddEntity<Holder<Note>>("note"),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        var disk = new Disk { HoldsCheckpoints = true };
        await ReopenOnAsync(cluster, node: 1, disk);
        var other = new KvClient(await cluster.ConnectAsync(), new GroupId(1));

        Task changes = ChangeAsync();
        try
        {
            await HostCluster.UntilAsync(() => cluster.OnCoreAsync(1, core => Array.Exists(ShardsOf(core), shard =>
                shard.Actor!.Engine is { ToApply: not null, State.Database: { } database }
                && database.Machine.WaitingBytes >= core.Catalog.Store!.LogBytesPerSnapshot / 2)));
            await other.PutAsync("other", "group"u8.ToArray());
            Assert.False(changes.IsCompleted);
        }
        finally
        {
            disk.Answers.SetResult();
        }

        await changes;

        async Task ChangeAsync()
        {
            for (int i = 0; i < 100; i++)
            {
                await entities.Get<Holder<Note>>($"{i}").AskAsync(new Note { Text = new string('x', 200_000) });
            }
        }
    }

    [Theory]
    [BothHosts]
    public async Task An_orderly_stop_leaves_no_call_to_replay(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host);
        await cluster.UntilEntitiesAreCurrentAsync();
        await Task.WhenAll(Enumerable.Range(0, 40).Select(i => cluster.EntitiesOf(1).Get<Customer>($"{i}").AskAsync(new Rename("Anna"))));
        Dictionary<GroupId, LogIndex> applied =
            await cluster.OnCoreAsync(1, core => ShardsOf(core).ToDictionary(shard => shard.Id, shard => shard.Actor!.Engine.LastCommandEntry));

        await cluster.StopAsync(1);
        await cluster.StartAsync(1);

        Assert.Equal(40, (await cluster.EntitiesOf(1).States<CustomerState>().ListAsync()).Items.Count);
        Assert.Equal(
            4, await cluster.OnCoreAsync(1, core => ShardsOf(core).Count(shard => shard.Actor!.Boundaries.SnapshotThrough >= applied[shard.Id])));
    }

    /// <summary>Members that stop together write to each other's shards until the end.</summary>
    [Fact]
    public async Task A_shard_still_serves_after_its_last_checkpoint()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        await entities.Get<Customer>("0").AskAsync(new Rename("Anna"));
        NodeCore node = await cluster.OnCoreAsync(1, core => core);

        Assert.True(await FinalSnapshots.TakeAsync(node, work => _ = cluster.OnCoreAsync(1, _ => Record.Exception(work))));
        await entities.Get<Customer>("0").AskAsync(new Rename("Ben"));

        Assert.Equal("Ben", (await entities.States<CustomerState>().GetAsync("0"))!.Name);
    }

    private static HostedGroup[] ShardsOf(NodeCore core) =>
        [.. core.Replicas.All.Where(group => group.Actor is { IsStopped: false, Engine.State.Database: not null })];

    private static async Task ReopenOnAsync(HostCluster cluster, int node, Disk disk)
    {
        await HostCluster.UntilAsync(() => cluster.OnCoreAsync(node, core => ShardsOf(core).Length == 4));
        await cluster.OnCoreAsync(node, core =>
        {
            NodeStore store = core.Catalog.Store!;

            // Reads that hang must not use up the threads which the other nodes of this process share.
            var prefetchers = new PrefetchThreads(ExtraThread.TryStart);
            store.Ports = store.Ports with { Engine = new Engine(store.Engine, disk), IsDiskSlow = () => true, Prefetchers = prefetchers };
            Array.ForEach(ShardsOf(core), shard => shard.Actor!.Break(new InvariantViolationException(StateDatabase.Usable, "to be reopened")));
            return store;
        });
        await HostCluster.UntilAsync(() => Task.FromResult(disk.Opened.Count >= 4 * node));
        await HostCluster.UntilAsync(() => cluster.OnCoreAsync(node, core => ShardsOf(core).Count(shard => shard.Actor!.HasCaughtUp) == 4));
    }

    public sealed class Note
    {
        [Indexed]
        public string Text { get; set; } = "";
    }

    private sealed class Disk
    {
        public ConcurrentQueue<string> Opened { get; } = [];

        public ConcurrentQueue<(string Key, string? Thread)> FirstReads { get; } = [];

        public bool HoldsCheckpoints { get; init; }

        public TaskCompletionSource Answers { get; } = new();
    }

    private sealed class Engine(IStoreEngine real, Disk disk) : IStoreEngine
    {
        public string? Obstacle => real.Obstacle;

        public bool IsImmutable(string fileName) => real.IsImmutable(fileName);

        public IEmbeddedDatabase Open(string folder, bool isNew, long cacheBytes)
        {
            disk.Opened.Enqueue(folder);
            return new Database(real.Open(folder, isNew, cacheBytes), disk);
        }
    }

    /// <summary>The first lookup of each row and index row of a "cold" entity goes to the disk.</summary>
    private sealed class Database(IEmbeddedDatabase real, Disk disk) : IEmbeddedDatabase
    {
        private readonly ConcurrentDictionary<string, bool> _cached = new(StringComparer.Ordinal);

        public byte[]? Get(IDisposable? pin, byte table, ReadOnlySpan<byte> key)
        {
            string name = Encoding.UTF8.GetString(key);
            if (name is ['e' or 'i', ..] && name.Contains("note/cold", StringComparison.Ordinal) && _cached.TryAdd(name, true))
            {
                disk.FirstReads.Enqueue((name, Thread.CurrentThread.Name));
                disk.Answers.Task.Wait();
            }

            return real.Get(pin, table, key);
        }

        public bool Scan(IDisposable? pin, byte table, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to, int maxEntries, List<StoreEntry> page) =>
            real.Scan(pin, table, from, to, maxEntries, page);

        public IDisposable Pin() => real.Pin();

        public void Write(byte table, Action<IStoreWriter> write) => real.Write(table, write);

        public void Checkpoint(string folder)
        {
            if (disk.HoldsCheckpoints)
            {
                disk.Answers.Task.Wait();
            }

            real.Checkpoint(folder);
        }

        public Func<bool> WatchPins() => real.WatchPins();

        public void Rewrite() => real.Rewrite();

        public void Dispose() => real.Dispose();
    }
}
