using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.Calls.RepeatedClockTests;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>An operator puts back a ticker and the worker that it drives, and the ticker's line comes first.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ImportPauseTests
{
    private const string Pauses = "are paused until the import ends";

    private readonly ConcurrentQueue<(string Invoice, string Key)> _charges = [];

    [Theory]
    [BothHosts]
    public async Task A_killed_import_keeps_the_timers_paused_through_a_split_until_it_is_run_again(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        (string ticker, string worker) = await BackUpAndWorkAsync(cluster);

        using (Process import = await BeginImportAsync(cluster, ticker))
        {
            await cluster.EntitiesOf(1).States<ClerkState>().WaitUntilAsync("ticker", state => !state.HasEnded).WaitAsync(CommandLine.Patience);
            import.Kill();
            await import.WaitForExitAsync();
        }

        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("health")).Output.Contains("An import has paused the timers"));
        await SplitAsync(cluster);
        Assert.True(await ArePausedAsync(cluster));

        Assert.Contains(Pauses, (await ImportAsync(cluster, [ticker, worker])).Errors);

        await UntilWorkerIsPaidAsync(cluster);
        Assert.Equal((2 * Clerk.Bills, Clerk.Bills), (_charges.Count, _charges.Distinct().Count()));
        Assert.False(await ArePausedAsync(cluster));
    }

    [Fact]
    public async Task Timers_resume_only_once_no_import_or_operator_needs_their_pause()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        (string ticker, string worker) = await BackUpAndWorkAsync(cluster);

        using (Process first = await BeginImportAsync(cluster, ticker))
        {
            Assert.Contains("another import is running", (await ImportAsync(cluster, [worker, ticker])).Errors);
            Assert.True(await ArePausedAsync(cluster));
            await EndAsync(first);
            Assert.False(await ArePausedAsync(cluster));
        }

        using (Process second = await BeginImportAsync(cluster, ticker))
        {
            await cluster.SucceedsAsync("outbox", "pause", "--timers");
            await EndAsync(second);
        }

        Assert.DoesNotContain(Pauses, (await ImportAsync(cluster, [ticker, worker])).Errors);
        Assert.True(await ArePausedAsync(cluster));
    }

    [Fact]
    public async Task An_import_that_needs_no_pause_makes_none_and_warns_of_repeats()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        (string ticker, string worker) = await BackUpAndWorkAsync(cluster);

        Assert.Empty((await ImportAsync(cluster, [worker, worker.Replace("\"worker\"", "\"copy\"", StringComparison.Ordinal)])).Errors);
        CliResult[] repeating =
        [
            await ImportAsync(cluster, [ticker, worker], "--dry-run"),
            await ImportAsync(cluster, [ticker, worker], "--keep-timers-running"),
        ];

        Assert.All(repeating, import => Assert.DoesNotContain(Pauses, import.Errors));
        Assert.All(repeating, import => Assert.Contains("import all of them as one file", import.Errors));
        Assert.DoesNotContain(Pauses, (await ImportAsync(cluster, [ticker])).Errors);
    }

    private static async Task SplitAsync(HostCluster cluster)
    {
        var control = new ControlClient(await cluster.ConnectAsync());
        int shards = Assert.Single(await control.SpacesAsync()).Shards;
        await HostCluster.UntilAsync(async () => (await control.SplitIntoAsync("entities", shards + 1)).IsSo);
        await HostCluster.UntilAsync(async () => (await control.DescribeAsync("entities"))!.Handoffs.IsEmpty);
    }

    private static async Task<bool> ArePausedAsync(HostCluster cluster) =>
        JsonNode.Parse(await cluster.SucceedsAsync("outbox", "--json"))!["queues"]!.AsArray().Any(queue => (bool)queue!["paused"]!);

    private static Task UntilWorkerIsPaidAsync(HostCluster cluster) =>
        cluster.EntitiesOf(1).States<ClerkState>().WaitUntilAsync("worker", state => state.Paid == Clerk.Bills).WaitAsync(CommandLine.Patience);

    /// <summary>Returns once the timers are paused. The import then waits for further lines.</summary>
    private static async Task<Process> BeginImportAsync(HostCluster cluster, string line)
    {
        Process import = CommandLine.Start("entities", "import", "-", "--force", "--timeout", "60", "--nodes", $"{cluster.AddressOf(1)}");
        await import.StandardInput.WriteLineAsync(line);
        await import.StandardInput.FlushAsync();
        Assert.Contains(Pauses, await import.StandardError.ReadLineAsync().WaitAsync(CommandLine.Patience));
        return import;
    }

    private static async Task EndAsync(Process import)
    {
        import.StandardInput.Close();
        await import.WaitForExitAsync().WaitAsync(CommandLine.Patience);
        Assert.Equal(0, import.ExitCode);
    }

    private static async Task<CliResult> ImportAsync(HostCluster cluster, string[] lines, params string[] options)
    {
        string file = Path.Combine(cluster.Folder, "clerks.jsonl");
        await File.WriteAllLinesAsync(file, lines);
        CliResult import = await cluster.RunAsync(["entities", "import", file, "--force", .. options]);
        Assert.True(import.ExitCode == 0, import.ToString());
        return import;
    }

    /// <summary>Returns the lines of a backup from before the first firing.</summary>
    private static async Task<(string Ticker, string Worker)> BackUpAndWorkAsync(HostCluster cluster)
    {
        string backup = Path.Combine(cluster.Folder, "night.backup");
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        await cluster.EntitiesOf(1).Get("clerk", "ticker").AskAsync(new Link(Clerk.Bills, IsFirst: true));
        await cluster.EntitiesOf(1).Get("clerk", "worker").AskAsync(new Employ());
        await cluster.SucceedsAsync("backup", backup);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");
        await UntilWorkerIsPaidAsync(cluster);
        return (await ExportAsync("ticker"), await ExportAsync("worker"));

        async Task<string> ExportAsync(string id) =>
            (await cluster.SucceedsAsync("entities", "export", "clerk", "--prefix", id, "--backup", backup)).TrimEnd();
    }

    private async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 1, "group-defaults.members = [1]\nconfig.auto-split = off")
        {
            Machines = (_, machines) => machines.AddEntity<Clerk>("clerk"),
            Effects = (_, effects) => effects.AddService<Bill, string>("cards", (bill, key, _) =>
            {
                _charges.Enqueue((bill.Invoice, key));
                return Task.FromResult("receipt");
            }),
        }.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }
}
