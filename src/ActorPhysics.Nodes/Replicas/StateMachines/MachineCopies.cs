using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Serialization.Snapshots;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>Independent copies of a running machine, on which a step can be tried.</summary>
internal static class MachineCopies
{
    /// <summary>Null if the machine has no cheap copies. A fork that is no independent copy is replaced by one that is.</summary>
    public static IReplicatedStateMachine? Fork(StateMachineDefinition definition, IReplicatedStateMachine machine)
    {
        IReplicatedStateMachine? fork = null;
        bool isSound = definition.Forks.Problem is null && ((fork = (machine as ITransactionalStateMachine)?.Fork()) is null || definition.Forks.Accepts(machine, fork));
        return isSound ? fork : definition.ForkOnDisk(machine) ?? Restored(definition, machine);
    }

    /// <summary>Null if the machine has no cheap copies, or its Fork throws.</summary>
    public static IReplicatedStateMachine? TryFork(StateMachineDefinition definition, IReplicatedStateMachine machine)
    {
        try
        {
            return Fork(definition, machine);
        }
        catch (Exception fault) when (fault is not InvariantViolationException)
        {
            return null;
        }
    }

    /// <summary>Captures the whole state and restores it into a new instance.</summary>
    public static IReplicatedStateMachine Restored(StateMachineDefinition definition, IReplicatedStateMachine machine)
    {
        using CaptureScope scope = definition.Verifier.Enter();
        using var bytes = new MemoryStream();
        using (IStateCapture capture = machine.Capture())
        {
            capture.WriteTo(bytes);
        }

        bytes.Position = 0;
        IReplicatedStateMachine copy = definition.Create();
        copy.Restore(bytes);
        return copy;
    }
}
