using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics.Metrics;
using ActorPhysics.Client.Streams;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Events;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Hosts.Tests.Entities.Shop.Projections.OrderTests;

namespace ActorPhysics.Hosts.Tests.Entities.Shop.Projections;

public sealed class StallTests
{
    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_rejected_event_shows_in_health_metrics_and_diagnosis_and_can_be_skipped(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x", "b=y", "b=too long", "c=z");
        SqlProjection<Renamed> projection = report.Names("constraint is_short check (length(name) = 1)");

        // The gauges belong to the process, so they also show the projections that other tests have left stalled.
        string name = $"measured-{database}";
        await FailThriceAsync<DbException>(() => entities.Events<Renamed>("customer").ProjectAsync(name, projection));

        string stall = $@"the projection '{name}' of 'customer' has stalled \d+ s behind at event 2 of 'b' \(.*Renamed\): .*is_short";
        Assert.Equal("a=x b=y", await report.ReadAsync());
        Assert.Matches(stall, await StallsAsync(cluster));
        Assert.Matches($"Consumer stalled\\s+Evidence: {stall}", (await cluster.RunAsync("diagnose")).Output);
        Assert.Contains($"stuck_event customer {name} projection {typeof(Renamed).FullName} {database}Exception 2", Measure());
        Assert.Contains($"stalled customer {name} projection 1", Measure());
        Assert.EndsWith("s behind", await cluster.OnCoreAsync(1, core => core.Entities!.FindStalls(showsData: false).Single().Description));

        Assert.Equal(1, (await cluster.RunAsync("entities", "skip-event", "customer", name, "b", "1")).ExitCode);
        await cluster.SucceedsAsync("entities", "skip-event", "customer", name, "b", "2");
        await Report.CatchUpAsync(entities, projection, name);
        Assert.Equal("a=x b=y c=z", await report.ReadAsync());
        await HostCluster.UntilAsync(async () => await StallsAsync(cluster) == "");

        await Report.CatchUpAsync(entities, report.Names(version: 2), name);
        Assert.Equal("a=x b=too long c=z", await report.ReadAsync());
    }

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task An_error_that_Apply_catches_undoes_only_its_statement(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        await RenameAsync(cluster.EntitiesOf(1), "a=x", "a=y", "b=z");

        await Report.CatchUpAsync(cluster.EntitiesOf(1), report.Names(apply: (each, sql) =>
            Record.ExceptionAsync(() => sql.ExecuteAsync($"insert into names values ({each.Id}, {each.Value!.Name})"))));

        Assert.Equal("a=x b=z", await report.ReadAsync());
    }

    [Theory]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task A_transaction_that_cannot_commit_names_its_event(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        await RenameAsync(entities, "a=x", "b=y", "c=x", "d=z");
        SqlProjection<Renamed> catching = report.Names("unique", apply: async (each, sql) =>
        {
            await using DbCommand own = sql.CommandOf($"insert into names values ({each.Id}, {each.Value!.Name})");
            await Record.ExceptionAsync(() => own.ExecuteNonQueryAsync());
        });

        foreach (SqlProjection<Renamed> projection in new[] { catching, report.Names("unique deferrable initially deferred", version: 2) })
        {
            await FailThriceAsync<Exception>(() => entities.Events<Renamed>("customer").ProjectAsync("names", projection));

            Assert.Matches($"at event 1 of 'c'.*{(projection == catching ? "Apply has caught" : "23505")}", await StallsAsync(cluster));
            Assert.Equal("a=x b=y", await report.ReadAsync());
        }
    }

