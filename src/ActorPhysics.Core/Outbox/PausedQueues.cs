using System.Collections.Immutable;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Upgrade;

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

    /// <summary>With a hold: the time from which the history is lost.</summary>
    public LogTime LostFrom { get; init; }

    /// <summary>Whether an operator has paused anything.</summary>
    public bool HasPauses => ByDefault || !Exceptions.IsEmpty;

    public bool IsEmpty => !HasPauses && Released is null;

    /// <summary>The exceptions that are queues, and no marks.</summary>
    public IEnumerable<string> Names =>
        Exceptions.Where(name => !ImportMarks.IsOne(name) && !MessagePauses.IsMark(name));

    public bool Contains(string queue) => IsPausedByOperator(queue) || AwaitsRelease(queue);

    public bool IsPausedByOperator(string queue) =>
        queue != OwedQueues.Messages && ByDefault != Exceptions.Contains(queue);

    public bool AwaitsRelease(string queue) => Released?.Contains(queue) == false && IsDestination(queue);

    /// <summary>Holds every destination, also one that is first used later. An operator's pauses stay.</summary>
    public PausedQueues Rewound(LogTime lostFrom) =>
        this with { Released = None.Exceptions, LostFrom = EarlierLoss(lostFrom) };

    /// <summary>These pauses with the hold of the others.</summary>
    public PausedQueues WithHoldOf(PausedQueues other) =>
        this with { Released = other.Released, LostFrom = other.LostFrom };

    public PausedQueues Releasing(IEnumerable<string> queues) =>
        Released is null ? this : this with { Released = Released.Union(queues.Where(IsDestination)) };

    public PausedQueues With(string queue, bool isPaused) =>
        this with { Exceptions = isPaused == ByDefault ? Exceptions.Remove(queue) : Exceptions.Add(queue) };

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
            (united, queue) => united.With(queue, IsPausedByOperator(queue) || other.IsPausedByOperator(queue)));
        return other.Released is null
            ? pauses.WithHoldOf(this)
            : pauses.Rewound(EarlierLoss(other.LostFrom))
                .Releasing(Released?.Intersect(other.Released) ?? other.Released);
    }

    private static bool IsDestination(string queue) => OwedQueues.IsDestination(queue) && !ImportMarks.IsOne(queue);

    private LogTime EarlierLoss(LogTime other) => Released is not null && LostFrom < other ? LostFrom : other;
}
