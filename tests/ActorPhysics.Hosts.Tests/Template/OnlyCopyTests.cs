using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Template;

/// <summary>
/// A bad year of the template's service, on real processes. Transfer number k moves a cent from the source to account k modulo 8, and is repeated
/// until it succeeds, so the number of transfers decides every balance.
/// </summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class OnlyCopyTests : IAsyncLifetime
{
    private const int Accounts = 8;
    private const int Funds = 1_000_000;
    private const int Savings = 500;

    private static readonly int[] All = [1, 2, 3];

    private readonly ConcurrentQueue<(DateTimeOffset Began, DateTimeOffset Ended)> _transfers = [];
    private readonly SemaphoreSlim _turn = new(1);

    private TemplateService Service { get; } = new();

    private string Archive => $"{Service.Folder}/archive";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Service.DisposeAsync();
        _turn.Dispose();
    }

    [UnixFact]
    public async Task Transfers_outlast_growth_a_lost_disk_a_faulty_build_and_the_loss_of_all_nodes()
    {
        string[] settings = ["--Physics:Founders", "1", "--Physics:Archive", Archive];

        // The manifests list three nodes, for which a first start would wait.
        Service.StartOnEmptyDisk(1, [.. settings, "--Physics:NeedsAllFounders", "false"]);
        await DepositAsync("source", Funds);
        await DepositAsync("saver-a", Savings);
        await DepositAsync("saver-b", Savings);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        Task load = TransferAsync(pace);

        Service.StartOnEmptyDisk(2, settings);
        Service.StartOnEmptyDisk(3, settings);
        await UntilSucceedsAsync("nodes", "can-stop", "n1");
        await AuditAsync();

        await Service.KillAsync(1);
        Service.StartOnEmptyDisk(1, settings);
        await AuditAsync();

        string beforeDamage = await UntilArchivedAsync();
        await DeployAsync(TemplateService.Compile("FaultyService", Spoil));
        await DepositAsync("saver-a", 1);
        await DepositAsync("saver-b", 1);
        Assert.Equal(1, await Service.BalanceAsync(1, "saver-a"));
        await DeployAsync(TemplateService.ProgramPath);
        await PutSaversBackAsync(beforeDamage);
        await AuditAsync();

        await UntilArchivedAsync();
        await Task.WhenAll(All.Select(node => Service.KillAsync(node).AsTask()));
        pace.Dispose();
        await load;

        DateTimeOffset point = TimeOf(await LatestPointAsync());
        string[] restore = ["--Physics:RestoreFrom", Archive, "--Physics:RestoreTo", "latest", "--Physics:Archive", $"{Archive}-2"];
        Array.ForEach(All, node => Service.StartOnEmptyDisk(node, restore));
        await UntilHealthyAsync();
        int kept = Funds - (int)await Service.BalanceAsync(1, "source");
        DateTimeOffset afterPoint = point.AddMilliseconds(1);
        Assert.InRange(kept, _transfers.Count(each => each.Ended < point), _transfers.Count(each => each.Began <= afterPoint));
        await AssertBalancesAsync(kept);
    }

    private static string Spoil(string source) => source.Replace(
        "new(State.Cents += deposit.Cents)",
        """new(State.Cents = deposit.Cents + (deposit.Account.StartsWith("saver") ? 0 : State.Cents))""",
        StringComparison.Ordinal);

    private static DateTimeOffset TimeOf(string text) => DateTimeOffset.Parse(text, CultureInfo.InvariantCulture);

    private async Task TransferAsync(PeriodicTimer pace)
    {
        for (bool isRunning = true; isRunning;)
        {
            await _turn.WaitAsync(CancellationToken.None);
            DateTimeOffset began = DateTimeOffset.UtcNow;
            var transfer = new { from = "source", to = $"{_transfers.Count % Accounts}", cents = 1 };
            bool isDone = false;
            for (int attempt = _transfers.Count; !isDone && (isRunning = await pace.WaitForNextTickAsync()); attempt++)
            {
                isDone = await Service.TryAsync(All[attempt % All.Length], "/transfers", transfer, $"transfer-{_transfers.Count}") is not null;
            }

            _transfers.Enqueue((began, isDone ? DateTimeOffset.UtcNow : DateTimeOffset.MaxValue));
            _turn.Release();
        }
    }

    private Task DepositAsync(string account, int cents) =>
        Service.UntilAsync(async () => await Service.TryAsync(1, "/deposits", new { account, cents }, $"{account}-{cents}") is not null);

    private async Task DeployAsync(string program)
    {
        foreach (int node in All)
        {
            await Service.DeployAsync(node, program);
            await UntilHealthyAsync();
        }
    }

    private async Task PutSaversBackAsync(string time)
    {
        string lines = $"{Service.Folder}/savers.jsonl";
        string exported = await UntilSucceedsAsync("entities", "export", "account", "--prefix", "saver-", "--backup", Archive, "--at", time);
        await File.WriteAllTextAsync(lines, exported);
        await UntilSucceedsAsync("entities", "import", lines, "--force", "--dry-run");
        Assert.Equal(1, await Service.BalanceAsync(1, "saver-b"));
        await UntilSucceedsAsync("entities", "import", lines, "--force");
        await UntilSucceedsAsync("waiting", "release", "--all");
    }

    private async Task AuditAsync()
    {
        await UntilHealthyAsync();
        int wanted = _transfers.Count + Accounts;
        await Service.UntilAsync(() => Task.FromResult(_transfers.Count >= wanted), () => "the transfers have stopped");
        await _turn.WaitAsync(CancellationToken.None);
        await AssertBalancesAsync(_transfers.Count);
        _turn.Release();
    }

    private async Task AssertBalancesAsync(int transfers)
    {
        Dictionary<string, long> expected =
            new(StringComparer.Ordinal) { ["source"] = Funds - transfers, ["saver-a"] = Savings, ["saver-b"] = Savings };
        for (int account = 0; account < Accounts; account++)
        {
            expected[$"{account}"] = (transfers + Accounts - 1 - account) / Accounts;
        }

        foreach ((string account, long cents) in expected)
        {
            Assert.Equal((account, cents), (account, await Service.BalanceAsync(2, account)));
        }
    }

    /// <returns>A restore point that has all writes before this call.</returns>
    private async Task<string> UntilArchivedAsync()
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        string latest = "";
        await Service.UntilAsync(async () => TimeOf(latest = await LatestPointAsync()) > now, () => $"the last restore point is of {latest}");
        return latest;
    }

    private async Task<string> LatestPointAsync() => (string)JsonNode.Parse(await UntilSucceedsAsync("archive", Archive, "--json"))!["latest"]!;

    private async Task UntilHealthyAsync()
    {
        foreach (int node in All)
        {
            await Service.UntilAsync(async () => await Service.TryAsync(node, "/readyz") is not null, () => $"node {node} is not ready");
        }

        await UntilSucceedsAsync("health", "--strict");
    }

    private async Task<string> UntilSucceedsAsync(params string[] command)
    {
        CliResult? result = null;
        await Service.UntilAsync(async () => (result = await Service.RunAsync(command)).ExitCode == 0, () => $"{result}");
        return result!.Output;
    }
}
