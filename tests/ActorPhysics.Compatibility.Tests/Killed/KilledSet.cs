using System.Diagnostics;
using System.Text.Json;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Outbox;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Compatibility.Tests.Features;
using ActorPhysics.Compatibility.Tests.Service;
using ActorPhysics.Compatibility.Tests.Work;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Testing;

namespace ActorPhysics.Compatibility.Tests.Killed;

/// <summary>
/// Writes the data sets of nodes that were killed. An orderly stop would end their calls and cut their logs.
/// </summary>
internal sealed class KilledSet(string host, string folder, CommandLine tool)
{
    public const string Calls = "calls";
    public const string PutBack = "put-back";
    public const string Import = "import";
    public const string Restored = "restored";

    /// <summary>Holds <see cref="Provider.Keys"/>. It is written last.</summary>
    public const string KeysFile = "call-keys.json";

    /// <summary>Holds the bank's entities as they were before their timers fired.</summary>
    public const string ExportFile = "export.jsonl";

    private const string EarlySnapshots = "snapshots.every-entries = 10";

    // The time in which the archive must get a point before the bank's timers fire.
    private static readonly TimeSpan TimerDelay = TimeSpan.FromSeconds(30);

    private readonly Provider _provider = new();

    public static IReadOnlyList<string> Scenes { get; } = [Calls, PutBack, Import, Restored];

    public static string NameOf(string host, string scene) => $"{host}-{scene}";

    public static WorkNode NodeIn(
        string host, string folder, Provider provider, (string Archive, string Time)? restore = null) =>
        new(host, folder, machines =>
        {
            Studio.Register(machines);
            Bank.Register(machines);
        })
        {
            AddEffects = provider.AddTo,
            Restore = restore,
        };

    public static async Task<DeadEffect[]> DeadLettersAsync(WorkNode node) =>
        [.. (await OutboxClient.ReadAllAsync(node.Client)).Values.SelectMany(page => page.Dead)];

    public static async Task WriteAndDieAsync(string host, string scene, string folder, CommandLine tool)
    {
        Office.IsClosed = true;
        var set = new KilledSet(host, folder, tool);
        WorkNode node = await (scene switch
        {
            Calls => set.BeginCallsAsync(),
            PutBack => set.PutBackAsync(),
            Import => set.KillImportAsync(),
            _ => set.RestoreAsync(),
        });
        await WaitForArchiveAsync(node, folder);
        await File.WriteAllTextAsync(Path.Combine(folder, KeysFile), JsonSerializer.Serialize(set._provider.Keys));
        Process.GetCurrentProcess().Kill();
    }

    private static Task WaitForArchiveAsync(WorkNode node, string folder) =>
        TemplateService.WaitForArchiveAsync(
            folder, () => node.Entities.Get<Wallet>("traveller").AskAsync(new Deposit(1)));

    private static async Task WaitForRepeatAsync(WorkNode node)
    {
        await Bank.WaitForTimersAsync(node.Entities);
        await EntityContents.UntilAsync(async () =>
            (await DeadLettersAsync(node)).Any(letter => letter.Reason.Contains("Held:", StringComparison.Ordinal)));
    }

    private static async Task SplitAsync(WorkNode node)
    {
        int shards = (await node.DescribeAsync()).Map.Shards.Length;
        await new ControlClient(node.Client).SplitIntoAsync(
            WorkNode.Space, 2 * shards, timeout: FeatureCluster.Timeout);
    }

    /// <summary>The archive gets its only base before any work, so a replay of it applies every command.</summary>
    private async Task<WorkNode> StartAsync(
        string data, string setting = "", (string Archive, string Time)? restore = null)
    {
        WorkNode node = NodeIn(host, data, _provider, restore);
        await node.StartAsync(
            $"archive {{ address = {Quoted.Hocon(TemplateService.ArchiveIn(data))}, interval = 1 s }}", setting);
        await WaitForArchiveAsync(node, data);
        return node;
    }

    private async Task<WorkNode> BeginCallsAsync()
    {
        WorkNode node = await StartAsync(folder, EarlySnapshots);
        await Studio.BeginAsync(node.Entities, _provider);
        await SplitAsync(node);
        return node;
    }

    private async Task<WorkNode> PutBackAsync()
    {
        WorkNode node = await StartAsync(folder);
        string export = await ExportAsync(await RunBankAsync(node, folder));
        await tool.RunAsync("entities", "import", export, "--force", "--nodes", node.ClientAddress, "--timeout", "2m");
        await WaitForRepeatAsync(node);
        await SplitAsync(node);
        return node;
    }

    private async Task<WorkNode> KillImportAsync()
    {
        WorkNode node = await StartAsync(folder, EarlySnapshots);
        string[] lines = await File.ReadAllLinesAsync(await ExportAsync(await RunBankAsync(node, folder)));
        using Process import =
            tool.Start("entities", "import", "-", "--force", "--nodes", node.ClientAddress, "--timeout", "2m");
        foreach (string line in lines.Where(
            line => JsonElement.Parse(line).GetProperty("id").GetString() is "anna" or "carl"))
        {
            await import.StandardInput.WriteLineAsync(line);
        }

        await EntityContents.UntilAsync(
            async () => await Bank.BalancesAsync(node.Entities) == "anna 100, bert 1115, carl 100, dora 120");
        import.Kill();
        return node;
    }

    private async Task<WorkNode> RestoreAsync()
    {
        string former = Path.Combine(folder, "former");
        string time;
        await using (WorkNode lost = await StartAsync(former))
        {
            time = await RunBankAsync(lost, former);
        }

        WorkNode node = await StartAsync(folder, restore: (TemplateService.ArchiveIn(former), time));
        await WaitForRepeatAsync(node);
        Directory.Delete(former, recursive: true);
        return node;
    }

    /// <summary>Lets the bank's timers fire, and then damages a wallet.</summary>
    /// <returns>A time at which none had fired.</returns>
    private async Task<string> RunBankAsync(WorkNode node, string data)
    {
        DateTimeOffset firstFiring = DateTimeOffset.UtcNow + TimerDelay;
        await Bank.PlanAsync(node.Entities, TimerDelay);
        await WaitForArchiveAsync(node, data);
        DateTimeOffset before = DateTimeOffset.UtcNow;
        if (before >= firstFiring)
        {
            throw new TimeoutException("The timers have fired before the archive had them.");
        }

        await Bank.WaitForTimersAsync(node.Entities);
        await EntityContents.UntilAsync(
            async () => (await Bank.SubscriptionAsync(node.Entities)).Paid.Count == Subscription.Instalments);
        await EntityContents.UntilAsync(() => Task.FromResult(_provider.Keys.ContainsKey("slow-fee")));
        await node.Entities.Get<Wallet>("bert").AskAsync(new Deposit(1000));
        await WaitForArchiveAsync(node, data);
        return $"{before:O}";
    }

    private async Task<string> ExportAsync(string time)
    {
        string file = Path.Combine(folder, ExportFile);
        foreach (string type in Bank.Types)
        {
            string lines = await tool.RunAsync(
                "entities", "export", type, "--backup", TemplateService.ArchiveIn(folder), "--at", time);
            await File.AppendAllTextAsync(file, lines);
        }

        return file;
    }
}
