using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Reads;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Entities.Server.Testing;

/// <summary>What the simulator and the test host need of the entities' inside.</summary>
[Experimental("APINTERNAL")]
public static class TestAccess
{
    public static EntityClient NewClient(ActorPhysicsClient connection, StateMachineRegistry machines, IServiceProvider? services, int abortsUntilHot)
    {
        var client = new EntityClient(connection, EntityTypes.Of(machines), services, hasNodeCode: true);
        client.Caller.Lane.HotKeys.AbortsUntilHot = abortsUntilHot;
        return client;
    }

    public static ActorPhysicsClient ConnectionOf(EntityClient client) => client.Caller.Client;

    /// <summary>Reports how each read ends that a node's own client tries on a follower. It does nothing before the node has a shard.</summary>
    public static void WatchLocalReads(EntityClient client, Action<string> observer) =>
        (client.Caller.Local as LocalReader)?.Runtime.Readers.Observer = observer;

    /// <summary>The size of the decoded states on the node of a client that makes local reads.</summary>
    public static long CachedBytesOf(EntityClient client) => ((LocalReader)client.Caller.Local!).Runtime.States.Bytes;

    /// <summary>Null for any other machine.</summary>
    public static StateStore? StoreOf(IReplicatedStateMachine? machine) => (machine as EntityMachine)?.Tables.Store;

    /// <summary>Null for a deliverer that takes all types.</summary>
    public static IEnumerable<Type>? RequestsOf(IEffectDeliverer? deliverer) => (deliverer as ServiceRoutes)?.Requests;

    /// <inheritdoc cref="Debugging.Extend"/>
    public static TimeSpan AllowBreakpoints(TimeSpan limit) => Debugging.Extend(limit);

    public static string? ObstacleToDisk(StateMachineDefinition machine) => machine.ObstacleToDisk() ?? NodeStore.Obstacle;
}
