using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>An operator puts back meters whose repeating timers have fired since the backup.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class SkippedPeriodTests
{
    private const string Settings = "group-defaults.members = [1]\nconfig.auto-split = off";

    private readonly ConcurrentQueue<string> _keys = [];

    [Theory]
    [BothHosts]
    public async Task A_timer_that_skips_periods_is_reported_and_only_a_declared_one_goes_on(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        JsonObject[] lines = await BackUpAndRunAsync(cluster, ("billed", new Begin(Calls: 1)), ("polled", new Begin(Calls: 1, Polls: true)));

        CliResult import = await ImportAsync(cluster, lines);
        await UntilPaidAsync(cluster, "polled", 1);
        await UntilHeldAsync(cluster, "billed");

        Assert.Contains("2 entities have a repeating timer", import.Errors, StringComparison.Ordinal);
        Assert.Contains(cluster.Transcript, line => line.Contains("Timers of 'meter' have skipped periods", StringComparison.Ordinal));
        Assert.Contains("""Request: {"number":1""", await cluster.SucceedsAsync("outbox", "--dead"), StringComparison.Ordinal);
        Assert.Single(cluster.Transcript, line => line.Contains("reads Now while it handles Poll", StringComparison.Ordinal));
        Assert.Equal(3, _keys.Count);
        await cluster.SucceedsAsync("outbox", "requeue", "--all", "--force");
        await UntilPaidAsync(cluster, "billed", 1);
        Assert.Equal(2, _keys.Distinct().Count());
    }

    [Theory]
    [BothHosts]
    public async Task A_timer_that_stays_is_in_doubt_across_a_split_until_it_is_confirmed(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        JsonObject[] lines = await BackUpAndRunAsync(cluster, ("a", new Begin(Calls: 4)), ("ab", new Begin(Calls: 4)));
        foreach (JsonObject line in lines)
        {
            // The doubt of so long a time cannot run out during the test.
            line.Remove("timers");
            line["asOf"] = "2020-01-01T00:00:00Z";
        }

        await ImportAsync(cluster, lines);
        await UntilHeldAsync(cluster, "a", "ab");
        var control = new ControlClient(await cluster.ConnectAsync());
        await HostCluster.UntilAsync(async () => (await control.SplitIntoAsync("entities", 2)).IsSo);
        await HostCluster.UntilAsync(async () => (await control.DescribeAsync("entities"))!.Handoffs.IsEmpty);
        await cluster.UntilEntitiesAreCurrentAsync();

        Assert.StartsWith("1 entities confirmed", await cluster.SucceedsAsync("entities", "confirm", "meter", "a"), StringComparison.Ordinal);
        await cluster.SucceedsAsync("outbox", "requeue", "--destination", "cards", "--reason", "meter/a ", "--force");
        await UntilPaidAsync(cluster, "a", 4);
        await cluster.SucceedsAsync("outbox", "requeue", "--destination", "cards", "--reason", "meter/ab ", "--force");
        await UntilPaidAsync(cluster, "ab", 1);
        await UntilHeldAsync(cluster, "ab");

        Assert.StartsWith("2 entities confirmed", await cluster.SucceedsAsync("entities", "confirm", "meter"), StringComparison.Ordinal);
        await cluster.SucceedsAsync("outbox", "requeue", "--all", "--force");
        await UntilPaidAsync(cluster, "ab", 4);
        Assert.Contains("there is no meter 'b'", (await cluster.RunAsync("entities", "confirm", "meter", "b")).Errors, StringComparison.Ordinal);
    }

    private static Task UntilPaidAsync(HostCluster cluster, string id, int paid) =>
        cluster.EntitiesOf(1).States<MeterState>().WaitUntilAsync(id, meter => meter.Paid == paid).WaitAsync(CommandLine.Patience);

    private static Task UntilHeldAsync(HostCluster cluster, params string[] ids) => HostCluster.UntilAsync(async () =>
    {
        JsonArray letters = JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--dead", "--json"))!["effects"]!.AsArray();
        return letters.Where(letter => $"{letter!["reason"]}".Contains("has skipped periods", StringComparison.Ordinal))
            .Select(letter => $"{letter!["owner"]}").Order(StringComparer.Ordinal).SequenceEqual(ids.Select(id => $"'meter/{id}'"));
    });

    private static async Task<CliResult> ImportAsync(HostCluster cluster, JsonObject[] lines)
    {
        string file = Path.Combine(cluster.Folder, "meters.jsonl");
        await File.WriteAllLinesAsync(file, lines.Select(line => line.ToJsonString()));
        CliResult import = await cluster.RunAsync("entities", "import", file, "--force");
        Assert.True(import.ExitCode == 0, import.ToString());
        return import;
    }

    /// <summary>Returns the lines of a backup from before the first firings, once the meters have made all their calls.</summary>
    private static async Task<JsonObject[]> BackUpAndRunAsync(HostCluster cluster, params (string Id, Begin Begin)[] meters)
    {
        string backup = Path.Combine(cluster.Folder, "night.backup");
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await Task.WhenAll(meters.Select(each => cluster.EntitiesOf(1).Get<Meter>(each.Id).AskAsync(each.Begin)));
        await cluster.SucceedsAsync("backup", backup);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");
        await Task.WhenAll(meters.Select(each => UntilPaidAsync(cluster, each.Id, each.Begin.Calls)));
        await HostCluster.UntilAsync(async () =>
            (await cluster.RunAsync("entities", "export", "meter", "--backup", backup)).Errors.Contains("2 entities have a repeating timer"));
        string lines = await cluster.SucceedsAsync("entities", "export", "meter", "--backup", backup);
        return [.. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!.AsObject())];
    }

    private async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, Settings)
        {
            Machines = (_, machines) => machines.AddEntity<Meter>("meter"),
            Effects = (_, effects) => effects.AddService<Bill, string>("cards", (_, key, _) =>
            {
                _keys.Enqueue(key);
                return Task.FromResult("receipt");
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    internal sealed record Begin(int Calls, bool Polls = false);

    internal sealed record Due(int Calls);

    [MaySkipPeriods]
    internal sealed record Poll(int Calls);

    internal sealed record Bill(int Number, DateTimeOffset At) : IRequest<string>;

    internal sealed class MeterState
    {
        public int Billed { get; set; }

        public int Paid { get; set; }
    }

    /// <summary>It makes one call at a time.</summary>
    internal sealed class Meter : Entity<MeterState>
    {
        public void Handle(Begin begin) =>
            SetTimer("bill", TimeSpan.Zero, begin.Polls ? new Poll(begin.Calls) : new Due(begin.Calls), period: TimeSpan.FromMilliseconds(50));

        public void Handle(Poll poll) => Handle(new Due(poll.Calls));

        public void Handle(Due due)
        {
            if (State.Billed == State.Paid && State.Billed < due.Calls)
            {
                Call("cards", new Bill(++State.Billed, Now));
            }
        }

        public void Handle(Answer<Bill, string> _) => State.Paid++;
    }
}
