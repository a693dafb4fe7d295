using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Template;

/// <summary>Follows the template's README on real processes.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class TemplateOperationTests : IAsyncLifetime
{
    private const int Accounts = 8;

    private static readonly int[] All = [1, 2, 3];

    private readonly int _prometheusPort = LoopbackPorts.Find(1)[0];
    private readonly long[] _acknowledged = new long[Accounts];

    private TemplateService Service { get; } = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Service.DisposeAsync().AsTask();

    [PrometheusFact]
    public async Task The_alert_rules_fire_past_their_thresholds_only()
    {
        string promtool = Path.Combine(Path.GetDirectoryName(PrometheusFactAttribute.Program)!, "promtool");
        CliResult result = await Cli.Tests.Cli.RunAsync(promtool, Cli.Tests.Cli.Patience, ["test", "rules", TemplateService.PathOf("alerts.test.yaml")]);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    [UnixFact]
    public async Task A_stop_during_the_start_is_orderly()
    {
        CliProcess node = Service.StartOnEmptyDisk(1, "--Logging:LogLevel:Default", "Information");
        await node.SaysAsync("Remoting started");

        Assert.True(await node.TerminateAsync() == 0, node.Text);
        Assert.DoesNotMatch("crit:|Unhandled|CLR termination hook", node.Text);
    }

    [UnixFact]
    public async Task A_bad_setting_ends_the_service_with_one_line()
    {
        (string Key, string Value, string Named)[] mistakes = [("NodeIt", "1", "NodeIt"), ("Loops", "-1", "node.loops")];
        foreach ((string key, string value, string named) in mistakes)
        {
            CliProcess node = Service.StartOnEmptyDisk(1, $"--Physics:{key}", value);

            Assert.True(await node.EndInputAsync() == 3, node.Text);
            Assert.Contains(named, Assert.Single(node.Text.Trim().Split('\n')), StringComparison.Ordinal);
            await Service.KillAsync(1);
        }
    }

    [UnixFact]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task The_survivor_of_a_lost_majority_stays_up_and_one_command_recovers_its_groups()
    {
        CliProcess survivor = All.Select(node => Service.StartOnEmptyDisk(node)).ToArray()[2];
        await UntilHealthyAsync(All);
        await Service.UntilAsync(async () => await Service.TryAsync(3, "/deposits", new { account = "kept", cents = 1 }) is not null);
        long balance = await Service.BalanceAsync(3, "kept");

        await Service.KillAsync(1);
        await Service.KillAsync(2);
        await survivor.SaysAsync("stays up");
        await SucceedsAsync("recover", "--all", "--accept-loss");

        Assert.Equal(balance, await Service.BalanceAsync(3, "kept"));
        Assert.InRange(Regex.Count(survivor.Text, "Tried to associate", RegexOptions.NonBacktracking), 2, 12);
        Service.StartOnEmptyDisk(1);
        await survivor.SaysAsync($"{Service.AddressOf(1, 4053)} is reachable again");
        Assert.Null(survivor.ExitCode);
    }

    [PrometheusFact]
    public async Task Writes_survive_a_lost_node_and_a_restore_and_the_alerts_follow()
    {
        (string backup, string restored) = ($"{Service.Folder}/night.backup", $"{Service.Folder}/restored");
        await using CliProcess prometheus = StartPrometheus();
        await prometheus.SaysAsync("ready to receive");
        Array.ForEach(All, node => Service.StartOnEmptyDisk(node));
        await UntilHealthyAsync(All);
        await UntilAlertsAreAsync("BackupOld");

        // The load goes to node 1, and ends with it.
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        Task load = DepositAsync(pace);
        long[] beforeBackup = await NextWritesAsync();
        await SucceedsAsync("backup", backup, "--timeout", "60");
        await UntilAlertsAreAsync();

        await Service.KillAsync(3);
        await NextWritesAsync();
        Service.StartOnEmptyDisk(3);
        await UntilHealthyAsync(All);
        await AssertKeptAsync(3, await NextWritesAsync());

        await Service.KillAsync(2);
        await UntilAlertsAreAsync("NodeDown");
        Assert.Contains("Node down", (await Service.RunAsync("diagnose", "--timeout", "60")).Output, StringComparison.Ordinal);
        Service.StartOnEmptyDisk(4, "--Physics:Nodes:3", Service.AddressOf(4, 4053));
        await UntilReadyAsync(4);
        await UntilSucceedsAsync("nodes", "remove", "n2");
        await UntilHealthyAsync([1, 3, 4]);
        Assert.DoesNotContain("n2", await UntilSucceedsAsync("nodes", "list"), StringComparison.Ordinal);
        await AssertKeptAsync(4, await NextWritesAsync());

        await Service.KillAsync(3);
        await Service.KillAsync(4);
        await UntilAlertsAreAsync("NoLeader", "NodeDown", "NodeNotReady");
        pace.Dispose();
        await Service.KillAsync(1);
        await load;

        await SucceedsAsync("restore", backup, "--with-erased", "--data", restored, "--hold");
        foreach (int node in All)
        {
            Assert.Equal(0, (await Cli.Tests.Cli.ShellAsync(Service.Folder, $"cp -R restored restored{node}")).ExitCode);
            Service.StartOnEmptyDisk(node, "--Physics:RestoreFrom", $"{restored}{node}");
        }

        await UntilHealthyAsync(All);
        await AssertKeptAsync(3, beforeBackup);
        Assert.Contains("It is held", await UntilSucceedsAsync("health", "--strict"), StringComparison.Ordinal);
        await UntilSucceedsAsync("outbox", "resume", "--all");
        await UntilSucceedsAsync("waiting", "release", "--all");
        await UntilAlertsAreAsync();
    }

    /// <summary>With the template's files. Alerts fire at once, and the thresholds allow for short-lived certificates and a small disk.</summary>
    private CliProcess StartPrometheus()
    {
        string rules = Regex.Replace(Service.Localize("alerts.yaml"), @"for: \w+|7 \* 86400|2\^30", found => found.Value[0] == 'f' ? "for: 0s" : "3600", RegexOptions.NonBacktracking);

        // A scrape times out after one interval, and the node then counts as down.
        string job = Service.Localize("prometheus.yaml").Replace("15s", "5s", StringComparison.Ordinal);
        File.WriteAllText($"{Service.Folder}/alerts.yaml", rules);
        File.WriteAllText($"{Service.Folder}/prometheus.yaml", $"global: {{ evaluation_interval: 1s }}\n{job}");
        return CliProcess.StartOther(
            PrometheusFactAttribute.Program!, $"--config.file={Service.Folder}/prometheus.yaml", $"--storage.tsdb.path={Service.Folder}/tsdb", $"--web.listen-address=127.0.0.1:{_prometheusPort}");
    }

    /// <summary>Ignores the alert of failed requests, which a killed node may or may not cause.</summary>
    private async Task UntilAlertsAreAsync(params string[] expected)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string answer = "";
        await Service.UntilAsync(
            async () => JsonNode.Parse(answer = await http.GetStringAsync($"http://127.0.0.1:{_prometheusPort}/api/v1/alerts"))!["data"]!["alerts"]!.AsArray()
                .Select(alert => (string)alert!["labels"]!["alertname"]!)
                .Where(name => name != "ActorPhysicsRequestsFail")
                .ToHashSet(StringComparer.Ordinal).SetEquals(expected.Select(name => $"ActorPhysics{name}")),
            () => $"expected [{string.Join(", ", expected)}]: {answer}");
    }

    private async Task UntilHealthyAsync(int[] nodes)
    {
        foreach (int node in nodes)
        {
            await UntilReadyAsync(node);
        }

        await UntilSucceedsAsync("health", "--strict");
    }

    private Task UntilReadyAsync(int node) => Service.UntilAsync(async () => await Service.TryAsync(node, "/readyz") is not null, () => $"node {node} is not ready");

    private async Task<string> UntilSucceedsAsync(params string[] command)
    {
        CliResult? result = null;
        await Service.UntilAsync(async () => (result = await Service.RunAsync([.. command, "--timeout", "60"])).ExitCode == 0, () => $"{result}");
        return result!.Output;
    }

    private async Task SucceedsAsync(params string[] command)
    {
        CliResult result = await Service.RunAsync(command);
        Assert.True(result.ExitCode == 0, $"{result}\n{Service.Logs}");
    }

    private async Task DepositAsync(PeriodicTimer pace)
    {
        for (int account = 0; await pace.WaitForNextTickAsync(); account = (account + 1) % Accounts)
        {
            if (await Service.TryAsync(1, "/deposits", new { account = $"{account}", cents = 1 }) is not null)
            {
                Interlocked.Increment(ref _acknowledged[account]);
            }
        }
    }

    /// <summary>Waits for one more deposit to each account, and returns how many are acknowledged.</summary>
    private async Task<long[]> NextWritesAsync()
    {
        long[] before = [.. _acknowledged];
        await Service.UntilAsync(() => Task.FromResult(Enumerable.Range(0, Accounts).All(account => _acknowledged[account] > before[account])));
        return [.. _acknowledged];
    }

    private async Task AssertKeptAsync(int node, long[] deposits)
    {
        for (int account = 0; account < Accounts; account++)
        {
            Assert.InRange(await Service.BalanceAsync(node, $"{account}"), deposits[account], long.MaxValue);
        }
    }
}
