using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Streams;
using static ActorPhysics.Hosts.Tests.Entities.Shop.Projections.OrderTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop.Projections;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LostHistoryTests
{
    // They reach every shard, so that each clock passes the positions of a lost history.
    private static readonly string[] Everywhere = [.. Enumerable.Range(0, 24).Select(id => $"other-{id}")];

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    public async Task Positions_are_refused_after_a_return_to_older_disks_unless_these_have_all_that_was_read(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        await RenameAsync(cluster.EntitiesOf(1), "a=kept");
        (string keptEvent, string keptWatch) = await TokensAsync(cluster.EntitiesOf(1), "kept");
        await CopyDiskAsync(cluster);
        await RenameAsync(cluster.EntitiesOf(1), "a=lost");
        await Report.CatchUpAsync(cluster.EntitiesOf(1), report.Names());
        (string lostEvent, string lostWatch) = await TokensAsync(cluster.EntitiesOf(1), "lost");
        var frontEnd = EntityClient.Remote(await cluster.ConnectAsync());
        await using IAsyncEnumerator<EntityEvent<Renamed>> live = frontEnd.Events<Renamed>("customer").FollowAsync(keptEvent).GetAsyncEnumerator();
        Assert.True(await live.MoveNextAsync());

        await PutDiskBackAsync(cluster);
        EntityClient entities = cluster.EntitiesOf(1);
        await RefusesAsync(entities, AsOfRelease4(lostEvent), AsOfRelease4(lostWatch));
        await RenameAsync(entities, "a=new");
        await TouchAllShardsAsync(entities);

        await RefusesAsync(entities, lostEvent, lostWatch);
        await EntityCluster.FailsAsync(EntityFailure.Cliff, () => live.MoveNextAsync().AsTask());
        Assert.Contains("raise the projection's Version", await RefusalOfAsync(entities, report));
        Assert.Equal("a=lost", await report.ReadAsync());
        Assert.Equal(("new", "new"), await NextNamesAsync(entities, keptEvent, keptWatch));
        Assert.Equal(("new", "new"), await NextNamesAsync(entities, AsOfRelease4(keptEvent), AsOfRelease4(keptWatch)));
        await Report.CatchUpAsync(entities, report.Names(version: 2));
        Assert.Equal("a=new", await report.ReadAsync());
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(100, 1)]
    [InlineData(0, 2)]
    public async Task An_erasure_on_older_disks_does_not_explain_an_event_that_they_never_had(int laterEvents, int erasures)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await cluster.UntilEntitiesAreCurrentAsync();
        await RenameAsync(cluster.EntitiesOf(1), "a=kept");
        (string keptEvent, _) = await TokensAsync(cluster.EntitiesOf(1), "kept");
        await CopyDiskAsync(cluster);
        await RenameAsync(cluster.EntitiesOf(1), "a=lost");
        (string lostEvent, _) = await TokensAsync(cluster.EntitiesOf(1), "lost");

        await PutDiskBackAsync(cluster);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=new");
        await entities.Get<Customer>("a").AskAsync(new Note(From: 0, laterEvents));
        for (int i = 0; i < erasures; i++)
        {
            await RenameAsync(entities, "a=newer");
            await entities.Get<Customer>("a").AskAsync(new Leave(Erases: true));
        }

        await TouchAllShardsAsync(entities);

        await FailsAsync(entities.Events<Renamed>("customer").FollowAsync(lostEvent).FirstAsync().AsTask());
        Assert.True((await entities.Events<Renamed>("customer").FollowAsync(keptEvent).FirstAsync()).IsErasure);
    }

    [Theory]
    [BothHosts]
    public async Task A_cluster_that_is_founded_anew_refuses_the_positions_of_the_former(Host host)
    {
        await using HostCluster former = await Customers.StartAsync(host), cluster = await Customers.StartAsync(host);
        await using var report = new Report(Database.Sqlite, former.Folder);
        await RenameAsync(former.EntitiesOf(1), "a=x");
        await Report.CatchUpAsync(former.EntitiesOf(1), report.Names());
        (string lostEvent, string lostWatch) = await TokensAsync(former.EntitiesOf(1), "x");
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x");
        await TouchAllShardsAsync(entities);
        string own = (await TokensAsync(entities, "x")).Event;
        Assert.Equal(lostEvent.Split('~')[^1], own.Split('~')[^1]);

        await RefusesAsync(entities, lostEvent, lostWatch);
        Assert.Contains("another cluster", await RefusalOfAsync(entities, report));
        await report.ReadAsync("drop table actorphysics_projection_histories");
        Assert.Contains("another cluster", await RefusalOfAsync(entities, report));

        // Two runs of a test on a fake clock may end with the same events at the same positions.
        FeedFounding? founding = FeedOffset.Parse(lostEvent.Split('~')[0]).History.Founding;
        var same = FeedOffset.Parse(own.Split('~')[0]);
        string twin = entities.Events<Renamed>("customer").Feed.TokenOf(same.With(same.History with { Founding = founding }));
        await RenameAsync(entities, "a=y");
        await RefusesAsync(entities, twin, lostWatch);
    }

    [Fact]
    public async Task A_split_a_merge_and_an_erasure_are_no_loss()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(Database.Sqlite, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x", "b=y", "c=z");
        await Report.CatchUpAsync(entities, report.Names());
        (string eventToken, string watchToken) = await TokensAsync(entities, "x");

        await cluster.SucceedsAsync("split", "entities", "1");
        await cluster.SucceedsAsync("merge", "entities", "3");
        await Task.WhenAll("abc".Select(id => entities.Get<Customer>($"{id}").AskAsync(new Leave(Erases: true))));
        await RenameAsync(entities, "b=again");

        Assert.Equal((null, null), await NextNamesAsync(entities, eventToken, watchToken));
        Assert.Equal((null, null), await NextNamesAsync(entities, AsOfRelease4(eventToken), AsOfRelease4(watchToken)));
        await Report.CatchUpAsync(entities, report.Names());
        Assert.Equal("b=again", await report.ReadAsync());
    }

    [Fact]
    public async Task A_forced_recovery_ends_only_the_positions_after_what_it_has_lost()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, nodes: 3);
        await cluster.UntilEntitiesAreCurrentAsync();
        await RenameAsync(cluster.EntitiesOf(1), "a=kept");
        (string keptEvent, string keptWatch) = await TokensAsync(cluster.EntitiesOf(1), "kept");
        ActorPhysicsClient client = await cluster.ConnectAsync();
        foreach (Shard shard in (await new SpaceClient(client, "entities").MapAsync()).Shards)
        {
            // Only a replica that has every entry can lead.
            await HostCluster.UntilLeadsAsync(client, shard.Group, new NodeId(1));
        }

        await cluster.StopAsync(1);
        await RenameAsync(cluster.EntitiesOf(2), "a=lost");
        (string lostEvent, string lostWatch) = await TokensAsync(cluster.EntitiesOf(2), "lost");
        await Task.WhenAll(cluster.KillAsync(2), cluster.KillAsync(3));
        await cluster.StartAsync(1);
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("recover", "--all", "--accept-loss")).ExitCode == 0);
        await RenameAsync(cluster.EntitiesOf(1), "a=new");
        await TouchAllShardsAsync(cluster.EntitiesOf(1));

        await RefusesAsync(cluster.EntitiesOf(1), lostEvent, lostWatch);
        Assert.Equal(("new", "new"), await NextNamesAsync(cluster.EntitiesOf(1), keptEvent, keptWatch));
    }

    [Fact]
    public async Task A_feed_of_streams_stops_at_a_lost_event_and_not_at_a_deleted_one()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "log", "--machine", "stream", "--shards", "1", "--replicas", "1");
        FeedOffset kept = await AppendAsync("kept");
        await CopyDiskAsync(cluster);
        FeedOffset lost = await AppendAsync("lost");
        await PutDiskBackAsync(cluster);
        await AppendAsync("new");
        var streams = new StreamClient(await cluster.ConnectAsync(), "log");
        await streams.DeleteThroughAsync("kept", 1);

        FeedOffsetLostException loss = await Assert.ThrowsAsync<FeedOffsetLostException>(() => NextAsync(lost));

        FeedOffset[] valid = [loss.ResumeOffset, kept, FeedOffset.Parse(kept.Positions)];
        Assert.Equal(["new", "new", "new"], await Task.WhenAll(valid.Select(NextAsync)));

        async Task<string> NextAsync(FeedOffset after) => (await streams.ReadFeedAsync(after: after).SingleAsync()).Event.Stream;

        async Task<FeedOffset> AppendAsync(string stream)
        {
            var writer = new StreamClient(await cluster.ConnectAsync(), "log");
            await writer.AppendAsync(stream, [new NewEvent("data"u8.ToArray())]);
            return FeedOffset.Parse($"{(await writer.ReadFeedAsync().LastAsync()).Offset}");
        }
    }

    [Fact]
    public async Task A_watch_notices_the_loss_of_a_deletion_from_before_it_began_also_after_a_split()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await cluster.UntilEntitiesAreCurrentAsync();
        await RenameAsync(cluster.EntitiesOf(1), "a=kept", "b=deleted");
        string kept = (await cluster.EntitiesOf(1).States<CustomerState>().WatchAllAsync().FirstAsync()).Token;
        await CopyDiskAsync(cluster);
        await cluster.EntitiesOf(1).Get<Customer>("b").AskAsync(new Leave(Erases: false));
        string lost = (await cluster.EntitiesOf(1).States<CustomerState>().WatchAllAsync().FirstAsync()).Token;

        await PutDiskBackAsync(cluster);
        await TouchAllShardsAsync(cluster.EntitiesOf(1));
        await cluster.SucceedsAsync("split", "entities", "1");

        EntityStates<CustomerState> states = cluster.EntitiesOf(1).States<CustomerState>();
        await FailsAsync(states.WatchAllAsync(after: lost).FirstAsync().AsTask());
        Assert.Equal("deleted", (await states.WatchAllAsync(after: kept).FirstAsync()).State!.Name);
    }

    [Fact]
    public async Task Offsets_that_name_no_event_are_refused_after_a_return_to_older_disks()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "log", "--machine", "stream", "--shards", "1", "--replicas", "1");
        await HostCluster.UntilAsync(async () =>
            (await cluster.StatusAsync(1)).Groups.Any(group => group.Name.StartsWith("log", StringComparison.Ordinal) && group.MachineVersion > 1));
        (FeedOffset End, long Number) kept = await AppendAsync("kept");
        await CopyDiskAsync(cluster);
        (FeedOffset End, long Number) lost = await AppendAsync("lost");
        await PutDiskBackAsync(cluster);
        await AppendAsync("new");
        var streams = new StreamClient(await cluster.ConnectAsync(), "log");

        await Assert.ThrowsAsync<FeedOffsetLostException>(() => AfterOffsetAsync(lost.End));
        await Assert.ThrowsAsync<ArgumentException>(() => AfterNumberAsync(lost.Number));
        Assert.Equal(("new", "new"), (await AfterOffsetAsync(kept.End), await AfterNumberAsync(kept.Number)));

        async Task<string> AfterOffsetAsync(FeedOffset after) => (await streams.ReadFeedAsync(after: after).SingleAsync()).Event.Stream;

        async Task<string> AfterNumberAsync(long after) =>
            (await new NumberedFeed(streams.Feeds).ReadAsync(tag: null, after, isLive: false, default).SingleAsync()).Event.Stream;

        async Task<(FeedOffset, long)> AppendAsync(string stream)
        {
            var writer = new StreamClient(await cluster.ConnectAsync(), "log");
            await writer.AppendAsync(stream, [new NewEvent("data"u8.ToArray())]);
            return (await writer.FeedEndAsync(), await new NumberedFeed(writer.Feeds).FindEndAsync(default));
        }
    }

    private static async Task<(string Event, string Watch)> TokensAsync(EntityClient entities, string name) => (
        (await entities.Events<Renamed>("customer").FollowAsync().FirstAsync(each => each.Value!.Name == name)).Token,
        (await entities.States<CustomerState>().WatchAsync("a").FirstAsync()).Token);

    private static string AsOfRelease4(string token)
    {
        string[] parts = token.Split('~');
        return parts[1] == "customer" ? $"{parts[0].Split('_')[0]}~customer~{parts[2]}" : $"{parts[0]}~{parts[2]}";
    }

    private static async Task<(string?, string?)> NextNamesAsync(EntityClient entities, string eventToken, string watchToken) => (
        (await entities.Events<Renamed>("customer").FollowAsync(eventToken).FirstAsync()).Value?.Name,
        (await entities.States<CustomerState>().WatchAsync("a", watchToken).FirstAsync()).State?.Name);

    private static async Task RefusesAsync(EntityClient entities, string eventToken, string watchToken)
    {
        await FailsAsync(entities.Events<Renamed>("customer").FollowAsync(eventToken).FirstAsync().AsTask());
        await FailsAsync(entities.States<CustomerState>().WatchAsync("a", watchToken).FirstAsync().AsTask());
    }

    private static Task<string> RefusalOfAsync(EntityClient entities, Report report) =>
        FailsAsync(entities.Events<Renamed>("customer").ProjectAsync("names", report.Names()));

    private static Task<string> FailsAsync(Task reading) =>
        EntityCluster.FailsAsync(EntityFailure.Cliff, () => reading.WaitAsync(Customers.Patience));

    private static async Task TouchAllShardsAsync(EntityClient entities) =>
        await Task.WhenAll(Everywhere.Select(id => entities.Get<Customer>(id).AskAsync(new Note(From: 1, Count: 1))));

    private static async Task CopyDiskAsync(HostCluster cluster)
    {
        await cluster.StopAsync(1);
        foreach (string file in Directory.GetFiles(cluster.DataOf(1), "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(cluster.Folder, "copy", Path.GetRelativePath(cluster.DataOf(1), file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        await cluster.StartAsync(1);
    }

    private static async Task PutDiskBackAsync(HostCluster cluster)
    {
        await cluster.WipeAsync(1);
        Directory.Move(Path.Combine(cluster.Folder, "copy"), cluster.DataOf(1));
        await cluster.StartAsync(1);
    }
}
