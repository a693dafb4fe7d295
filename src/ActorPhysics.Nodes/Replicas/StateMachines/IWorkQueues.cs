using ActorPhysics.Nodes.Replicas.Capacity;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>The queues in which a group keeps the work that it owes. A leader refuses what would add to a full one.</summary>
internal interface IWorkQueues
{
    /// <summary>Timers that are not due yet do not count.</summary>
    bool HasPending { get; }

    bool IsFull(string queue, INodeCapacity capacity);

    /// <summary>Null or empty if no queue is full. Every command asks, so it allocates nothing while there is room.</summary>
    List<string>? FindFull(INodeCapacity capacity);

    /// <summary>The first of these queues to which a command of the machine adds; null if there is none.</summary>
    string? FirstAddedTo(ReadOnlySpan<byte> command, List<string> queues, INodeCapacity capacity);
}
