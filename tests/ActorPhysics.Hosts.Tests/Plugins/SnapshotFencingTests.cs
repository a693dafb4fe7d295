using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Plugins;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Streams;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Persistence;
using static ActorPhysics.Hosts.Tests.Plugins.PluginSystem;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Plugins;

public sealed class SnapshotFencingTests(RemoteFixture fixture) : IClassFixture<RemoteFixture>
{
    private const string Space = "akka-persistence";
    private const string OurJournal = "actorphysics";
    private const string OtherJournal = "inmem";

    private readonly string _id = $"{Guid.NewGuid():N}";
    private StreamClient? _streams;

    [Theory]
    [InlineData(OurJournal, false)]
    [InlineData(OurJournal, true)]
    [InlineData(OtherJournal, false)]
    [InlineData(OtherJournal, true)]
    public async Task A_fenced_incarnation_neither_saves_nor_deletes_snapshots(string journal, bool isInOtherSystem)
    {
        using ActorSystem? other = isInOtherSystem ? Create(Ours(fixture.Cluster)) : null;
        Entity stale = await StartAsync(journal);
        await stale.SaveAsync(new byte[100_000]);
        string[] blobs = await BlobsAsync();
        Entity current = await Entity.StartAsync(other ?? fixture.Actors, _id, journal: journal);

        await AssertFencedAsync(stale);
        Assert.Equal(blobs, await BlobsAsync());
        await current.SaveAsync("current");
        Assert.Equal("current", (await StartAsync(journal)).Recovered.Snapshot?.Snapshot);
    }

    [Theory]
    [InlineData(OurJournal)]
    [InlineData(OtherJournal)]
    public async Task A_recovery_that_asks_for_no_snapshot_fences_and_a_look_at_one_does_not(string journal)
    {
        Entity first = await StartAsync(journal);
        await first.SaveAsync("first");
        Entity reader = await Entity.StartAsync(fixture.Actors, $"{_id}-reader", journal: journal);
        await reader.CallAsync<LoadSnapshotResult>(Look);
        await first.SaveAsync("still first");

        Entity second = await Entity.StartAsync(fixture.Actors, _id, new Recovery(SnapshotSelectionCriteria.None), journal: journal);
        Assert.Null(second.Recovered.Snapshot);
        await first.CallAsync<LoadSnapshotResult>(Look);
        await AssertFencedAsync(first);
        await second.SaveAsync("second");

        void Look(Eventsourced self) => self.LoadSnapshot(_id, SnapshotSelectionCriteria.Latest, long.MaxValue);
    }

    [Fact]
    public async Task A_restart_beside_another_journal_is_a_new_recovery()
    {
        (Entity restarted, Entity stale) = (await StartAsync(OtherJournal), await StartAsync(OtherJournal));
        restarted.Actor.Tell(new Action<Eventsourced>(_ => throw new InvalidOperationException("restart")));

        await restarted.SaveAsync("restarted");
        await AssertFencedAsync(stale);
    }

    [Fact]
    public async Task A_save_during_a_recovery_is_either_offered_or_refused_and_leaves_no_other_parts()
    {
        using ActorSystem other = Create(Ours(fixture.Cluster));
        await Entity.StartAsync(other, $"{_id}-connect");
        Entity earlier = await StartAsync(OurJournal);
        const int Parts = 60;
        Task<object> save = earlier.Actor.Ask<object>(new Action<Eventsourced>(self => self.SaveSnapshot(new byte[Parts * 48 * 1024])), CommandLine.Patience);
        await HostCluster.UntilAsync(async () => save.IsCompleted || (await BlobsAsync()).Length > 0);

        bool isOffered = (await Entity.StartAsync(other, _id)).Recovered.Snapshot is not null;
        Assert.Equal(isOffered, await save is SaveSnapshotSuccess);
        Assert.Equal(isOffered ? Parts : 0, (await BlobsAsync()).Length);
    }

    [Fact]
    public async Task A_recovery_waits_for_what_its_predecessor_in_the_same_system_has_sent()
    {
        Entity earlier = await StartAsync(OurJournal);
        await earlier.CallAsync<string>(self =>
        {
            self.Journal.Tell(new WriteMessages([new AtomicWrite(new Persistent("sent", 1, _id))], earlier.Actor, actorInstanceId: -1));
            self.SaveSnapshot("saved");
            earlier.Actor.Tell("done");
        });

        Recovered recovered = (await StartAsync(OurJournal)).Recovered;
        Assert.Equal(("saved", 1), (recovered.Snapshot?.Snapshot, recovered.Highest));
    }

