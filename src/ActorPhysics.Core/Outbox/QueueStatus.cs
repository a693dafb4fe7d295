using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Core.Outbox;

/// <summary>What waits in one queue of a group.</summary>
/// <param name="Name">A destination, <c>$timers</c> for the timers that are due, or <c>$entity</c> for messages and answers to entities.</param>
/// <param name="Oldest">Since when the oldest pending item has been owed; null if none is pending. For a timer this is its due time.</param>
[Experimental("APINTERNAL")]
public sealed record QueueStatus(string Name, long Pending, long Dead, LogTime? Oldest)
{
    /// <summary>Whether an operator has stopped its attempts.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The pending calls that wait for a place under their key's limit.</summary>
    internal long WaitingForLimit { get; init; }

    [Experimental("APINTERNAL")]
    public QueueStatus WithWaitingForLimit(long calls) => this with { WaitingForLimit = calls };

    /// <summary>Adds up the queues of each name, and orders them by name. A sum is paused if any part is.</summary>
    public static ImmutableArray<QueueStatus> Sum(IEnumerable<QueueStatus> parts) =>
    [
        .. parts.GroupBy(part => part.Name, StringComparer.Ordinal).OrderBy(same => same.Key, StringComparer.Ordinal).Select(same =>
            new QueueStatus(same.Key, same.Sum(part => part.Pending), same.Sum(part => part.Dead), same.Min(part => part.Oldest))
            {
                IsPaused = same.Any(part => part.IsPaused),
                WaitingForLimit = same.Sum(part => part.WaitingForLimit),
            }),
    ];

    /// <summary>How long the oldest pending item has waited; zero if none does.</summary>
    internal TimeSpan AgeAt(LogTime now) => TimeSpan.FromMilliseconds(Oldest is { } oldest ? (long)now.MillisecondsSince(oldest) : 0);
}
