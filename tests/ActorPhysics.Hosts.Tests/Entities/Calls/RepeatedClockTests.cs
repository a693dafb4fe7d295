using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>An operator puts back entities whose timers have fired, and whose bills depend on the time or on another entity.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RepeatedClockTests
{
    private static readonly DateTimeOffset LongAgo = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly ConcurrentQueue<(string Invoice, string Key)> _charges = [];

    public enum Reading
    {
        Stamp,
        Year,
        YearOfProvider,
        ThrowsInAnotherYear,
        OnlyLongAgo,
    }

    [Theory]
    [BothHosts]
    public async Task Only_the_bills_that_the_clock_changes_are_held(Host host)
    {
        await using HostCluster cluster = await StartAsync(host, _charges);
        Reading[] readings = Enum.GetValues<Reading>();
        JsonObject[] lines = await BackUpAsync(cluster, [.. readings.Select(each => ($"{each}", (object)new BillOnce(each)))]);
        await UntilAsync(() => _charges.Count == 4);
        await cluster.EntitiesOf(1).States<ClerkState>().WaitUntilAsync($"{Reading.OnlyLongAgo}", state => state.Billed == 1);

        await ImportAsync(cluster, lines);

        await UntilHeldAsync(cluster, "depends on Now", $"{Reading.ThrowsInAnotherYear}", $"{Reading.Year}", $"{Reading.YearOfProvider}");
        await UntilAsync(() => _charges.Count == 5 && cluster.Transcript.Any(line => line.Contains("Now makes it leave out a request")));
        Assert.Equal(4, _charges.Distinct().Count());
        Assert.Single(cluster.Transcript, line => line.Contains("Now makes its requests other ones", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_handler_that_reads_another_clock_is_reported()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        JsonObject[] lines = await BackUpAsync(cluster, ("careless", new BillCarelessly()), ("careful", new BillOnce(Reading.Stamp)));
        await UntilAsync(() => _charges.Count == 2);

        await ImportAsync(cluster, lines);

        await UntilAsync(() => _charges.Count == 4);
        Assert.Contains("handles CarelessDue", Assert.Single(cluster.Transcript, line => line.Contains("may read another clock")));
    }

    [Theory]
    [InlineData(Host.Standalone, true)]
    [InlineData(Host.Akka, false)]
    public async Task A_ticker_without_a_state_is_put_back_with_its_worker(Host host, bool hasTimers)
    {
        await using HostCluster cluster = await StartAsync(host, _charges);
        JsonObject[] lines = await BackUpAsync(
            cluster, ("ticker", new StartTicking()), ("worker", new Employ()), ("poller", new StartPolling()), ("sleeper", new Sleep()));
        await UntilWorkerIsPaidAsync(cluster);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await HostCluster.UntilAsync(async () => JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray()
            .All(queue => $"{queue!["name"]}" == "$timers" || (long)queue["pending"]! == 0));
        Array.ForEach(hasTimers ? [] : lines, line => line.Remove("timers"));

        Assert.StartsWith("2 changed, 2 unchanged", await ImportAsync(cluster, lines), StringComparison.Ordinal);
        Assert.StartsWith("0 changed, 4 unchanged", await ImportAsync(cluster, lines), StringComparison.Ordinal);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");

        await HostCluster.UntilAsync(async () => (await cluster.SucceedsAsync("outbox", "--dead")).Contains("has skipped periods"));
        Assert.Equal(Clerk.Bills, _charges.Count);
    }

    [Theory]
    [BothHosts]
    public async Task A_worker_that_is_put_back_with_its_chain_of_timers_bills_under_the_first_keys(Host host)
    {
        await using HostCluster cluster = await StartAsync(host, _charges);
        JsonObject[] lines = await BackUpAsync(cluster, ("ticker", new Link(Clerk.Bills, IsFirst: true)), ("worker", new Employ()));
        await UntilWorkerIsPaidAsync(cluster);

        Assert.StartsWith("2 changed", await ImportAsync(cluster, lines), StringComparison.Ordinal);

        await UntilWorkerIsPaidAsync(cluster);
        Assert.Equal((2 * Clerk.Bills, Clerk.Bills), (_charges.Count, _charges.Distinct().Count()));
    }

    [Fact]
    public async Task A_worker_whose_put_back_is_taken_back_by_a_live_export_ignores_the_repeats()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        JsonObject[] lines = await BackUpAsync(cluster, ("ticker", new Link(Clerk.Bills, IsFirst: true)), ("worker", new Employ()));
        await UntilWorkerIsPaidAsync(cluster);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        JsonObject live = JsonNode.Parse(await cluster.SucceedsAsync("entities", "export", "clerk", "--prefix", "worker"))!.AsObject();
        live["state"]!["billed"] = 1;

        await ImportAsync(cluster, lines);
        await ImportAsync(cluster, [live]);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");

        await cluster.EntitiesOf(1).States<ClerkState>().WaitUntilAsync("ticker", state => state.HasEnded).WaitAsync(CommandLine.Patience);
        await HostCluster.UntilAsync(async () => (long)JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["pending"]! == 0);
        Assert.Equal(Clerk.Bills, _charges.Count);
    }

    internal static Task UntilWorkerIsPaidAsync(HostCluster cluster) =>
        cluster.EntitiesOf(1).States<ClerkState>().WaitUntilAsync("worker", state => state.Paid == Clerk.Bills).WaitAsync(CommandLine.Patience);

    private static Task UntilAsync(Func<bool> condition) => HostCluster.UntilAsync(() => Task.FromResult(condition()));

    private static Task UntilHeldAsync(HostCluster cluster, string reason, params string[] ids) => HostCluster.UntilAsync(async () =>
    {
        JsonArray letters = JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--dead", "--json"))!["effects"]!.AsArray();
        return letters.Where(letter => $"{letter!["reason"]}".Contains(reason, StringComparison.Ordinal))
            .Select(letter => $"{letter!["owner"]}").ToHashSet().SetEquals(ids.Select(id => $"'clerk/{id}'"));
    });

    private static async Task<string> ImportAsync(HostCluster cluster, JsonObject[] lines) =>
        await cluster.SucceedsAsync("entities", "import", await WriteAsync(cluster, lines), "--force");

    private static async Task<string> WriteAsync(HostCluster cluster, JsonObject[] lines)
    {
        string file = Path.Combine(cluster.Folder, "clerks.jsonl");
        await File.WriteAllLinesAsync(file, lines.Select(line => line.ToJsonString()));
        return file;
    }

    /// <summary>Returns the lines of a backup from before the first firings.</summary>
    private static async Task<JsonObject[]> BackUpAsync(HostCluster cluster, params (string Id, object Request)[] requests)
    {
        string backup = Path.Combine(cluster.Folder, "night.backup");
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await Task.WhenAll(requests.Select(each => cluster.EntitiesOf(1).Get("clerk", each.Id).AskAsync(each.Request)));
        await cluster.SucceedsAsync("backup", backup);
        string lines = await cluster.SucceedsAsync("entities", "export", "clerk", "--backup", backup);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");
        return [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!.AsObject())];
    }

    internal static async Task<HostCluster> StartAsync(Host host, ConcurrentQueue<(string Invoice, string Key)> charges)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, "group-defaults.members = [1]\nconfig.auto-split = off")
        {
            Machines = (_, machines) => machines.AddEntity<Clerk>("clerk"),
            Effects = (_, effects) => effects.AddService<Bill, string>("cards", (bill, key, _) =>
            {
                charges.Enqueue((bill.Invoice, key));
                return Task.FromResult("receipt");
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    internal sealed record BillOnce(Reading Reading);

    internal sealed record Due(Reading Reading);

    internal sealed record BillCarelessly;

    internal sealed record CarelessDue;

    internal sealed record Link(int Left, bool IsFirst = false);

    internal sealed record StartTicking;

    internal sealed record StartPolling;

    internal sealed record Sleep;

    internal sealed record Employ;

    internal sealed record Tick;

    [MaySkipPeriods]
    internal sealed record Poll;

    internal sealed record Work;

    internal sealed record Bill(string Invoice, DateTimeOffset? At = null) : IRequest<string>;

    internal sealed class ClerkState
    {
        public bool IsEmployed { get; set; }

        public bool HasEnded { get; set; }

        public int Billed { get; set; }

        public int Paid { get; set; }
    }

    internal sealed class Clerk(TimeProvider time) : Entity<ClerkState>
    {
        public const int Bills = 3;

        private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(50);

        public void Handle(BillOnce once) => SetTimerAt("bill", LongAgo, new Due(once.Reading));

        public async Task HandleAsync(Due due)
        {
            await Task.Yield();
            State.Billed++;
            if (due.Reading == Reading.OnlyLongAgo && Now.Year > LongAgo.Year)
            {
                return;
            }

            Call("cards", due.Reading switch
            {
                Reading.Stamp or Reading.OnlyLongAgo => new Bill("stamped", Now),
                Reading.Year => new Bill($"year {Now.Year}"),
                Reading.YearOfProvider => new Bill($"provider's year {time.GetUtcNow().Year}"),
                _ => Now.Year > LongAgo.Year ? new Bill("checked") : throw new InvalidOperationException("It is too early."),
            });
        }

        public void Handle(BillCarelessly _) => SetTimerAt("bill", LongAgo, new CarelessDue());

        public void Handle(CarelessDue _) => Call("cards", new Bill($"careless {DateTime.UtcNow.Year}"));

        public void Handle(Link link)
        {
            if (!link.IsFirst)
            {
                Handle(new Tick());
            }

            State.HasEnded = link.Left == 0;
            if (link.Left > 0)
            {
                SetTimer("link", TimeSpan.Zero, new Link(link.Left - 1));
            }
        }

        public void Handle(StartTicking _) => SetTimer("tick", TimeSpan.Zero, new Tick(), Period);

        public void Handle(StartPolling _) => SetTimer("poll", TimeSpan.Zero, new Poll(), Period);

        public void Handle(Sleep _) => SetTimer("tick", TimeSpan.FromDays(1), new Tick(), TimeSpan.FromDays(1));

        public void Handle(Employ _) => State.IsEmployed = true;

        public void Handle(Tick _) => Send<Clerk>("worker", new Work());

        public void Handle(Poll _) => Assert.True(Exists);

        public void Handle(Work _)
        {
            if (State.Billed < Bills)
            {
                Call("cards", new Bill($"{++State.Billed}"));
            }
        }

        public void Handle(Answer<Bill, string> _) => State.Paid++;
    }
}