    [Theory]
    [OnDatabase(Database.Sqlite)]
    [OnDatabase(Database.Postgres)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task An_event_is_skipped_while_its_function_hangs(Database database)
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await using var report = new Report(database, cluster.Folder);
        EntityClient entities = cluster.EntitiesOf(1);
        EntityEvents<Renamed> events = entities.Events<Renamed>("customer");
        await RenameAsync(entities, "a=x", "b=y", "c=z");
        using var done = new CancellationTokenSource();
        ConcurrentQueue<string> consumed = [];
        Task projecting = events.ProjectAsync("names", report.Names(apply: ApplyAsync), done.Token);
        Task consuming = events.ConsumeAsync("names", ConsumeAsync, done.Token);
        await HostCluster.UntilAsync(() => Task.FromResult(entities.Caller.Consumers.Read().Count(each => each.Event?.Id == "b") == 2));

        string[] skip = ["entities", "skip-event", "customer", "names", "b", "1"];
        Assert.Equal(1, (await cluster.RunAsync(skip)).ExitCode);
        await cluster.SucceedsAsync([.. skip, "--kind", "consumer"]);
        await cluster.SucceedsAsync([.. skip, "--kind", "projection"]);

        await HostCluster.UntilAsync(async () => consumed.Count == 2 && await report.ReadAsync() != "");
        Assert.Equal(["a", "c"], consumed);
        Assert.Equal("a=x c=z", await report.ReadAsync());
        await done.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(projecting, consuming));

        async Task ApplyAsync(EntityEvent<Renamed> each, ProjectionTransaction sql)
        {
            await Report.SetNameAsync(each, sql);
            await HangAt(each);
        }

        async Task ConsumeAsync(EntityEvent<Renamed> each, CancellationToken ignored)
        {
            await HangAt(each);
            consumed.Enqueue(each.Id);
        }

        static Task HangAt(EntityEvent<Renamed> each) => each.Id == "b" ? new TaskCompletionSource().Task : Task.CompletedTask;
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public async Task The_cluster_hears_of_a_front_end_that_cannot_read_an_event_or_reach_its_database(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host);
        string missing = Path.Combine(cluster.Folder, "missing");
        await using var report = new Report(Database.Sqlite, missing);
        await RenameAsync(cluster.EntitiesOf(1), "a=x");
        var frontEnd = EntityClient.Remote(await cluster.ConnectAsync());
        using var done = new CancellationTokenSource();

        // The assembly of this type has no class for the event.
        EntityEvents<RefusedException> unreadable = frontEnd.Events<RefusedException>("customer");
        await FailThriceAsync<EntityException>(ConsumeAsync);
        await FailThriceAsync<DbException>(ProjectAsync);

        await HostCluster.UntilAsync(async () => (await StallsAsync(cluster)).Split('\n').Length == 2);
        string listed = await cluster.SucceedsAsync("entities", "consumers");
        Assert.Matches("consumer 'mail' of 'customer' is stalled.* at event 1 of 'a'.*has no class for the event", listed);
        Assert.Matches("projection 'remote' of 'customer' is stalled.*unable to open database file", listed);

        await cluster.SucceedsAsync("entities", "skip-event", "customer", "mail", "a", "1");
        Directory.CreateDirectory(missing);
        Task running = Task.WhenAll(ConsumeAsync(), ProjectAsync());
        await HostCluster.UntilAsync(async () => await StallsAsync(cluster) == "" && !await unreadable.ConsumerOf("mail").IsBehindAsync(default));
        await done.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        await RenameAsync(cluster.EntitiesOf(1), "b=y");
        await HostCluster.UntilAsync(async () => (listed = await cluster.SucceedsAsync("entities", "consumers")).Contains("unreported"));
        Assert.Matches("consumer 'mail' of 'customer' is unreported.* at event 1 of 'b'", listed);
        await cluster.SucceedsAsync("entities", "skip-event", "customer", "mail", "b", "1", "--force", "--kind", "consumer");
        Assert.Equal(1, (await cluster.RunAsync("entities", "skip-event", "customer", "mail", "b", "2", "--force", "--kind", "consumer")).ExitCode);

        Task ConsumeAsync() => unreadable.ConsumeAsync("mail", (_, _) => Task.CompletedTask, done.Token);

