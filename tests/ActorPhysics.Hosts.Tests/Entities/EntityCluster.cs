using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Hosts.Tests.Entities;

/// <summary>Clusters with <see cref="Wallet"/> and the services that it calls.</summary>
internal static class EntityCluster
{
    internal static HostCluster New(Host host, Action<int, StateMachineRegistry>? register = null, int nodes = 3) =>
        new(host, nodes, "effects { max-attempts = 3, min-backoff = 10 ms, timeout = 5 m }")
        {
            Machines = register ?? ((_, machines) => machines.AddEntity<Wallet>("wallet")),
            Effects = (_, effects) => effects.Add("garbled", (_, _) => Task.FromResult(DeliveryResult.Delivered with { Answer = "OK"u8.ToArray() })).AddService<Charge, Receipt>("card", (charge, _, _) => charge.Card switch
            {
                "stolen" => throw new RefusedException("declined"),
                "silent" => throw new IOException("no route"),
                _ => Task.FromResult(new Receipt("ok")),
            }),
        };

    /// <summary>Stands for the client of a node with another build, whose transactions run its own handlers.</summary>
    internal static EntityClient OfOtherBuild(
        ActorPhysicsClient connection, Action<StateMachineRegistry> register, IServiceProvider? services = null) =>
        new(connection, EntityTypes.RegisteredBy(register), services, hasNodeCode: true);

    /// <summary>Follows an entity until its state is as wanted.</summary>
    internal static async Task<WalletState?> UntilAsync(EntityClient entities, string id, Func<WalletState?, bool> isWanted)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        return (await entities.States<WalletState>().WatchAsync(id, cancellation: deadline.Token).FirstAsync(change => isWanted(change.State), deadline.Token)).State;
    }

    internal static async Task<string> FailsAsync(EntityFailure expected, Func<Task> call)
    {
        EntityException failure = await Assert.ThrowsAsync<EntityException>(call);
        Assert.True(expected == failure.Failure, $"{failure.Failure}: {failure.Message}");
        return failure.Message;
    }
}
