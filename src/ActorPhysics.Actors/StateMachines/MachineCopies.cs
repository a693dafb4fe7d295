using ActorPhysics.Actors.StateMachines.Captures;
using ActorPhysics.Core;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Independent copies of a running machine, on which a step can be tried.</summary>
internal static class MachineCopies
{
    /// <summary>Null if the machine has no cheap copies, or its Fork throws.</summary>
    public static IReplicatedStateMachine? TryFork(IReplicatedStateMachine machine)
    {
        try
        {
            return (machine as ITransactionalStateMachine)?.Fork();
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