        Task ProjectAsync() => frontEnd.Events<Renamed>("customer").ProjectAsync("remote", report.Names(), done.Token);
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Health_shows_what_no_process_runs_until_it_runs_again_or_is_retired(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host, nodes: 3);
        await using var report = new Report(Database.Sqlite, cluster.Folder);
        await RenameAsync(cluster.EntitiesOf(1), "a=x");
        var frontEnd = EntityClient.Remote(await cluster.ConnectAsync());
        using CancellationTokenSource first = new(), done = new();
        Task alive = ConsumeAsync(node: 3, "alive", done.Token);
        Task ending = Task.WhenAll(
            ConsumeAsync(node: 1, "mail", first.Token), frontEnd.Events<Renamed>("customer").ProjectAsync("names", report.Names(), first.Token));
        await HostCluster.UntilAsync(async () => (await cluster.SucceedsAsync("entities", "consumers")).Contains("projection 'names'"));
        await first.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => ending);

        string[] stalls = [];
        await HostCluster.UntilAsync(async () => (stalls = await AllStallsAsync()).Length >= 2);
        Assert.Collection(
            stalls,
            stall => Assert.Contains("no process runs the consumer 'mail' of 'customer'", stall),
            stall => Assert.Contains("no process runs the projection 'names' of 'customer'", stall));
        Assert.Contains("projection 'names' of 'customer' is unreported", await cluster.SucceedsAsync("entities", "consumers"));

        Assert.Equal(1, (await cluster.RunAsync("entities", "retire-consumer", "customer", "alive")).ExitCode);
        await cluster.SucceedsAsync("entities", "retire-consumer", "customer", "names");
        Task again = ConsumeAsync(node: 2, "mail", done.Token);
        await HostCluster.UntilAsync(async () => await AllStallsAsync() is []);
        await done.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(alive, again));

        Task ConsumeAsync(int node, string name, CancellationToken end) =>
            cluster.EntitiesOf(node).Events<Renamed>("customer").ConsumeAsync(name, (_, _) => Task.CompletedTask, end);

        async Task<string[]> AllStallsAsync()
        {
            string[] byNode = await Task.WhenAll(Enumerable.Range(1, 3).Select(node => StallsAsync(cluster, node)));
            return [.. byNode.SelectMany(lines => lines.Split('\n', StringSplitOptions.RemoveEmptyEntries)).Order(StringComparer.Ordinal)];
        }
    }

    [Fact]
    public void A_hang_is_a_stall_and_neither_slow_progress_nor_one_failure_nor_idleness_is()
    {
        var clock = new ManualClock();
        var progress = new ConsumerProgress(new ConsumerId("order", "mail", IsProjection: false), clock);
        var stored = new StoredEvent(ByteString.CopyFromUtf8("order/a/1"), new EventRow { Number = 7, Event = new Message() }, FeedOffset.Start);
        for (int i = 0; i < 3; i++)
        {
            progress.BeginStep(stored);
            clock.Advance(TimeSpan.FromSeconds(29));
            Assert.False(progress.Read().IsStalled);
        }

        clock.Advance(TimeSpan.FromSeconds(1));
        Assert.True(progress.Read() is { IsStalled: true, ErrorType: "Hang", LagMs: 30_000, Event: { Id: "a/1", Number: 7 } });

        progress.Fail(new IOException("jam"), stored);
        Assert.True(progress.Read() is { IsStalled: false, HasFailed: true, Error: "jam" });

        progress.CatchUp();
        clock.Advance(TimeSpan.FromDays(1));
        Assert.True(progress.Read() is { IsStalled: false, HasFailed: false, LagMs: 0 });
    }

    private static async Task FailThriceAsync<TException>(Func<Task> run)
        where TException : Exception
    {
        for (int i = 0; i < 3; i++)
        {
            await Assert.ThrowsAnyAsync<TException>(run).WaitAsync(Customers.Patience);
        }
    }

    private static async Task<string> StallsAsync(HostCluster cluster, int node = 1) =>
        string.Join('\n', Health.OfNode(await cluster.StatusAsync(node)).Problems
            .Where(problem => problem is { Kind: ProblemKind.StalledConsumer, Level: HealthLevel.Degraded })
            .Select(problem => problem.Description));

    private static List<string> Measure()
    {
        const string Prefix = "actorphysics.entity.consumer.";
        List<string> lines = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name.StartsWith(Prefix, StringComparison.Ordinal))
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
            lines.Add($"{instrument.Name[Prefix.Length..]} {string.Join(' ', tags.ToArray().Select(tag => tag.Value))} {value}"));
        listener.Start();
        listener.RecordObservableInstruments();
        return lines;
    }
}
