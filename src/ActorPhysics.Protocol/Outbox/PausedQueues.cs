using System.Collections.Immutable;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>The queues in which no attempt begins. Messages between entities are never paused. Immutable.</summary>
/// <param name="ByDefault">Whether a queue is paused unless it is among the <paramref name="Exceptions"/>.</param>
internal sealed record PausedQueues(bool ByDefault, ImmutableSortedSet<string> Exceptions)
{
    public static PausedQueues None { get; } = new(ByDefault: false, ImmutableSortedSet.Create<string>(StringComparer.Ordinal));

    public static PausedQueues All { get; } = None with { ByDefault = true };

    public bool IsEmpty => !ByDefault && Exceptions.IsEmpty;

    /// <summary>The exceptions that are queues, and no <see cref="ImportMarks"/>.</summary>
    public IEnumerable<string> Names => Exceptions.Where(name => !ImportMarks.IsOne(name));

    public bool Contains(string queue) => queue != OwedQueues.Messages && ByDefault != Exceptions.Contains(queue);

    public PausedQueues With(string queue, bool isPaused) =>
        this with { Exceptions = isPaused == ByDefault ? Exceptions.Remove(queue) : Exceptions.Add(queue) };

    /// <summary>Sums the parts by name, adds the queues that are paused by name although they are empty, and marks all paused ones.</summary>
    public ImmutableArray<QueueStatus> Describe(IEnumerable<QueueStatus> parts)
    {
        IEnumerable<QueueStatus> named = Names.Select(name => new QueueStatus(name, Pending: 0, Dead: 0, Oldest: null));
        return [.. QueueStatus.Sum(parts.Concat(named)).Select(queue => queue with { IsPaused = Contains(queue.Name) })];
    }

    /// <summary>A queue is paused if it is in either.</summary>
    public PausedQueues Union(PausedQueues other) => Exceptions.Union(other.Exceptions).Aggregate(
        ByDefault || other.ByDefault ? All : None, (united, queue) => united.With(queue, Contains(queue) || other.Contains(queue)));
}
