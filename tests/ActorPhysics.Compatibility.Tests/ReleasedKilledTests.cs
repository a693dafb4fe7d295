using System.IO.Compression;
using System.Text.Json;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Killed;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Compatibility.Tests.Work;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Outbox;

namespace ActorPhysics.Compatibility.Tests;

/// <summary>Goes on from the nodes that the releases since 0.6.0 have left when they were killed.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class ReleasedKilledTests : IDisposable
{
    private static readonly string[] Instalments = ["instalment-1", "instalment-2", "instalment-3"];

    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-released-").FullName;
    private readonly Provider _provider = new();
    private Dictionary<string, string> _firstKeys = [];

    public static IEnumerable<object[]> Template => Release.Since("0.6.0", [WorkNode.Template]);

    public static IEnumerable<object[]> BothHosts => Release.Since("0.6.0", WorkContents.Hosts);

    [Theory]
    [MemberData(nameof(Template))]
    public async Task Children_and_long_calls_go_on_from_their_checkpoints(string version, string host)
    {
        await using WorkNode node = await OpenAsync(version, host, KilledSet.Calls);
        EntityClient entities = node.Entities;

        await EntityContents.UntilAsync(async () => (await entities.States<FilmState>().GetAsync("epic"))!.HasEnded);
        await EntityContents.UntilAsync(
            async () => (await entities.States<PreviewState>().GetAsync("trailer"))!.HasEnded);

        Assert.Equal(
            ["writer: quick-1 #1", Resumed("slow-2"), "writer: quick-3 #1", Resumed("slow-4"), "reader: quick-5 #1"],
            (await entities.States<FilmState>().GetAsync("epic"))!.Results);
        Assert.Equal(
            ["writer: quick-6 #1", Resumed("slow-7"), Resumed("slow-8"), "reader: quick-9 #1"],
            (await entities.States<PreviewState>().GetAsync("trailer"))!.Results);
        Assert.Equal(Resumed("later"), await Studio.ResultOfAsync(entities, "later"));
        Assert.Equal("in doubt", await Studio.ResultOfAsync(entities, "slow-once"));
        Assert.Equal(Resumed("slow-limited"), await Studio.ResultOfAsync(entities, "slow-limited"));
        Assert.Equal("reader: quick-waiting #1", await Studio.ResultOfAsync(entities, "quick-waiting"));

        string[] repeated = ["later", "slow-2", "slow-4", "slow-7", "slow-8", "slow-limited"];
        string[] begun = ["quick-5", "quick-9", "quick-waiting"];
        Assert.Equal(
            repeated.Concat(begun).Order(StringComparer.Ordinal), _provider.Attempts.Order(StringComparer.Ordinal));
        Assert.All(repeated, name => Assert.Equal(_firstKeys[name], _provider.Keys[name]));
        Assert.Empty(await KilledSet.DeadLettersAsync(node));

        static string Resumed(string name) => $"reader: {name} #2 from {name}";
    }

    [Theory]
    [MemberData(nameof(Template))]
    public async Task A_put_back_in_the_tail_of_the_log_is_replayed_and_its_calls_stay_held(string version, string host)
    {
        await using WorkNode node = await OpenAsync(version, host, KilledSet.PutBack);

        await FinishBankAsync(node, quickFee: "writer: quick-fee");
    }

    [Theory]
    [MemberData(nameof(Template))]
    public async Task The_calls_that_a_restore_has_held_stay_held(string version, string host)
    {
        await using WorkNode node = await OpenAsync(version, host, KilledSet.Restored);

        await FinishBankAsync(node, quickFee: "writer: quick-fee");
    }

    [Theory]
    [MemberData(nameof(Template))]
    public async Task A_killed_import_keeps_the_timers_paused_until_a_new_export_is_put_back(
        string version, string host)
    {
        await using WorkNode node = await OpenAsync(version, host, KilledSet.Import);
        Assert.Equal("anna 100, bert 1115, carl 100, dora 120", await Bank.BalancesAsync(node.Entities));
        QueueStatus[] timers =
            [.. (await OutboxesAsync(node)).SelectMany(page => page.Queues).Where(queue => queue.Name == "$timers")];
        Assert.NotEmpty(timers);
        Assert.All(timers, queue => Assert.True(queue.IsPaused));

        var tool = new CommandLine(Path.Combine(AppContext.BaseDirectory, "actorphysics.dll"));
        string export = Path.Combine(_folder, KilledSet.ExportFile);
        string[] cluster = ["--nodes", node.ClientAddress, "--timeout", "2m"];
        Exception refusal =
            await Record.ExceptionAsync(() => tool.RunAsync(["entities", "import", export, "--force", .. cluster]));
        Assert.Contains("actorphysics entities export TYPE --backup", refusal.Message, StringComparison.Ordinal);

        string time = JsonElement.Parse(File.ReadLines(export).First()).GetProperty("asOf").GetString()!;
        string again = Path.Combine(_folder, "again.jsonl");
        foreach (string type in Bank.Types)
        {
            string[] source = ["--backup", TemplateService.ArchiveIn(_folder), "--at", time];
            await File.AppendAllTextAsync(again, await tool.RunAsync(["entities", "export", type, .. source]));
        }

        // That release has not noted when an entity began, so --delete-newer takes only those that are deleted.
        foreach (string line in (await tool.RunAsync(["entities", "list", "payslip", "--json", .. cluster])).Trim()
            .Split('\n'))
        {
            string id = JsonElement.Parse(line).GetProperty("id").GetString()!;
            await tool.RunAsync(["entities", "delete", "payslip", id, "--force", .. cluster]);
        }

        await tool.RunAsync(["entities", "import", again, "--force", "--delete-newer", "payslip", .. cluster]);
        await tool.RunAsync(["outbox", "resume", "--timers", .. cluster]);
        await EntityContents.UntilAsync(async () => await Bank.BalancesAsync(node.Entities) == Bank.FinalBalances);
        Assert.Empty(_provider.Attempts.Intersect(["quick-fee", .. Instalments], StringComparer.Ordinal));
        await tool.RunAsync(["waiting", "release", "--all", .. cluster]);

        await Bank.WaitForTimersAsync(node.Entities);
        await CheckBankAsync(node, quickFee: "reader: quick-fee");
        Assert.Equal(_firstKeys["quick-fee"], _provider.Keys["quick-fee"]);
    }

    [Theory]
    [MemberData(nameof(BothHosts))]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task A_put_back_in_an_archive_is_restored_and_its_calls_stay_held(string version, string host)
    {
        await ExtractAsync(version, host, KilledSet.PutBack);
        string restored = Path.Combine(_folder, "restored");
        await using WorkNode node =
            KilledSet.NodeIn(host, restored, _provider, (TemplateService.ArchiveIn(_folder), "latest"));

        await node.StartAsync($"archive.address = {Quoted.Hocon(TemplateService.ArchiveIn(restored))}");
        await RestoredCalls.ReleaseAsync(node.Client);

        await FinishBankAsync(node, quickFee: "writer: quick-fee");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static async Task<OutboxPage[]> OutboxesAsync(WorkNode node) =>
        [.. (await OutboxClient.ReadAllAsync(node.Client)).Values];

    /// <param name="quickFee">Says who has answered the repeat of that call.</param>
    private async Task FinishBankAsync(WorkNode node, string quickFee)
    {
        EntityClient entities = node.Entities;
        await Bank.WaitForTimersAsync(entities);
        await EntityContents.UntilAsync(async () => (await Bank.WalletAsync(entities, "carl")).Fees.Count > 0);
        Assert.Contains((await new RewindClient(node.Client).ReadAsync()).Calls, call => call.Item.HasLetter);
        Assert.Empty(_provider.Attempts.Intersect(Instalments, StringComparer.Ordinal));

        // That release holds each of the next periods anew.
        await EntityContents.UntilAsync(async () =>
        {
            await new RewindClient(node.Client).ReleaseAllAsync();
            return (await Bank.SubscriptionAsync(entities)).Paid.Count >= Subscription.Instalments;
        });
        await CheckBankAsync(node, quickFee);
    }

    private async Task CheckBankAsync(WorkNode node, string quickFee)
    {
        EntityClient entities = node.Entities;
        await EntityContents.UntilAsync(
            async () => (await Bank.SubscriptionAsync(entities)).Paid.Count >= Subscription.Instalments);

        // A timer that goes on here gets a record of the periods that it has missed since the data was written.
        await EntityContents.UntilAsync(async () => (await OutboxesAsync(node)).SelectMany(page => page.Queues)
            .All(queue => queue.Name == "$periods" || queue.Pending + queue.Dead == 0));
        Assert.Equal(Bank.FinalBalances, await Bank.BalancesAsync(entities));
        Assert.Equal([quickFee], (await Bank.WalletAsync(entities, "anna")).Fees);
        Assert.Equal(["reader: slow-fee"], (await Bank.WalletAsync(entities, "carl")).Fees);
        Assert.Equal(["anna", "bert"], (await Bank.PayrollAsync(entities)).Paid);
        Assert.Equal(Instalments.Select(name => $"reader: {name}"), (await Bank.SubscriptionAsync(entities)).Paid);
        Assert.Equal(Instalments, _provider.Attempts.Where(Instalments.Contains));
        Assert.Equal(_firstKeys["slow-fee"], _provider.Keys["slow-fee"]);
        Assert.Equal(_firstKeys["instalment-1"], _provider.Keys["instalment-1"]);
    }

    private async Task<WorkNode> OpenAsync(string version, string host, string scene)
    {
        await ExtractAsync(version, host, scene);
        WorkNode node = KilledSet.NodeIn(host, _folder, _provider);

        // A restore gives its cluster a new id.
        using IArchiveStore archive = ArchiveStores.Open(TemplateService.ArchiveIn(_folder));
        string cluster =
            new ArchiveReader(new ArchiveObjects(archive, CancellationToken.None)).Find(time: null).Manifest.Cluster;
        await node.StartAsync($"cluster.id = {cluster}");
        return node;
    }

    private async Task ExtractAsync(string version, string host, string scene)
    {
        await ZipFile.ExtractToDirectoryAsync(Release.PathOf(version, $"{KilledSet.NameOf(host, scene)}.zip"), _folder);
        string keys = await File.ReadAllTextAsync(Path.Combine(_folder, KilledSet.KeysFile));
        _firstKeys = JsonSerializer.Deserialize<Dictionary<string, string>>(keys)!;
    }
}

/// <summary>The gate opens the data sets of the template's host. Here are those of the standalone host.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class ReleasedKilledStandaloneTests : IDisposable
{
    private readonly ReleasedKilledTests _tests = new();

    public static IEnumerable<object[]> DataSets => Release.Since("0.6.0", [WorkNode.Standalone]);

    [Theory]
    [MemberData(nameof(DataSets))]
    public Task Children_and_long_calls_go_on_from_their_checkpoints(string version, string host) =>
        _tests.Children_and_long_calls_go_on_from_their_checkpoints(version, host);

    [Theory]
    [MemberData(nameof(DataSets))]
    public Task A_put_back_in_the_tail_of_the_log_is_replayed_and_its_calls_stay_held(string version, string host) =>
        _tests.A_put_back_in_the_tail_of_the_log_is_replayed_and_its_calls_stay_held(version, host);

    [Theory]
    [MemberData(nameof(DataSets))]
    public Task The_calls_that_a_restore_has_held_stay_held(string version, string host) =>
        _tests.The_calls_that_a_restore_has_held_stay_held(version, host);

    [Theory]
    [MemberData(nameof(DataSets))]
    public Task A_killed_import_keeps_the_timers_paused_until_a_new_export_is_put_back(string version, string host) =>
        _tests.A_killed_import_keeps_the_timers_paused_until_a_new_export_is_put_back(version, host);

    public void Dispose() => _tests.Dispose();
}
