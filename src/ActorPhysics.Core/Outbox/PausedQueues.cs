using System.Collections.Immutable;

namespace ActorPhysics.Core.Outbox;

/// <summary>
/// The queues in which no attempt begins: those that an operator has paused, and the destinations that a restore or a
/// forced recovery holds. Messages between entities are never paused. Immutable.
/// </summary>
/// <param name="ByDefault">Whether a queue is paused unless it is among the <paramref name="Exceptions"/>.</param>
internal sealed record PausedQueues(bool ByDefault, ImmutableSortedSet<string> Exceptions)
{
    public static PausedQueues None { get; } = new(ByDefault: false, ImmutableSortedSet.Create<string>(StringComparer.Ordinal));

    public static PausedQueues All { get; } = None with { ByDefault = true };

    /// <summary>
    /// Null unless the destinations are held, and else those that were released since. The hold is kept apart from an
    /// operator's pauses, because a destination's policy can waive only the hold.
    /// </summary>
    public ImmutableSortedSet<string>? Released { get; init; }

    /// <summary>Whether an operator has paused anything.</summary>
    public bool HasPauses => ByDefault || !Exceptions.IsEmpty;

    public bool IsEmpty => !HasPauses && Released is null;

    /// <summary>The exceptions that are queues, and no <see cref="ImportMarks"/>.</summary>
    public IEnumerable<string> Names => Exceptions.Where(name => !ImportMarks.IsOne(name));

    public bool Contains(string queue) => IsPausedByOperator(queue) || AwaitsRelease(queue);

    public bool IsPausedByOperator(string queue) =>
        queue != OwedQueues.Messages && ByDefault != Exceptions.Contains(queue);

    public bool AwaitsRelease(string queue) => Released?.Contains(queue) == false && IsDestination(queue);

    /// <summary>Holds every destination, also one that is first used later. An operator's pauses stay.</summary>
    public PausedQueues Rewound() => this with { Released = None.Exceptions };

    public PausedQueues Releasing(IEnumerable<string> queues) =>
        Released is null ? this : this with { Released = Released.Union(queues.Where(IsDestination)) };

    /// <summary>To resume a queue also releases it.</summary>
    public PausedQueues With(string queue, bool isPaused) =>
        isPaused ? WithPause(queue, isPaused) : WithPause(queue, isPaused).Releasing([queue]);

    /// <summary>Sums the parts by name, adds the queues that are paused by name although they are empty, and marks all paused ones.</summary>
    public ImmutableArray<QueueStatus> Describe(IEnumerable<QueueStatus> parts)
    {
        IEnumerable<QueueStatus> named = Names.Select(name => new QueueStatus(name, Pending: 0, Dead: 0, Oldest: null));
        return [.. QueueStatus.Sum(parts.Concat(named)).Select(queue => queue with { IsPaused = Contains(queue.Name) })];
    }

    /// <summary>A queue is paused if it is in either, and held if it is in either.</summary>
    public PausedQueues Union(PausedQueues other)
    {
        PausedQueues pauses = Exceptions.Union(other.Exceptions).Aggregate(
            ByDefault || other.ByDefault ? All : None,
            (united, queue) => united.WithPause(queue, IsPausedByOperator(queue) || other.IsPausedByOperator(queue)));
        return pauses with { Released = Released?.Intersect(other.Released ?? Released) ?? other.Released };
    }

    private static bool IsDestination(string queue) => OwedQueues.IsDestination(queue) && !ImportMarks.IsOne(queue);

    private PausedQueues WithPause(string queue, bool isPaused) =>
        this with { Exceptions = isPaused == ByDefault ? Exceptions.Remove(queue) : Exceptions.Add(queue) };
}