    [Fact]
    public async Task The_shard_refuses_a_stale_epoch_also_after_a_split()
    {
        Entity[] stale = await Task.WhenAll(Enumerable.Range(0, 8).Select(number => Entity.StartAsync(fixture.Actors, $"{_id}{number}")));
        var streams = new StreamClient(await fixture.Cluster.ConnectAsync(), Space);
        BlobWriter[] fenced = await Task.WhenAll(Enumerable.Range(0, 8).Select(number => BlobWriter.FenceAsync(streams, $"{_id}{number}", CancellationToken.None)));
        Entity[] current = await Task.WhenAll(Enumerable.Range(0, 8).Select(number => Entity.StartAsync(fixture.Actors, $"{_id}{number}")));

        Assert.True((await new ControlClient(await fixture.Cluster.ConnectAsync()).SplitIntoAsync(Space, 6)).IsSo);

        await Task.WhenAll(current.Select(entity => entity.SaveAsync("current")));
        await Task.WhenAll(stale.Select(AssertFencedAsync));
        await Task.WhenAll(fenced.Select(writer => Assert.ThrowsAsync<StreamFencedException>(() => writer.DeleteAsync("", CancellationToken.None))));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Snapshots_are_saved_and_fenced_while_a_member_has_the_older_machine_and_after_its_upgrade()
    {
        bool isUpgraded = false;
        await using var cluster = new HostCluster(Host.Standalone)
        {
            Machines = (node, machines) =>
            {
                if (node == 3 && !isUpgraded && machines.TryGet("stream", out StateMachineDefinition? builtIn))
                {
                    machines.Add(new StateMachineDefinition("stream", 1, builtIn.Create));
                }
            },
        };
        using ActorSystem system = Create(Ours(await cluster.StartAsync(), "storage = memory"));
        (Entity stale, Entity current) = (await Entity.StartAsync(system, _id), await Entity.StartAsync(system, _id));
        await current.SaveAsync("while mixed");
        await AssertFencedAsync(stale);
        Assert.DoesNotContain(await VersionsAsync(), version => version > 1);

        isUpgraded = true;
        await cluster.KillAsync(3);
        await cluster.StartAsync(3);
        await HostCluster.UntilAsync(async () => await VersionsAsync() is [3, 3, 3]);
        await current.SaveAsync("upgraded");
        await AssertFencedAsync(stale);
        Assert.Equal("upgraded", (await Entity.StartAsync(system, _id)).Recovered.Snapshot?.Snapshot);

        async Task<int[]> VersionsAsync() =>
            [.. (await (await cluster.ConnectAsync()).StatusAsync()).SelectMany(node => node.Status?.Groups ?? []).Select(group => group.MachineVersion).Where(version => version > 0)];
    }

    private static async Task AssertFencedAsync(Entity stale)
    {
        Exception[] causes =
        [
            (await stale.CallAsync<SaveSnapshotFailure>(self => self.SaveSnapshot("stale"))).Cause,
            (await stale.CallAsync<SaveSnapshotFailure>(self => self.SaveSnapshot(new byte[200_000]))).Cause,
            (await stale.CallAsync<DeleteSnapshotFailure>(self => self.DeleteSnapshot(0))).Cause,
            (await stale.CallAsync<DeleteSnapshotsFailure>(self => self.DeleteSnapshots(SnapshotSelectionCriteria.Latest))).Cause,
        ];
        Assert.All(causes, cause => Assert.IsType<WriterSupersededException>(cause));
    }

    private Task<Entity> StartAsync(string journal) => Entity.StartAsync(fixture.Actors, _id, journal: journal);

    private async Task<string[]> BlobsAsync()
    {
        List<string> keys = [];
        await foreach (string key in (_streams ??= new StreamClient(await fixture.Cluster.ConnectAsync(), Space)).ListBlobsAsync(_id))
        {
            keys.Add(key);
        }

        return [.. keys];
    }
}
