using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>What waits in one queue of a group.</summary>
/// <param name="Name">A destination, <c>$timers</c> for the timers that are due, or <c>$entity</c> for messages and answers to entities.</param>
/// <param name="Oldest">Since when the oldest pending item has been owed; null if none is pending. For a timer this is its due time.</param>
public sealed record QueueStatus(string Name, long Pending, long Dead, LogTime? Oldest)
{
    public bool IsPaused { get; init; }
}
