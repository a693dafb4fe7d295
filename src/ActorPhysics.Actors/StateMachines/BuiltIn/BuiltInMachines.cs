using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.StateMachines.Streams;

namespace ActorPhysics.Actors.StateMachines.BuiltIn;

internal static class BuiltInMachines
{
    /// <summary>Whether the runtime ships the machine, so that no deployment of an application changes its results.</summary>
    public static bool Contains(IReplicatedStateMachine machine) => machine is KvMachine or RegisterMachine or StreamMachine or EscrowMachine or ConfigMachine;
}
