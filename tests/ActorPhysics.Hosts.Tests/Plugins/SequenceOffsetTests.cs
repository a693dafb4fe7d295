using ActorPhysics.Akka.Plugins;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Streams;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using static ActorPhysics.Hosts.Tests.Plugins.PluginSystem;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Plugins;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SequenceOffsetTests
{
    private const string Space = "akka-persistence";

    [Theory]
    [BothHosts]
    public async Task A_split_fails_the_queries_and_after_a_merge_each_offset_resumes_at_the_next_event(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1).StartAsync();
        using ActorSystem system = SystemOn(cluster);
        var queries = system.Queries<ActorPhysicsReadJournal>();
        var control = new ControlClient(await cluster.ConnectAsync());
        ISinkQueue<EventEnvelope> live = queries.EventsByTag("t", await queries.CurrentSequenceAsync()).RunWith(Sink.Queue<EventEnvelope>(), system.Materializer());
        Entity[] entities = await Task.WhenAll(Enumerable.Range(0, 16).Select(number => Entity.StartAsync(system, $"e{number}")));
        await entities[0].PersistAsync(Tag("first", "t"));
        Offset stored = (await live.PullAsync().WaitAsync(CommandLine.Patience)).Value.Offset;

        await HostCluster.UntilAsync(async () => (await control.SplitIntoAsync(Space, 2)).IsSo);

        // Shards that write in the same millisecond use the same clocks.
        await Task.WhenAll(entities.Select(entity => entity.PersistAsync(Tag("a", "t"), Tag("b", "t"))));
        await Task.WhenAll(entities.Select(entity => entity.PersistAsync(Tag("c", "t"), "untagged")));
        await Assert.ThrowsAsync<NotSupportedException>(() => live.PullAsync().WaitAsync(CommandLine.Patience));
        await Assert.ThrowsAsync<NotSupportedException>(() => system.RunAsync(queries.CurrentEventsByTag("t", stored)));
        await HostCluster.UntilAsync(async () => (await control.MergeIntoAsync(Space, 1)).IsSo);

        List<EventEnvelope> seen = [];
        while (await system.RunAsync(queries.CurrentEventsByTag("t", stored).Take(1)) is [var next])
        {
            Assert.True(Assert.IsType<Sequence>(next.Offset).CompareTo(stored) > 0);
            seen.Add(next);
            stored = next.Offset;
        }

        Assert.Equal(Enumerable.Repeat("abc", 16), seen.GroupBy(each => each.PersistenceId, each => each.Event).Select(events => string.Concat(events)));
    }

    [Fact]
    public async Task An_offset_outlives_its_event_and_a_restore_and_one_that_the_space_lacks_is_refused()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1).StartAsync();
        using ActorSystem system = SystemOn(cluster), other = SystemOn(cluster, "space = other");
        Entity entity = await Entity.StartAsync(system, "id");
        await entity.PersistAsync(new Pair("a", "b"));
        await (await Entity.StartAsync(other, "id")).PersistAsync("meanwhile");
        await entity.PersistAsync("c");
        EventEnvelope[] events = await ReadAsync(system, Offset.NoOffset());
        Assert.Equal(["v2:a", "v2:b", "c"], (await ReadAsync(system, events[0].Offset)).Select(each => each.Event));
        await entity.DeleteAsync(1);
        string backup = Path.Combine(cluster.Folder, "backup"), target = Path.Combine(cluster.Folder, "restored");
        await cluster.SucceedsAsync("backup", backup);
        Sequence end = await system.Queries<ActorPhysicsReadJournal>().CurrentSequenceAsync();
        await entity.PersistAsync("lost");
        Offset lost = Assert.Single(await ReadAsync(system, end)).Offset;
        VectorOffset lostVector = await system.Queries<ActorPhysicsReadJournal>().CurrentOffsetAsync();

        Assert.Equal(0, (await CommandLine.RunAsync("restore", backup, "--data", target)).ExitCode);
        string text = await File.ReadAllTextAsync(Path.Combine(target, "restore.conf"));
        await using HostCluster restored = await new HostCluster(Host.Standalone, nodes: 1, "group-defaults.members = [1]") { Overrides = _ => text }.StartAsync();
        using ActorSystem again = SystemOn(restored);

        Assert.Equal("c", Assert.Single(await ReadAsync(again, events[1].Offset)).Event);
        Offset[] foreign = [lost, (await ReadAsync(other, Offset.NoOffset()))[0].Offset, Offset.Sequence(7), Offset.Sequence(-1), Offset.Sequence(long.MaxValue)];
        await Assert.AllAsync(foreign, offset => Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(again, offset)));
        await (await Entity.StartAsync(again, "id")).PersistAsync("new");
        ArgumentException refusal = await Assert.ThrowsAsync<ArgumentException>(() => ReadAsync(again, lost));
        Assert.Contains($"after offset {end.Value} ", refusal.Message, StringComparison.Ordinal);
        EventEnvelope next = Assert.Single(await ReadAsync(again, end));
        Assert.Equal("new", next.Event);
        Assert.Empty(await ReadAsync(again, next.Offset));

        using ActorSystem vectors = Create($"{Ours(restored)}akka.loglevel = warning");
        using var warnings = Inbox.Create(vectors);
        vectors.EventStream.Subscribe(warnings.Receiver, typeof(Warning));
        Assert.Equal("new", Assert.Single(await ReadAsync(vectors, lostVector)).Event);
        await HostCluster.UntilAsync(async () => $"{await warnings.ReceiveAsync(CommandLine.Patience)}".Contains(lostVector.Value, StringComparison.Ordinal));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task The_events_of_more_shards_than_slots_have_an_offset_each_after_a_merge()
    {
        const int Shards = 34, Events = 300;
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 1) { Clocks = _ => new StoppedClock() }.StartAsync();
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("spaces", "create", "log", "--machine", "stream", "--shards", $"{Shards}", "--replicas", "1");
        await HostCluster.UntilAsync(async () => (await cluster.StatusAsync(1)).Groups
            .Count(group => group.Name.StartsWith("log", StringComparison.Ordinal) && group.MachineVersion > 1) == Shards);
        var streams = new StreamClient(await cluster.ConnectAsync(), "log");
        await Task.WhenAll(Enumerable.Range(0, Events).Select(async id => await streams.AppendAsync($"s{id}", [new NewEvent("data"u8.ToArray())])));
        var control = new ControlClient(await cluster.ConnectAsync());
        await HostCluster.UntilAsync(async () => (await control.MergeIntoAsync("log", 1)).IsSo);

        List<long> numbers = await NumbersAfter(0).ToListAsync();

        Assert.Equal(Events, numbers.Count);
        Assert.Equal(numbers.Distinct().Order(), numbers);
        await Assert.AllAsync(Enumerable.Range(0, 2 * Shards), async i => Assert.Equal(numbers[i + 1], await NumbersAfter(numbers[i]).FirstAsync()));

        IAsyncEnumerable<long> NumbersAfter(long after) =>
            new NumberedFeed(streams.Feeds).ReadAsync(tag: null, after, isLive: false, default).Select(each => each.Number);
    }

    private static ActorSystem SystemOn(HostCluster cluster, string settings = "") =>
        Create($"{Ours(cluster, settings)}{Adapters("actorphysics")}{ActorPhysicsReadJournal.Identifier}.offsets = sequence");

    private static Task<EventEnvelope[]> ReadAsync(ActorSystem system, Offset after) => system.RunAsync(system.Queries<ActorPhysicsReadJournal>().CurrentAllEvents(after));
}
