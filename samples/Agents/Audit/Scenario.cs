using ActorPhysics.Client;
using ActorPhysics.Samples.Agents.Mock;

namespace ActorPhysics.Samples.Agents.Audit;

/// <summary>Disturbs a cluster while 24 calls run, and compares its chats with the provider's books.</summary>
internal sealed class Scenario(Cluster cluster, Shards shards, Books books, CancellationToken cancellation)
{
    private readonly Checklist _checks = new(cancellation);

    // A prompt is here once for each time that the provider may bill it.
    private readonly List<string> _expectedBill = [];

    public static async Task<bool> RunAsync(string folder)
    {
        using var ending = new CancellationTokenSource(TimeSpan.FromMinutes(20));
        await using MockProvider provider = await MockProvider.StartAsync();
        using var cluster = new Cluster(folder, provider, ending.Token);
        await Task.WhenAll(Cluster.Nodes.Select(cluster.StartAsync));
        var options = new ClientOptions
        {
            Nodes = [.. cluster.ClientAddresses.Select(NodeAddress.Parse)],
            ConnectTimeout = Wait.Patience,
            RequestTimeout = Wait.Patience,
        };
        await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(options, ending.Token);
        return await new Scenario(cluster, new Shards(client, ending.Token), provider.Books, ending.Token).RunTrialsAsync();
    }

    private async Task<bool> RunTrialsAsync()
    {
        await RunTrialAsync("leaders", _ => shards.MoveEveryLeaderAsync());
        await RunTrialAsync("split", _ => shards.SplitEveryShardAsync());
        await RunTrialAsync("restart", RestartEachNodeAsync);
        await RunTrialAsync("kill", KillBusiestNodeAsync);
        await CancelAsync();
        _checks.Compare(
            $"no tenant ever ran more than {Setup.CallsPerTenant} calls",
            [],
            books.Calls.Where(call => call.Concurrency > Setup.CallsPerTenant).Select(call => call.Script.Prompt));
        return _checks.HasPassed;
    }

    private async Task RunTrialAsync(string name, Func<Load, Task> disturb)
    {
        var load = new Load(name, cluster, books, cancellation);
        await load.ServeAnotherTenantAsync();
        await shards.SpreadLeadersAsync();
        await load.FillAsync();
        Console.WriteLine($"{name}: the nodes run {string.Join(" + ", Cluster.Nodes.Select(node => RunningOn(node).Length))} calls");

        await disturb(load);

        await load.ServeAnotherTenantAsync();
        Turn[] running = load.Running;
        _checks.Compare(
            $"the tokens of {running.Length} running calls can be read through another node",
            running.Select(turn => turn.Opening),
            await Task.WhenAll(running.Select(load.ReadTokensAsync)).WaitAsync(Wait.Patience, cancellation));
        await load.FinishAsync();
        _checks.Compare(
            "each chat has its whole reply once",
            load.Turns.Select(turn => $"{turn.Prompt} | {turn.Opening} That is all."),
            await Task.WhenAll(load.Turns.Select(load.ReadHistoryAsync)));
        CompareBill(load);
    }

    private async Task RestartEachNodeAsync(Load load)
    {
        foreach (int node in Cluster.Nodes)
        {
            // The node's calls are held until its shards have other leaders, which could repeat them.
            BilledCall[] calls = RunningOn(node);
            Task<int> stopped = cluster.StopAsync(node);
            await Wait.UntilAsync(async () => !(await shards.ReadLeadersAsync()).ContainsValue(node));
            await load.ServeAnotherTenantAsync();
            Array.ForEach(calls, call => call.Release());
            _checks.Compare($"node {node} stops with the exit code 0", [0], [await stopped]);
            _checks.Compare($"it has let its {calls.Length} calls end", calls.Select(_ => Outcome.Completed), calls.Select(call => call.Outcome));

            await cluster.StartAsync(node);
            await shards.SpreadLeadersAsync();
            await load.FillAsync();
        }
    }

    private async Task KillBusiestNodeAsync(Load load)
    {
        int node = Cluster.Nodes.MaxBy(node => RunningOn(node).Length);
        BilledCall[] lost = RunningOn(node);
        _expectedBill.AddRange(lost.Select(call => call.Script.Prompt));
        Console.WriteLine($"Node {node} is killed with {lost.Length} calls, and only those may be repeated.");
        cluster.Kill(node);
        await Wait.UntilAsync(() => RunningOn(node).Length == 0);
        await load.FillAsync();
        await cluster.StartAsync(node);
    }

    private async Task CancelAsync()
    {
        // No call waits, because the provider could see it begin before it notices that another's connection has closed.
        var load = new Load("cancel", cluster, books, cancellation);
        await load.FillAsync(waitingPerTenant: 0);
        Console.WriteLine("cancel: every leader moves, and then every chat is cancelled");
        await shards.MoveEveryLeaderAsync();
        await Task.WhenAll(load.Turns.Select(turn => cluster.SendAsync(HttpMethod.Post, $"{turn.Path}/cancel")));
        await _checks.CompareSoonAsync(
            $"{load.Turns.Count} cancellations reach the provider",
            load.Turns.Select(_ => Outcome.Disconnected),
            () => Task.FromResult(load.Turns.SelectMany(load.CallsOf).Select(call => call.Outcome)));
        await load.ServeAnotherTenantAsync();
        CompareBill(load);
    }

    /// <summary>Compares all trials so far, so that a late repeat is found too.</summary>
    private void CompareBill(Load load)
    {
        _expectedBill.AddRange(load.Turns.Select(turn => turn.Prompt));
        _checks.Compare(
            $"the provider bills {load.Turns.SelectMany(load.CallsOf).Count()} calls for {load.Turns.Count} chats",
            _expectedBill,
            books.Calls.Select(call => call.Script.Prompt));
    }

    private BilledCall[] RunningOn(int node) => [.. books.Running.Where(call => call.ApiKey == Cluster.NameOf(node))];
}
