using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Testing;
using static ActorPhysics.Hosts.Tests.Entities.Calls.RepeatedClockTests;
using CommandLine = ActorPhysics.Cli.Tests.Cli;

namespace ActorPhysics.Hosts.Tests.Entities.Calls;

/// <summary>An operator puts back a ticker and the worker that it drives, and the ticker's line comes first.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ImportPauseTests
{
    private const string Pauses = "are paused until the import ends";

    private const string Idler = """{"type":"clerk","id":"idler","state":{}}""";

    private readonly ConcurrentQueue<(string Invoice, string Key)> _charges = [];

    [Theory]
    [BothHosts]
    public async Task A_killed_import_keeps_the_timers_paused_through_a_split_until_it_is_run_again(Host host)
    {
        await using HostCluster cluster = await StartAsync(host, _charges);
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

        Assert.Contains("must have all of its lines", (await ImportAsync(cluster, [ticker, worker])).Errors);

        await UntilWorkerIsPaidAsync(cluster);
        Assert.Equal((2 * Clerk.Bills, Clerk.Bills), (_charges.Count, _charges.Distinct().Count()));
        Assert.False(await ArePausedAsync(cluster));
    }

    [Fact]
    public async Task Timers_resume_only_once_no_import_or_operator_needs_their_pause()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        (string ticker, string worker) = await BackUpAndWorkAsync(cluster);

        using (Process first = await BeginImportAsync(cluster, ticker))
        {
            Assert.Contains("began with another line", (await ImportAsync(cluster, [worker, ticker])).Errors);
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
    public async Task An_import_fails_if_its_pause_has_not_lasted_and_says_what_a_refused_line_needs()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        (string ticker, string worker) = await BackUpAndWorkAsync(cluster);

        using Process import = await BeginImportAsync(cluster, ticker);
        await cluster.SucceedsAsync("outbox", "resume", "--timers");
        await EndAsync(import, exitCode: 1);
        Assert.Contains("has ended the import's pause", await import.StandardError.ReadToEndAsync());

        string file = Path.Combine(cluster.Folder, "wrong.jsonl");
        await File.WriteAllLinesAsync(file, [worker, Idler.Replace("{}", """{"pay":1}""", StringComparison.Ordinal)]);
        Assert.Contains("import the whole file again", (await cluster.RunAsync("entities", "import", file, "--force")).Errors);
        Assert.False(await ArePausedAsync(cluster));
    }

    [Fact]
    public async Task A_part_of_a_file_does_not_end_the_pause_of_the_whole()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        (string ticker, string worker) = await BackUpAndWorkAsync(cluster);
        EntityCaller caller = new(await cluster.ConnectAsync());
        await new TimerPause(caller, EntityLine.KeyOf("clerk", "ticker"), fileLines: 3, TextWriter.Null)
            .BeginAsync(CancellationToken.None);

        Assert.Contains("has more lines", (await ImportAsync(cluster, [ticker, Idler])).Errors);
        Assert.True(await ArePausedAsync(cluster));

        await ImportAsync(cluster, [ticker, Idler, worker]);
        Assert.False(await ArePausedAsync(cluster));
    }

    [Fact]
    public async Task One_line_within_an_operators_pause_has_its_messages_held_until_that_ends()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        (string ticker, _) = await BackUpAndWorkAsync(cluster);
        await cluster.SucceedsAsync("outbox", "pause", "--timers");

        await ImportAsync(cluster, [ticker]);

        Assert.Contains("were put back, wait until 'actorphysics outbox resume --timers'", await cluster.SucceedsAsync("outbox"));
        await cluster.SucceedsAsync("outbox", "resume", "--timers");
        await cluster.SucceedsAsync("outbox", "pause", "--timers");
        Assert.DoesNotContain("were put back", await cluster.SucceedsAsync("outbox"));
    }

    [Fact]
    public async Task An_import_that_needs_no_pause_makes_none_and_warns_of_repeats()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        (string ticker, string worker) = await BackUpAndWorkAsync(cluster);

        Assert.Empty((await ImportAsync(cluster, [Idler, Idler.Replace("idler", "other", StringComparison.Ordinal)])).Errors);
        CliResult[] repeating =
        [
            await ImportAsync(cluster, [ticker, worker], "--dry-run"),
            await ImportAsync(cluster, [ticker, worker], "--keep-timers-running"),
        ];

        Assert.All(repeating, import => Assert.DoesNotContain(Pauses, import.Errors));
        Assert.All(repeating, import => Assert.Contains("import all of them as one file", import.Errors));
        Assert.DoesNotContain(Pauses, (await ImportAsync(cluster, [ticker])).Errors);
    }

    [Fact]
    public async Task The_wait_for_earlier_messages_goes_by_the_clocks_of_the_shards()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone, _charges);
        await cluster.EntitiesOf(1).Get("clerk", "ticker").AskAsync(new Employ());
        await cluster.SucceedsAsync("entities", "pause", "clerk", "ticker");
        await cluster.EntitiesOf(1).Get("clerk", "ticker").AskAsync(new Tick());
        var options = new ClientOptions { Nodes = [cluster.AddressOf(1)], RequestTimeout = CommandLine.Patience, Clock = new ClockBehind() };
        await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(options);
        var shards = new ShardPauses(new EntityCaller(client));

        Assert.False(await shards.TryAwaitMessagesAsync(CancellationToken.None));

        await cluster.SucceedsAsync("entities", "resume", "clerk", "ticker");
        await HostCluster.UntilAsync(() => shards.TryAwaitMessagesAsync(CancellationToken.None));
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

    /// <summary>Returns once the pause has begun. The import then waits for further lines.</summary>
    private static async Task<Process> BeginImportAsync(HostCluster cluster, string line)
    {
        Process import = CommandLine.Start("entities", "import", "-", "--force", "--timeout", "60", "--nodes", $"{cluster.AddressOf(1)}");
        await import.StandardInput.WriteLineAsync($"{line}\n{Idler}");
        await import.StandardInput.FlushAsync();
        Assert.Contains(Pauses, await import.StandardError.ReadLineAsync().WaitAsync(CommandLine.Patience));
        await HostCluster.UntilAsync(async () => (await cluster.SucceedsAsync("outbox")).Contains("were put back, wait until it ends"));
        return import;
    }

    private static async Task EndAsync(Process import, int exitCode = 0)
    {
        import.StandardInput.Close();
        await import.WaitForExitAsync().WaitAsync(CommandLine.Patience);
        Assert.Equal(exitCode, import.ExitCode);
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

    private sealed class ClockBehind : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() - TimeSpan.FromHours(1);
    }
}
