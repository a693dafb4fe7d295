using Akka;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using static ActorPhysics.Hosts.Tests.Plugins.PluginSystem;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Plugins;

/// <summary>What Akka.Persistence documents of journals, snapshot stores and queries, as persistent actors see it.</summary>
public abstract class PluginContract(PluginFixture fixture)
{
    protected ActorSystem Actors => fixture.Actors;

    protected string Id { get; } = $"/user/ü {fixture.NextTestNumber():0000}";

    [Theory]
    [InlineData(long.MaxValue, long.MaxValue, "abcd")]
    [InlineData(3, long.MaxValue, "abc")]
    [InlineData(3, 2, "ab")]
    [InlineData(long.MaxValue, 0, "")]
    public async Task Recovery_replays_in_order_within_its_bounds(long to, long max, string expected)
    {
        await WriteAsync(Id + "2", "of another id");
        Assert.Empty(await (await StartAsync()).TryPersistAsync([["a"], ["b", "c"], ["d"]]));

        Assert.Equal(expected, string.Concat((await StartAsync(new Recovery(SnapshotSelectionCriteria.None, to, max))).Recovered.Events));
    }

    [Fact]
    public async Task A_batch_larger_than_a_page_is_replayed_whole()
    {
        object[] events = [.. Enumerable.Range(0, 300).Select(number => $"{number}".PadRight(2000))];
        Assert.Empty(await (await StartAsync()).TryPersistAsync([.. events.Chunk(2)]));

        Assert.Equal(events, (await StartAsync()).Recovered.Events);
    }

    [Fact]
    public async Task Nothing_of_a_rejected_write_is_stored_and_its_neighbours_are()
    {
        Assert.Equal(2, (await (await StartAsync()).TryPersistAsync([["a"], ["b", new Unserializable()], ["c"]])).Count);

        Recovered recovered = (await StartAsync()).Recovered;
        Assert.Equal(("ac", 4), (string.Concat(recovered.Events), recovered.Highest));
    }

    [Theory]
    [InlineData(0, "abc")]
    [InlineData(2, "c")]
    [InlineData(long.MaxValue, "")]
    public async Task Deletion_keeps_the_highest_number_and_spares_later_events(long through, string left)
    {
        await (await WriteAsync(Id, "a", "b", "c")).DeleteAsync(through);

        Entity next = await StartAsync();
        Assert.Equal((left, 3), (string.Concat(next.Recovered.Events), next.Recovered.Highest));
        await next.PersistAsync("d");
        Assert.Equal(left + "d", await TextAsync(Queries<ICurrentEventsByPersistenceIdQuery>().CurrentEventsByPersistenceId(Id, 0, long.MaxValue)));
    }

    [Fact]
    public async Task A_sequence_number_is_never_written_twice()
    {
        Entity stale = await StartAsync();
        await WriteAsync(Id, "new");

        Assert.IsNotType<AskTimeoutException>(await Assert.ThrowsAnyAsync<Exception>(() => stale.TryPersistAsync([["stale"]])));
        Assert.Equal(["new"], (await StartAsync()).Recovered.Events);
    }

    [Fact]
    public async Task Adapters_apply_in_recovery_and_in_queries()
    {
        string manifest = ManifestIn(fixture.Plugin);
        await WriteAsync(Id, new Pair(Id, "b"));

        Assert.Equal([manifest + Id, manifest + "b"], (await StartAsync()).Recovered.Events);
        Assert.Equal($"{manifest}{Id}{manifest}b", await TextAsync(Queries<ICurrentEventsByTagQuery>().CurrentEventsByTag(Id, Offset.NoOffset())));
    }

    [Fact]
    public async Task Recovery_starts_at_the_newest_snapshot_that_matches()
    {
        (_, SnapshotMetadata[] saved) = await SaveThreeAsync();

        Assert.Equal(saved[2], (await StartAsync()).Recovered.Snapshot?.Metadata);
        Assert.Equal("s2 e3", await RecoverAsync(new SnapshotSelectionCriteria(2)));
        Assert.Equal("s1 e2e3", await RecoverAsync(new SnapshotSelectionCriteria(3, saved[0].Timestamp)));
        Assert.Equal(" e1e2e3", await RecoverAsync(new SnapshotSelectionCriteria(3, saved[0].Timestamp.AddTicks(-1))));
    }

