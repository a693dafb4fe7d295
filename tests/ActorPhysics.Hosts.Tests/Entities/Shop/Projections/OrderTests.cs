using System.Data.Common;
using System.Text;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Events;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Hosts.Tests.Entities.Shop.Projections;

public sealed class OrderTests
{
    private static readonly ProjectionPosition Start = new(FeedOffset.Start, new Dictionary<ulong, long>());

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_events_of_a_transaction_come_together_and_as_they_were_recorded(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        EntityEvents<Noted> notes = entities.Events<Noted>("customer");
        using var done = new CancellationTokenSource();
        var projection = new SqlProjection<Noted>
        {
            Database = report.Source,
            Reset = "create table notes (place bigint, number integer)",
            Apply = (each, sql) => sql.ExecuteAsync($"insert into notes select count(*), {each.Value!.Number} from notes"),
        };
        Task running = Task.WhenAll(notes.ProjectAsync("notes", projection, done.Token), notes.ProjectAsync("notes", projection, done.Token));

        // They overlap in the feed, and each is longer than a page.
        int[] firsts = [0, 270, 540];
        await Task.WhenAll(firsts.Select(first => entities.TransactAsync(async transaction =>
        {
            foreach ((int call, char id) in "zaybzxcaw".Index())
            {
                await transaction.Get<Customer>($"{id}{first}").AskAsync(new Note(first + (30 * call), Count: 30), cancellation: done.Token);
            }
        }, done.Token)));

        await entities.States<CustomerState>().ListAsync(cancellation: done.Token);
        await HostCluster.UntilAsync(async () => !await new Projector<Noted>(notes, "notes", projection).IsBehindAsync(default));
        await done.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        IEnumerable<int> applied = (await report.ReadAsync("select number from notes order by place")).Split(' ').Select(int.Parse);
        Assert.Equal(Enumerable.Range(0, 810), applied.Chunk(270).OrderBy(transaction => transaction[0]).SelectMany(numbers => numbers));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_transaction_comes_after_the_events_of_an_entity_that_it_has_only_read()
    {
        await using var cluster = new HostCluster(Host.Standalone, nodes: 1)
        {
            Machines = (_, machines) => machines.AddEntity<Customer>("customer"),
            Clocks = _ => new StoppedClock(),
        };
        EntityClient entities = (await cluster.StartAsync()).EntitiesOf(1);
        await using var report = new Report(Database.Sqlite, cluster.Folder);

        // The shards' clocks only count, so this one gets far ahead.
        await entities.Get<Customer>("read").AskAsync(new Note(From: 1, Count: 600));
        await entities.Get<Customer>("read").AskAsync(new Rename("x"));
        ShardMap map = await entities.Caller.MapAsync(Customers.Patience, default);
        string other = "abcd".Select(id => $"{id}").First(id => map.Find(KeyOf(id)).Group != map.Find(KeyOf("read")).Group);
        await entities.TransactAsync(async transaction =>
        {
            string name = await transaction.Get<Customer>("read").AskAsync(new Reveal("last line"));
            await transaction.Get<Customer>(other).AskAsync(new Rename($"after-{name}"));
        });

        await Report.CatchUpAsync(entities, report.Names());
        Assert.Equal("x after-x", await report.ReadAsync("select name from names order by rowid"));

        static byte[] KeyOf(string id) => Encoding.UTF8.GetBytes($"customer/{id}");
    }

    [Fact]
    public async Task A_window_reads_on_until_it_has_all_events_of_a_state_that_was_read()
    {
        var read = new StateRead { KeyHash = HashPoint.Of("t/read"u8).Value, ChangedAt = 50 };
        var place = new EventPlace { Transaction = 1, Count = 1, Total = 1, Reads = { read } };
        StoredEvent[] feed = [Event("writer", 10, place), Event("writer", 11), Event("read", 51), Event("read", 52), Event("read", 54)];

        EventWindow window = WindowOf(feed);
        Assert.True(await window.TryExtendAsync());

        Assert.Equal([51UL, 52UL, 10UL, 11UL, 54UL], window.Events.Select(each => each.Row.Clock));
    }

    [Fact]
    public async Task Transactions_that_overlap_without_a_break_are_committed_one_by_one()
    {
        // Each begins in the feed, with its second event, before the last one has ended.
        StoredEvent[] feed = [.. Enumerable.Range(1, 5).SelectMany(id => new[] { Part(id, first: 1, 10 * id), Part(id, first: 0, (10 * id) + 15) })];
        feed = [.. feed.OrderBy(each => each.Row.Clock)];
        ProjectionPosition position = Start;

        for (ulong begin = 10; begin <= 50; begin += 10)
        {
            EventWindow window = WindowOf(feed, position);
            Assert.True(await window.TryExtendAsync());
            Assert.Equal([begin + 15, begin], window.Events.Select(each => each.Row.Clock));
            position = window.PositionAt(2);
        }

        Assert.Equal((feed[^1].After, 0), (position.Offset, position.Ahead.Count));

        static StoredEvent Part(int id, int first, int clock) =>
            Event($"{first}", (ulong)clock, new EventPlace { Transaction = (ulong)id, First = first, Count = 1, Total = 2 });
    }

    [Fact]
    public async Task A_transaction_whose_other_events_were_erased_holds_nothing_up()
    {
        EventWindow window = WindowOf([Event("a", 1, new EventPlace { Transaction = 1, First = 1, Count = 1, Total = 2 }), Event("b", 2)]);

        Assert.True(await window.TryExtendAsync());

        Assert.Equal([1UL, 2UL], window.Events.Select(each => each.Row.Clock));
    }

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Events_without_a_known_order_wait_until_the_table_accepts_them(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);

        // The name x is taken a page before it is given up.
        await RenameAsync(entities, "a=x", "b=x");
        await entities.Get<Customer>("a").AskAsync(new Note(From: 1, Count: 300));
        await RenameAsync(entities, "a=y");
        await Report.CatchUpAsync(entities, report.Names("unique"));
        Assert.Equal("a=y b=x", await report.ReadAsync());
        if (database == Database.Postgres)
        {
            await using var deferred = new Report(database, cluster.Folder);
            await Report.CatchUpAsync(entities, deferred.Names("unique deferrable initially deferred"));
            Assert.Equal("a=y b=x", await deferred.ReadAsync());
        }

        // Its last holder comes before the one who had it in between.
        await RenameAsync(entities, "b=z", "d=x", "c=x", "c=w");
        await Report.CatchUpAsync(entities, report.Names("unique"));
        Assert.Equal("a=y b=z c=w d=x", await report.ReadAsync());

        // No order helps with a true conflict, so nothing after it is committed.
        await RenameAsync(entities, "e=u", "f=x", "g=v");
        await Assert.ThrowsAnyAsync<DbException>(() => Report.CatchUpAsync(entities, report.Names("unique")));
        Assert.Equal("a=y b=z c=w d=x e=u", await report.ReadAsync());
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public Task An_erasure_far_ahead_frees_the_value_whose_release_it_has_removed() => EraseFarAheadAsync(Database.Sqlite);

    // Each of its 10,000 events costs several round trips.
    [Theory]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public Task An_early_erasure_also_works_on_a_server(Database database) => EraseFarAheadAsync(database);

    private static async Task EraseFarAheadAsync(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x", "c=z");
        await Report.CatchUpAsync(entities, report.Names("unique"));

        await RenameAsync(entities, "a=y", "b=x");
        await Task.WhenAll(Enumerable.Range(0, 21).Select(id => entities.Get<Customer>($"busy-{id}").AskAsync(new Note(From: 0, Count: 500))));
        await RenameAsync(entities, "d=w");
        await entities.Get<Customer>("c").AskAsync(new Leave(Erases: true));
        await entities.Get<Customer>("a").AskAsync(new Leave(Erases: true));

        // A question for the position would wait for the lock of the long search, and may time out.
        using var done = new CancellationTokenSource();
        Task running = entities.Events<Renamed>("customer").ProjectAsync("names", report.Names("unique"), done.Token);
        await HostCluster.UntilAsync(async () => running.IsCompleted || (await report.ReadAsync()).Contains("b=x", StringComparison.Ordinal));
        await done.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        await Report.CatchUpAsync(entities, report.Names("unique"));

        Assert.Equal("b=x d=w", await report.ReadAsync());
        Assert.DoesNotContain("ahead", await report.ReadAsync("select resume_after from actorphysics_projections"), StringComparison.Ordinal);
    }

    internal static async Task RenameAsync(EntityClient entities, params string[] changes)
    {
        foreach (string[] change in changes.Select(each => each.Split('=')))
        {
            await entities.Get<Customer>(change[0]).AskAsync(new Rename(change[1]));
            await PassLastEventAsync(entities, change[0]);
        }
    }

    /// <summary>Events of different shards keep their order only if they lie in different milliseconds.</summary>
    internal static async Task PassLastEventAsync(EntityClient entities, string id)
    {
        DateTimeOffset time = (await entities.Events<Renamed>("customer").HistoryAsync(id).LastAsync()).Time;
        await HostCluster.UntilAsync(() => Task.FromResult(DateTimeOffset.UtcNow > time.AddMilliseconds(2)));
    }

    private static EventWindow WindowOf(StoredEvent[] feed, ProjectionPosition? start = null)
    {
        start ??= Start;
        return new EventWindow(start, PageAfter(start.Offset), after => Task.FromResult(PageAfter(after)));

        List<StoredEvent> PageAfter(FeedOffset after) => [.. feed.Where(each => each.After > after).Take(1)];
    }

    private static StoredEvent Event(string id, ulong clock, EventPlace? place = null)
    {
        var row = new EventRow { Clock = clock, Number = (long)clock, Event = new Message { Name = "event" } };
        row.Event.Parts.AddRange(place is null ? [] : [new Message { Json = place.ToByteString() }]);
        return new StoredEvent(ByteString.CopyFromUtf8($"t/{id}"), row, new FeedOffset([KeyRange.All], [new UInt128(clock, 1)]));
    }
}
