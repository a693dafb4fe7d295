using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Entities.Runtime;

/// <summary>What the simulator and the test host need of the entities' inside.</summary>
internal static class TestAccess
{
    public static EntityClient NewClient(ActorPhysicsClient connection, StateMachineRegistry machines, IServiceProvider? services, int abortsUntilHot)
    {
        var client = new EntityClient(connection, EntityTypes.Of(machines), services);
        client.Caller.Lane.HotKeys.AbortsUntilHot = abortsUntilHot;
        return client;
    }

    public static ActorPhysicsClient ConnectionOf(EntityClient client) => client.Caller.Client;

    /// <summary>Null for any other machine.</summary>
    public static StateStore? StoreOf(IReplicatedStateMachine? machine) => (machine as EntityMachine)?.Tables.Store;

    /// <summary>Null for a deliverer that takes all types.</summary>
    public static IEnumerable<Type>? RequestsOf(IEffectDeliverer? deliverer) => (deliverer as ServiceRoutes)?.Requests;
}