    [Fact]
    public async Task Snapshots_are_deleted_by_number_or_by_criteria()
    {
        (Entity entity, SnapshotMetadata[] saved) = await SaveThreeAsync();

        await entity.CallAsync<DeleteSnapshotSuccess>(self => self.DeleteSnapshot(3));
        await entity.CallAsync<DeleteSnapshotsSuccess>(self => self.DeleteSnapshots(new SnapshotSelectionCriteria(3, saved[0].Timestamp)));

        Assert.Equal("s2 e3", await RecoverAsync(SnapshotSelectionCriteria.Latest));
        Assert.Equal(" e1e2e3", await RecoverAsync(new SnapshotSelectionCriteria(1)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(96 * 1024)]
    [InlineData(3_000_001)]
    public async Task A_snapshot_of_any_size_replaces_one_with_the_same_number(int bytes)
    {
        byte[] state = new byte[bytes];
        new Random(bytes).NextBytes(state);
        Entity entity = await WriteAsync(Id, "a");
        await entity.SaveAsync(new byte[200_000]);
        await entity.SaveAsync(state);

        byte[] loaded = Assert.IsType<byte[]>((await StartAsync()).Recovered.Snapshot?.Snapshot);
        Assert.True(state.SequenceEqual(loaded));
    }

    [Fact]
    public async Task A_live_query_by_id_follows_its_writer_up_to_the_bound()
    {
        Entity entity = await WriteAsync(Id, "a", "b");

        Assert.Equal(["b", "c"], await FollowAsync(Queries<IEventsByPersistenceIdQuery>().EventsByPersistenceId(Id, 2, 3).Select(each => each.Event), () => entity.PersistAsync("c", "d")));
    }

    [Fact]
    public async Task Ids_are_listed_once_when_they_have_an_event()
    {
        Entity first = await WriteAsync(Id + "1", "a", "b");
        Entity second = await StartAsync();

        Assert.Equal([Id + "1"], await Actors.RunAsync(Queries<ICurrentPersistenceIdsQuery>().CurrentPersistenceIds().Where(IsOwn)));
        Assert.Equal([Id + "1", Id], await FollowAsync(Queries<IPersistenceIdsQuery>().PersistenceIds().Where(IsOwn).Take(2), async () =>
        {
            await first.PersistAsync("c");
            await second.PersistAsync("a");
        }));
    }

    [Theory]
    [InlineData(true, "acd")]
    [InlineData(false, "abcd")]
    public async Task A_feed_resumes_after_each_of_its_offsets_and_goes_on_live(bool byTag, string expected)
    {
        Source<EventEnvelope, NotUsed> Current(Offset after) =>
            byTag ? Queries<ICurrentEventsByTagQuery>().CurrentEventsByTag(Id, after) : Queries<ICurrentAllEventsQuery>().CurrentAllEvents(after).Where(each => IsOwn(each.PersistenceId));
        Entity entity = await WriteAsync(Id, Tag("a", Id), Tag("b", Id + "x"), Tag("c", Id, "other"));
        await WriteAsync(Id + "2", Tag("d", Id));

        EventEnvelope[] all = await Actors.RunAsync(Current(Offset.NoOffset()));
        Assert.Equal(expected, string.Concat(all.OrderBy(each => each.PersistenceId, StringComparer.Ordinal).Select(each => each.Event)));
        Assert.All(all, each => Assert.True(each.Timestamp > 0 && each.Tags.Length > 0));
        foreach ((int index, EventEnvelope envelope) in all.Index())
        {
            Assert.Equal(string.Concat(all.Skip(index + 1).Select(each => each.Event)), await TextAsync(Current(envelope.Offset)));
        }

        Source<EventEnvelope, NotUsed> live = byTag ? Queries<IEventsByTagQuery>().EventsByTag(Id, all[^2].Offset) : Queries<IAllEventsQuery>().AllEvents(all[^2].Offset);
        Assert.Equal([all[^1].Event, "e"], await FollowAsync(live.Where(each => IsOwn(each.PersistenceId)).Select(each => each.Event).Take(2), () => entity.PersistAsync(Tag("e", Id))));
    }

    protected Task<string> TextAsync(Source<EventEnvelope, NotUsed> query) =>
        query.RunAggregate("", (text, each) => text + each.Event, Actors.Materializer()).WaitAsync(CommandLine.Patience);

    private protected Task<Entity> StartAsync(Recovery? recovery = null) => Entity.StartAsync(Actors, Id, recovery, fixture.Plugin);

    private protected async Task<Entity> WriteAsync(string id, params object[] events)
    {
        Entity entity = await Entity.StartAsync(Actors, id, plugin: fixture.Plugin);
        await entity.PersistAsync(events);
        return entity;
    }

    private bool IsOwn(string id) => id.StartsWith(Id, StringComparison.Ordinal);

    private T Queries<T>()
        where T : IReadJournal => Actors.Queries<T>(fixture.Plugin);

    /// <summary>Runs a query to its end, and writes once its first element has arrived.</summary>
    private async Task<T[]> FollowAsync<T>(Source<T, NotUsed> query, Func<Task> write)
    {
        Task? written = null;
        return await Actors.RunAsync(query.SelectAsync(1, async each =>
        {
            await (written ??= write());
            return each;
        }));
    }

    private async Task<(Entity, SnapshotMetadata[])> SaveThreeAsync()
    {
        Entity entity = await StartAsync();
        var saved = new SnapshotMetadata[3];
        for (int number = 1; number <= saved.Length; number++)
        {
            await entity.PersistAsync($"e{number}");
            saved[number - 1] = await entity.SaveAsync($"s{number}");
        }

        return (entity, saved);
    }

    private async Task<string> RecoverAsync(SnapshotSelectionCriteria criteria)
    {
        Recovered recovered = (await StartAsync(new Recovery(criteria))).Recovered;
        return $"{recovered.Snapshot?.Snapshot} {string.Concat(recovered.Events)}";
    }

    private sealed class Unserializable
    {
        public string Value => throw new InvalidOperationException($"{this} has no value.");
    }
}
