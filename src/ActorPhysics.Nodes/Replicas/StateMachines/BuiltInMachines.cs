using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>The state machines that every node has.</summary>
public static class BuiltInMachines
{
    internal static StateMachineDefinition[] All { get; } =
    [
        KvMachine.Definition, RegisterMachine.Definition, StreamMachine.Definition, EscrowMachine.Definition,
        .. FindEntityMachine(), ConfigMachine.Definition,
    ];

    extension(StateMachineRegistry)
    {
        /// <summary>
        /// A registry with the built-in machines: <c>kv</c>, <c>register</c>, <c>stream</c>, <c>escrow</c>,
        /// <c>entities</c>, and that of the config group.
        /// </summary>
        public static StateMachineRegistry WithBuiltIns() =>
            All.Aggregate(new StateMachineRegistry(), static (registry, definition) => registry.Add(definition));
    }

    /// <summary>Its package lies above this one, and every host brings it.</summary>
    private static StateMachineDefinition[] FindEntityMachine() =>
        Type.GetType("ActorPhysics.Entities.Server.Machine.EntityMachine, ActorPhysics.Entities.Server")
            ?.GetProperty("Definition")?.GetValue(null) is StateMachineDefinition definition ? [definition] : [];
}
