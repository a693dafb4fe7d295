namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>
/// One node of each host for the tests of put-backs. A release and a pause concern the whole cluster, so those tests
/// run one at a time.
/// </summary>
public sealed class Markets : IAsyncLifetime
{
    private const string Settings = """
        group-defaults.members = [1]
        config.auto-split = off
        effects { min-backoff = 10 ms, max-backoff = 500 ms }
        """;

    private readonly Dictionary<Host, HostCluster> _started = [];
    private readonly Bank _bank = new();
    private int _tests;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_started.Values.Select(cluster => cluster.DisposeAsync().AsTask()));
        _bank.Dispose();
    }

    /// <param name="overrides">HOCON from the root.</param>
    internal static async Task<HostCluster> StartAsync(
        Host host, Bank bank, string overrides = "", TimeProvider? clock = null)
    {
        HostCluster cluster = null!;
        cluster = new HostCluster(host, nodes: 1, Settings)
        {
            Machines = (_, machines) => Market.Register(machines.Add("press", () => new Press())),
            Effects = (_, effects) => bank.Serve(effects, () => cluster.EntitiesOf(1)),
            Overrides = _ => overrides,
            Clocks = _ => clock ?? TimeProvider.System,
        };
        await cluster.StartAsync();
        await cluster.UntilEntitiesAreCurrentAsync();
        return cluster;
    }

    /// <summary>Clears what an earlier test has left, and returns a market with new ids.</summary>
    internal async Task<Market> OpenAsync(Host host = Host.Standalone)
    {
        HostCluster cluster = _started.GetValueOrDefault(host) ?? (_started[host] = await StartApartAsync(host));
        var market = new Market(cluster, _bank, $"t{++_tests}");
        await market.RunAsync("outbox", "resume", "--all");
        await market.ReleaseAsync();
        await market.RunAsync("outbox", "drop", "--all");
        return market;
    }

    private Task<HostCluster> StartApartAsync(Host host)
    {
        // The cluster does not belong to the test that happens to need it first.
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(() => StartAsync(host, _bank));
        }
    }
}

[CollectionDefinition(nameof(Markets))]
public sealed class MarketCollection : ICollectionFixture<Markets>;
