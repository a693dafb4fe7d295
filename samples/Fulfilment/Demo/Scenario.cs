using System.Diagnostics;
using ActorPhysics.Client;

namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>Orders arrive in four waves. A process is killed during each wave, and an audit follows the last.</summary>
internal sealed class Scenario(Plan plan, Deployment deployment, PaymentProvider provider, CancellationToken cancellation)
{
    private const int Waves = 4;

    private readonly Stopwatch _clock = Stopwatch.StartNew();

    /// <summary>Returns whether the audit has passed.</summary>
    public async Task<bool> RunAsync()
    {
        using var http = new RetryingClient(cancellation);
        var shops = new ShopClient(deployment.FrontEndUrl, http);
        var load = new Load(plan, shops, cancellation);
        Tell($"Starting three nodes, and a front end at {deployment.FrontEndUrl}.");
        deployment.Start();
        await load.OpenShopsAsync();
        Tell($"{Plan.Tenants.Length} shops are open. Their customers place {plan.Orders.Length} orders.");
        await using ActorPhysicsClient client = await deployment.ConnectAsync(cancellation);

        await RunWaveAsync(load, 0, "the front end", deployment.RestartFrontEnd);
        Task competing = load.CompeteForAddressesAsync();
        await UpgradeAsync(load, node: 1);
        await UpgradeAsync(load, node: 2);
        await UpgradeAsync(load, node: 3);
        await competing;
        Tell($"Erasing {plan.Erased.Name}, and auditing.");
        await load.EraseAsync();

        var checks = new Checklist(cancellation);
        await new OrderAudit(plan, EntityClient.Remote(client), shops, checks, cancellation).RunAsync(provider);
        await new CustomerAudit(plan, client, checks, cancellation).RunAsync(load.Winners);
        Tell(checks.HasPassed ? "The audit has passed." : "The audit has failed.");
        return checks.HasPassed;
    }

    private Task UpgradeAsync(Load load, int node) =>
        RunWaveAsync(load, wave: node, $"node {node}, which comes back as the second version", () => deployment.Upgrade(node));

    private async Task RunWaveAsync(Load load, int wave, string victim, Action kill)
    {
        PlannedOrder[] orders = plan.Orders[(plan.Orders.Length * wave / Waves)..(plan.Orders.Length * (wave + 1) / Waves)];
        int killAt = load.CheckedOut + (orders.Length / 3);
        Task ordering = load.OrderAsync(orders);
        while (load.CheckedOut < killAt && !ordering.IsCompleted)
        {
            await Task.Delay(10, cancellation);
        }

        Tell($"{load.CheckedOut} orders are checked out. Killing {victim}.");
        kill();
        await ordering;
    }

    private void Tell(string news) => Console.WriteLine($"{_clock.Elapsed.TotalSeconds,4:F0} s  {news}");
}
