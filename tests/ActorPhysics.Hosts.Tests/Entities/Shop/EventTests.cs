using System.Collections.Concurrent;
using System.Data.Common;
using System.Text;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Events;
using ActorPhysics.Hosts.Tests.Entities.Shop.Projections;
using ActorPhysics.Testing;
using Akka.Streams;
using Akka.Streams.Dsl;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

public sealed class EventTests
{
    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task Events_outlast_a_deletion_a_split_and_a_restart_and_come_in_order(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host);
        EntityClient entities = cluster.EntitiesOf(1);
        string[] ids = ["a", "b", "c", "d", "e"];
        await Task.WhenAll(ids.Select(id => entities.Get<Customer>(id).AskAsync(new Note(From: 1, Count: 600))));
        await Assert.ThrowsAsync<RefusedException>(() => entities.Get<Customer>("a").AskAsync(new Rename("bad")));
        using (RequestValues.Set("user", "ben"))
        {
            await entities.TransactAsync(transaction => transaction.Get<Customer>("a").AskAsync(new Rename("Anna")));
        }

        await entities.Get<Customer>("a").AskAsync(new Leave(Erases: false));
        List<EntityEvent<Noted>> seen = await entities.Events<Noted>("customer").FollowAsync().Take(700).ToListAsync();
        await cluster.SucceedsAsync("split", "entities", "1");
        await cluster.KillAsync(1);
        await cluster.StartAsync(1);
        entities = cluster.EntitiesOf(1);
        await Task.WhenAll(ids.Select(id => entities.Get<Customer>(id).AskAsync(new Note(From: 601, Count: 600))));
        EntityEvents<Noted> notes = entities.Events<Noted>("customer");
        seen.AddRange(host == Host.Akka
            ? await notes.AsSource(seen[^1].Token).Take(5300).RunWith(Sink.Seq<EntityEvent<Noted>>(), cluster.SystemOf(1).Materializer())
            : await notes.FollowAsync(seen[^1].Token).Take(5300).ToListAsync());

        Assert.All(ids, id => Assert.Equal(Enumerable.Range(1, 1200), seen.Where(each => each.Id == id).Select(each => each.Value!.Number)));
        List<EntityEvent<ICustomerEvent>> history = await entities.Events<ICustomerEvent>("customer").HistoryAsync("a").ToListAsync();
        Assert.Equal(Enumerable.Range(1, 1201).Select(number => (long)number), history.Select(each => each.Number));
        Assert.Equal((new Renamed("Anna"), "ben"), (history[600].Value, history[600].Values["user"]));
        await EntityCluster.FailsAsync(EntityFailure.Cliff, async () => await notes.FollowAsync(seen[0].Token + "0").FirstAsync());
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_named_consumer_goes_on_at_the_event_that_failed_and_two_never_work_at_once()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        EntityClient entities = cluster.EntitiesOf(1);
        EntityEvents<Noted> notes = entities.Events<Noted>("customer");
        await entities.Get<Customer>("a").AskAsync(new Note(From: 1, Count: 900));
        ConcurrentQueue<int> handled = [];
        using var done = new CancellationTokenSource();

        await Assert.ThrowsAsync<IOException>(
            () => notes.ConsumeAsync("mail", (each, _) => each.Number == 300 ? throw new IOException() : HandleAsync(each), done.Token));
        Task[] consumers = [.. Enumerable.Range(0, 3).Select(_ => notes.ConsumeAsync("mail", (each, _) => HandleAsync(each), done.Token))];
        await HostCluster.UntilAsync(async () => !await notes.ConsumerOf("mail").IsBehindAsync(default));
        await done.CancelAsync();

        await Assert.ThrowsAnyAsync<Exception>(() => Task.WhenAll(consumers));
        Assert.Equal(Enumerable.Range(1, 900), handled);
        Assert.True(await notes.ConsumerOf("other").IsBehindAsync(default));

