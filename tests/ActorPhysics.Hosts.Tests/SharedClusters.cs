using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;

namespace ActorPhysics.Hosts.Tests;

/// <summary>
/// Three nodes of each host, for the tests that break nothing. Those run one at a time, and each has ids and spaces of its own. A class joins
/// with <c>[Collection(nameof(SharedClusters))]</c>.
/// </summary>
public sealed class SharedClusters : IAsyncLifetime
{
    private readonly Dictionary<Host, HostCluster> _started = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_started.Values.Select(cluster => cluster.DisposeAsync().AsTask()));

    internal async Task<HostCluster> OfAsync(Host host) => _started.GetValueOrDefault(host) ?? (_started[host] = await StartAsync(host));

    internal async Task<EntityClient> EntitiesAsync(Host host) => (await OfAsync(host)).EntitiesOf(1);

    private static Task<HostCluster> StartAsync(Host host)
    {
        // The cluster does not belong to the test that happens to need it first.
        using (ExecutionContext.SuppressFlow())
        {
            return Task.Run(EntityCluster.New(host, (_, machines) => Register(machines)).StartAsync);
        }
    }

    private static void Register(StateMachineRegistry machines)
    {
        machines.AddEntity<Wallet>("wallet");
        machines.AddEntity<CallCertificateTests.Website>("website");
    }
}

[CollectionDefinition(nameof(SharedClusters))]
public sealed class SharedClusterCollection : ICollectionFixture<SharedClusters>;
