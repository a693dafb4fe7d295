using ActorPhysics.Nodes.Replicas.StateMachines;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Reads a replica's state for a caller outside its actor.</summary>
internal static class OutsideReads
{
    /// <summary>A failing disk stops the replica, and not the caller.</summary>
    public static T? ReadState<T>(this ReplicaActor replica, Func<ReplicatedState, T> read)
    {
        try
        {
            return read(replica.Engine.State);
        }
        catch (Exception fault) when (fault is Core.InvariantViolationException or ObjectDisposedException)
        {
            replica.Signal(new BrokenMail(fault));
            return default;
        }
    }
}
