using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Upgrade;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Core.Outbox;

/// <summary>An operator's command to the outbox of a group. It is harmless when repeated.</summary>
internal abstract record OutboxControl;

/// <summary>Pauses or resumes a queue.</summary>
/// <param name="Queue">Null for all queues, also those that are first used later.</param>
internal sealed record SetPaused(string? Queue, bool IsPaused) : OutboxControl
{
    // These limits decide replicated state, so they are part of the protocol.
    public const int MaxNameLength = 256;
    public const int MaxNames = 1000;

    /// <summary>Why no group would take it; null if it is sound.</summary>
    public string? Mistake => Queue switch
    {
        { Length: 0 or > MaxNameLength } => $"The name of a queue has 1 to {MaxNameLength} characters.",
        OwedQueues.Messages => "The messages of all entities cannot be paused, because they carry the answers to "
            + "calls. Pause those of one type with --messages-to.",
        _ => null,
    };

    /// <summary>Why a group with these pauses does not take it; null if it does.</summary>
    public string? ObjectionIn(PausedQueues paused) =>
        Mistake ?? (ApplyTo(paused).Exceptions.Count > Math.Max(MaxNames, paused.Exceptions.Count)
            ? $"A group keeps the names of at most {MaxNames} paused or resumed queues. Pause or resume all of them instead."
            : null);

    /// <summary>It leaves the hold of a restore as it is, so that no routine pause ends in a release.</summary>
    public PausedQueues ApplyTo(PausedQueues paused) => Queue is not null
        ? paused.With(Queue, IsPaused)
        : (IsPaused ? PausedQueues.All : PausedQueues.None).WithHoldOf(paused);

    public bool IsInForce(PausedQueues paused) => (Queue, IsPaused) switch
    {
        (null, true) => paused.ByDefault
            && paused.Exceptions.All(name => name == ImportMarks.Hold || MessagePauses.IsMark(name)),
        (null, false) => !paused.HasPauses,
        _ when MessagePauses.IsMark(Queue) => paused.Exceptions.Contains(Queue) == IsPaused,
        _ => paused.IsPausedByOperator(Queue) == IsPaused,
    };
}

/// <summary>Requeues or drops one page of the dead letters that a filter chooses.</summary>
/// <param name="After">Null at first, then the <see cref="DeadLetterChange.ContinueAfter"/> of the answer before.</param>
internal sealed record ChangeDeadLetters(DeadLetterFilter Filter, DeadLetterAction Action, EffectId? After) : OutboxControl;

/// <summary>The numbers are part of the wire format.</summary>
internal enum DeadLetterAction
{
    /// <summary>It leaves out what could take effect twice, or after later work of its order.</summary>
    Requeue = 0,

    /// <summary>It requeues those too.</summary>
    ForceRequeue = 1,
    Drop = 2,
}

/// <param name="InDoubt">How many were left dead, because they need a forced requeue.</param>
/// <param name="ContinueAfter">Null if every dead letter was looked at.</param>
internal readonly record struct DeadLetterChange(int Changed, int InDoubt, EffectId? ContinueAfter);