        Task HandleAsync(EntityEvent<Noted> each)
        {
            handled.Enqueue(each.Value!.Number);
            return Task.CompletedTask;
        }
    }

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_table_gets_each_event_once_despite_failures_and_rivals_and_is_rebuilt_by_a_new_version(Database kind)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        EntityClient entities = cluster.EntitiesOf(1);
        EntityEvents<Noted> notes = entities.Events<Noted>("customer");
        await using var report = new Report(kind, cluster.Folder);
        DbDataSource database = report.Source;
        await Task.WhenAll("abc".Select(id => entities.Get<Customer>($"{id}'").AskAsync(new Note(From: 1, Count: 400))));

        await Assert.ThrowsAsync<IOException>(() => notes.ProjectAsync("sums", Sums(version: 1, factor: 1, failsAt: 350)));
        await Assert.ThrowsAsync<ArgumentException>(() => notes.ProjectAsync("quoted", new SqlProjection<Noted>
        {
            Database = database,
            Reset = "create table quoted (id text)",
            Apply = (each, sql) => sql.ExecuteAsync($"insert into quoted values ('order-{each.Id}')"),
        }));
        await ProjectUntilAsync(3 * 80_200, Sums(version: 1, factor: 1), Sums(version: 1, factor: 1));
        await entities.Get<Customer>("a'").AskAsync(new Leave(Erases: true));
        await ProjectUntilAsync(2 * 80_200, Sums(version: 1, factor: 1));
        await ProjectUntilAsync(4 * 80_200, Sums(version: 1, factor: 1), Sums(version: 2, factor: 2));

        SqlProjection<Noted> Sums(int version, int factor, int failsAt = 0) => new()
        {
            Database = database,
            Version = version,
            Reset = "drop table if exists sums; create table sums (id text, number integer, note text default '{}')",
            Apply = (each, sql) => each.Value is not { } note ? sql.ExecuteAsync($"delete from sums where id = {each.Id}")
                : note.Number == failsAt ? throw new IOException()
                : sql.ExecuteAsync($"insert into sums (id, number) values ({each.Id}, {factor * note.Number})"),
        };

        async Task ProjectUntilAsync(long expected, params SqlProjection<Noted>[] projections)
        {
            using var done = new CancellationTokenSource();
            Task[] running = [.. projections.Select(each => Task.Run(() => notes.ProjectAsync("sums", each, done.Token), CancellationToken.None))];
            await HostCluster.UntilAsync(
                async () => !await new Projector<Noted>(notes, "sums", projections[^1]).IsBehindAsync(default));
            await done.CancelAsync();
            await Assert.ThrowsAnyAsync<Exception>(() => Task.WhenAll(running));
            await using DbCommand sum = database.CreateCommand("select sum(number) from sums");
            Assert.Equal(expected, await sum.ExecuteScalarAsync(CancellationToken.None));
        }
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_backup_after_an_erasure_has_no_trace_of_the_name_and_no_repeat_takes_effect(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host);
        EntityClient entities = cluster.EntitiesOf(1);
        EntityStates<CustomerState> states = entities.States<CustomerState>();
        foreach ((string id, string name) in new[] { ("1", "Erasmus"), ("2", "Delia") })
        {
            EntityRef customer = entities.Get<Customer>(id);
            await customer.AskAsync(new Rename($"{name} I", $"{name}@example.com"), "first");
            await customer.AskAsync(new Rename($"{name} II", $"{name}@example.com"));
            await Assert.ThrowsAsync<RefusedException>(() => customer.AskAsync(new Rename($"bad {name}"), "refused"));
            await customer.AskAsync(new Note(From: 0, Count: 3000, NumberedLines: 1500));
            await customer.AskAsync(new Rename($"{name} III", $"{name}@example.com"));
        }

        string token = (await states.WatchAsync("1").FirstAsync()).Token;
        await entities.Get<Customer>("1").AskAsync(new Rename("Erasmus IV"));
        await entities.Get<Customer>("1").AskAsync(new Leave(Erases: true));
        await entities.Get<Customer>("2").AskAsync(new Leave(Erases: false));

        Assert.True(Assert.Single(await entities.Events<ICustomerEvent>("customer").HistoryAsync("1").ToListAsync()).IsErasure);
        Assert.Null((await states.WatchAsync("1", token).FirstAsync()).State);
        RequestException repeat = await Assert.ThrowsAnyAsync<RequestException>(
            () => entities.Get<Customer>("1").AskAsync(new Rename("Erasmus I", "Erasmus@example.com"), "first"));
        Assert.Equal(("The call took effect. Its reply has been erased.", true), (repeat.Message, repeat.MayHaveTakenEffect));
        Assert.Null(await states.GetAsync("1"));
        int backups = 0;
        await HostCluster.UntilAsync(async () =>
        {
            string file = Path.Combine(cluster.Folder, $"{backups++}.backup");
            await cluster.SucceedsAsync("backup", file);
            string all = Encoding.Latin1.GetString(await File.ReadAllBytesAsync(file));
            Assert.Contains("Delia III", all);
            return !all.Contains("Erasmus", StringComparison.Ordinal);
        });
    }

    [Fact]
    public void An_event_is_found_by_its_full_or_declared_name_and_no_other_is_skipped()
    {
        Assert.Equal(typeof(Noted), EventClasses<ICustomerEvent>.Find(EventCodec.Encode(new Noted(1)).Name));
        Assert.Equal(typeof(Moved), EventClasses<ICustomerEvent>.Find("Shop.Former"));
        Assert.Null(EventClasses<Noted>.Find("Shop.Former"));
        Assert.Contains("[EventName(\"Later.Noted\")]", Assert.Throws<EntityException>(() => EventClasses<Renamed>.Find("Later.Noted")).Message);
        Assert.All<object>([new { Number = 1 }, "text", new List<Noted>()], each => Assert.Throws<EntityException>(() => EventCodec.Encode(each)));
    }

    [Fact]
    public void Two_consumers_cannot_share_a_name()
    {
        IServiceCollection services = new ServiceCollection().AddEventConsumer<Noted>("customer", "mail", (_, _, _) => Task.CompletedTask);

        Assert.Throws<ArgumentException>(() => services.AddEventConsumer<Renamed>("customer", "mail", (_, _, _) => Task.CompletedTask));
    }

    [Fact]
    public async Task The_tester_shows_events_until_they_are_erased()
    {
        var customer = new EntityTester<Customer, CustomerState>();
        await customer.AskAsync(new Rename("Anna"));
        await Assert.ThrowsAsync<RefusedException>(() => customer.AskAsync(new Rename("bad")));
        Assert.Equal([new Renamed("Anna")], customer.Events);

        await customer.AskAsync(new Leave(Erases: true));

        Assert.Empty(customer.Events);
    }

    [EventName("Shop.Former")]
    private sealed record Moved : ICustomerEvent;
}
