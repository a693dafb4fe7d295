using System.Data.Common;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.Shop.Projections.OrderTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop.Projections;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class EarlyErasureTests
{
    // No order gets past the event with this name, so the marks behind it are as far ahead as those behind a long backlog.
    private const string Barrier = "barrier";

    private const string NoBarrier = $"check (name <> '{Barrier}')";

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    public async Task An_erasure_keeps_its_turn_if_the_rejection_ends_by_itself(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x");
        await Report.CatchUpAsync(entities, report.Names(NoBarrier));
        await RenameAsync(entities, "b=y");
        await EraseAsync(entities, "a");

        // The search for an order meets the mark first. The rejection ends when the mark is tried once more.
        int marks = 0;
        SqlProjection<Renamed> counting = report.Names(apply: (each, sql) =>
        {
            if (each.IsErasure)
            {
                marks++;
                return Report.SetNameAsync(each, sql);
            }

            return marks < 2
                ? sql.ExecuteAsync($"insert into names values ('b', {Barrier})")
                : sql.ExecuteAsync($"insert into names select 'b', 'saw ' || count(*) from names");
        });
        await Record.ExceptionAsync(() => Report.CatchUpAsync(entities, counting));
        await Report.CatchUpAsync(entities, counting);

        Assert.Equal("b=saw 1", await report.ReadAsync());
    }

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    public async Task A_retry_tries_only_the_erasures_that_are_new(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x", "c=z");
        await Report.CatchUpAsync(entities, report.Names($"unique {NoBarrier}"));
        await RenameAsync(entities, "b=x", $"d={Barrier}");
        await EraseAsync(entities, "c");
        int marks = 0;
        SqlProjection<Renamed> counting = report.Names(apply: (each, sql) =>
        {
            marks += each.IsErasure ? 1 : 0;
            return Report.SetNameAsync(each, sql);
        });
        await StallAsync(entities, counting);

        marks = 0;
        await StallAsync(entities, counting);
        Assert.Equal(1, marks); // In the search for an order.

        await EraseAsync(entities, "a");
        await StallAsync(entities, counting);
        Assert.Equal("b=x c=z", await report.ReadAsync());
    }

    [Theory]
    [InlineData("a", "2")]
    [InlineData("b", "1")]
    public async Task A_trial_that_hangs_ends_when_its_erasure_or_the_rejected_event_is_skipped(string id, string number)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(Database.Sqlite, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x", $"b={Barrier}");
        await EraseAsync(entities, "a");
        int marks = 0;
        var hangs = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task stalling = StallAsync(entities, report.Names(NoBarrier, apply: (each, sql) =>
            each.IsErasure && ++marks == 2 && hangs.TrySetResult() ? new TaskCompletionSource().Task : Report.SetNameAsync(each, sql)));
        await hangs.Task.WaitAsync(Customers.Patience);

        await cluster.SucceedsAsync("entities", "skip-event", "customer", "names", id, number, "--force", "--kind", "projection");

        await stalling;
    }

    [Theory]
    [OnDatabase(Database.Postgres)]
    public async Task An_erasure_frees_a_value_under_a_deferred_constraint(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        SqlProjection<Renamed> deferred = report.Names("unique deferrable initially deferred");
        await RenameAsync(entities, "a=x", "c=z", $"d={Barrier}");
        await Report.CatchUpAsync(entities, deferred);
        await RenameAsync(entities, "a=y", "b=x", $"e={Barrier}");
        await EraseAsync(entities, "c", "a");

        await StallAsync(entities, deferred);

        Assert.Equal($"b=x c=z d={Barrier}", await report.ReadAsync());
    }

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    public async Task Erased_rows_that_refer_to_another_let_it_go(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using Report immediate = new(database, cluster.Folder), deferred = new(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "p=p", "a=p", "b=p", "c=c");
        await Report.CatchUpAsync(entities, immediate.Names("references names (id)"));
        await Report.CatchUpAsync(entities, deferred.Names("references names (id) deferrable initially deferred"));
        await RenameAsync(entities, "a=a", "b=b");
        await EraseAsync(entities, "p");
        await RenameAsync(entities, $"d={Barrier}");
        await EraseAsync(entities, "c", "a", "b");

        foreach (Report report in new[] { immediate, deferred })
        {
            await StallAsync(entities, report.Names());
            Assert.Equal("c=c", await report.ReadAsync());
        }
    }

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    public async Task A_foreign_key_to_a_row_that_was_never_seen_says_what_to_write_and_that_works(Database database)
    {
        const string ForeignKey = "references names (id) on delete cascade";
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "p=p", "a=p", "b=b");
        await EraseAsync(entities, "p");

        await StallAsync(entities, report.Names(ForeignKey));
        Assert.Contains("placeholder", entities.Caller.Consumers.Read().Single().Error, StringComparison.Ordinal);

        await Report.CatchUpAsync(entities, report.Names(ForeignKey, apply: async (each, sql) =>
        {
            await sql.ExecuteAsync($"insert into names (id) values ({each.Value?.Name ?? each.Id}) on conflict do nothing");
            await Report.SetNameAsync(each, sql);
        }));
        Assert.Equal("b", await report.ReadAsync("select id from names"));
    }

    private static Task<DbException> StallAsync(EntityClient entities, SqlProjection<Renamed> projection) =>
        Assert.ThrowsAnyAsync<DbException>(() => entities.Events<Renamed>("customer").ProjectAsync("names", projection))
            .WaitAsync(Customers.Patience);

    private static async Task EraseAsync(EntityClient entities, params string[] ids)
    {
        foreach (string id in ids)
        {
            await entities.Get<Customer>(id).AskAsync(new Leave(Erases: true));
            await PassLastEventAsync(entities, id);
        }
    }
}
