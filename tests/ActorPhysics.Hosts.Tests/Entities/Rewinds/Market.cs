using System.Text.Json.Nodes;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>
/// One test's purses in a cluster, and the commands of their operator. The test's ids have a prefix, which the
/// methods here add to the names that they get.
/// </summary>
internal sealed class Market(HostCluster cluster, Bank bank, string prefix)
{
    public HostCluster Cluster => cluster;

    public Bank Bank => bank;

    public EntityClient Entities => cluster.EntitiesOf(1);

    public static string IdBeside(string id, string name) => $"{id.Split('-')[0]}-{name}";

    public static void Register(StateMachineRegistry machines) =>
        machines.AddEntity<Purse>("purse").AddEntity<Sale>("sale").AddEntity<Payout>("payout");

    public string IdOf(string name) => IdBeside(prefix, name);

    public string KeyOf(string name) => $"purse/{IdOf(name)}";

    public async Task AskAsync(string name, params object[] requests)
    {
        foreach (object request in requests)
        {
            await Entities.Get("purse", IdOf(name)).AskAsync(request);
        }
    }

    /// <summary>Puts 100 cents into a purse for each letter.</summary>
    public Task FillAsync(string names) => Task.WhenAll(names.Select(name => AskAsync($"{name}", new Deposit(100))));

    public Task<PurseState?> ReadAsync(string name) => Entities.States<PurseState>().GetAsync(IdOf(name));

    /// <summary>The cents of a purse for each letter, with a dash for one that does not exist.</summary>
    public async Task<string> CentsAsync(string names) =>
        string.Join(' ', (await Task.WhenAll(names.Select(name => ReadAsync($"{name}")))).Select(TextOf));

    public Task<PurseState> UntilAsync(string name, Func<PurseState, bool> isWanted) =>
        Entities.States<PurseState>().WaitUntilAsync(IdOf(name), isWanted).WaitAsync(Eventually.Patience);

    public Task OpenSaleAsync(SaleKind kind) => Entities.Get<Sale>(IdOf("sale")).AskAsync(new Open(kind));

    public Task<SaleState> UntilSoldAsync() =>
        Entities.States<SaleState>().WaitForEndAsync(IdOf("sale")).WaitAsync(Eventually.Patience);

    public string[] OrdersOf(string name) => bank.OrdersOf(IdOf(name));

    public string[] KeysOf(string name, string order) => bank.KeysOf(IdOf(name), order);

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public Task<string> RunAsync(params string[] command) => cluster.SucceedsAsync(command);

    /// <summary>Until the next backup, no timer fires and no call goes out.</summary>
    public Task PauseAsync() => RunAsync("outbox", "pause", "--all");

    public async Task<string> OnlyBackUpAsync()
    {
        string backup = NewPath();
        await RunAsync("backup", backup);
        return backup;
    }

    /// <summary>Takes a backup, and then lets all work come to its end.</summary>
    /// <param name="paused">The purses that 'entities pause' has stopped.</param>
    public async Task<string> BackUpAsync(params string[] paused)
    {
        string backup = await OnlyBackUpAsync();
        await RunAsync("outbox", "resume", "--all");
        await Task.WhenAll(paused.Select(name => RunAsync("entities", "resume", "purse", IdOf(name))));
        await UntilPendingAsync(0);
        return backup;
    }

    /// <param name="names">One letter for each purse.</param>
    public async Task<JsonObject[]> ExportAsync(string backup, string names)
    {
        JsonObject[] all = await ExportTypeAsync(backup, "purse");
        return [.. names.Select(name => all.Single(line => $"{line["id"]}" == IdOf($"{name}")))];
    }

    public async Task<JsonObject[]> ExportTypeAsync(string backup, string type) =>
        LinesOf(await RunAsync("entities", "export", type, "--prefix", IdOf(""), "--backup", backup));

    public async Task<string> WriteAsync(IEnumerable<object> lines)
    {
        string file = NewPath();
        await File.WriteAllLinesAsync(file, lines.Select(line => (line as JsonNode)?.ToJsonString() ?? $"{line}"));
        return file;
    }

    public async Task<CliResult> ImportAsync(IEnumerable<JsonObject> lines, params string[] options) =>
        await cluster.RunAsync(["entities", "import", await WriteAsync(lines), .. options]);

    public async Task<string> PutBackAsync(IEnumerable<JsonObject> lines, params string[] options) =>
        await RunAsync(["entities", "import", await WriteAsync(lines), "--force", .. options]);

    public async Task<string> PutBackAsync(string backup, string names, params string[] options) =>
        await PutBackAsync(await ExportAsync(backup, names), options);

    public async Task<JsonObject[]> ListAsync(params string[] filters) =>
        LinesOf(await RunAsync(["waiting", "--json", .. filters]));

    /// <summary>Waits until nothing is pending but so many items that wait for a release, and returns those.</summary>
    public async Task<JsonObject[]> UntilWaitingAsync(int count)
    {
        JsonObject[] waiting = [];
        await Eventually.HoldsAsync(
            async () => (waiting = await ListAsync()).Length == count,
            () => $"{waiting.Length} wait: {string.Join('\n', waiting.Take(20).Select(each => each.ToJsonString()))}");
        await UntilPendingAsync(count);
        return waiting;
    }

    /// <summary>The shards answer one by one, so work may pass between them unseen. A second look finds it.</summary>
    public Task UntilPendingAsync(int count)
    {
        JsonNode? outbox = null;
        return Eventually.HoldsAsync(async () => await HasAsync() && await HasAsync(), () => $"{outbox?["queues"]}");

        async Task<bool> HasAsync() =>
            (long)(outbox = JsonNode.Parse(await RunAsync("outbox", "--json")))!["pending"]! == count;
    }

    /// <summary>Releases all, and waits for the work that follows.</summary>
    public async Task ReleaseAsync()
    {
        await RunAsync("waiting", "release", "--all");
        await UntilPendingAsync(0);
    }

    public async Task<string[]> ReadDeadLettersAsync() =>
    [
        .. JsonNode.Parse(await RunAsync("outbox", "--dead", "--json"))!["effects"]!.AsArray()
            .Select(letter => $"{letter!["reason"]}"),
    ];

    public Task UntilHealthAsync(string verdict, string notice = "")
    {
        string health = "";
        return Eventually.HoldsAsync(IsSoAsync, () => health);

        async Task<bool> IsSoAsync() => (health = (await cluster.RunAsync("health")).Output).Split('\n')[0] == verdict
            && health.Contains(notice, StringComparison.Ordinal);
    }

    public string NewPath() => Path.Combine(cluster.Folder, $"{Guid.NewGuid():N}");

    private static JsonObject[] LinesOf(string output) => Array.ConvertAll(
        output.Split('\n', StringSplitOptions.RemoveEmptyEntries), line => JsonNode.Parse(line)!.AsObject());

    private static string TextOf(PurseState? purse) => purse is null ? "-" : $"{purse.Cents}";
}
