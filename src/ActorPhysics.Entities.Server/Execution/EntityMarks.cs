using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Entities.Server.Machine.PutBacks;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>What messages and repairs must know of an entity beside its row.</summary>
/// <param name="AreRead">False if the batch has neither.</param>
/// <param name="PutBackToken">See <see cref="PutBacksFeature.TokenOf"/>.</param>
internal readonly record struct EntityMarks(bool AreRead, Tombstone? Erasure, ulong PutBackToken)
{
    /// <summary>The effect id of the timer's firing with which the batch begins; null if it has none.</summary>
    public ByteString? Firing { get; init; }

    /// <summary>The <see cref="HeadStart"/> of that firing.</summary>
    public ulong HeadStartOfFiring { get; init; }

    public ulong DueOfFiring { get; init; }

    /// <summary>Whether that firing is of a periodic or calendar timer.</summary>
    public bool FiringRepeats { get; init; }

    public TimeRange? FirstRunOfFiring { get; init; }

    public TimerDoubt DoubtOfFiring { get; init; }

    public RestoreHistory Restores { get; init; }

    /// <inheritdoc cref="RepeatedWaits.HeadStartOfDelay"/>
    public ulong? HeadStartOfDelay { get; init; }

    /// <inheritdoc cref="UnfinishedErasures.IsPutBack"/>
    public bool IsPutBack { get; init; }

    /// <summary>Whether a restore has erased the entity, and an operator has neither put it back nor dropped its note.</summary>
    public bool IsUnsettled { get; init; }

    /// <summary>Of an entity that may equal the line of its put-back. See <see cref="FiredTimers.FindSince"/>.</summary>
    public TimerRow[]? FiredSinceBackup { get; init; }

    /// <summary>Of such an entity too. See <see cref="UndoneReceipts.MayHaveHandledSince"/>.</summary>
    public bool HasHandledSinceBackup { get; init; }

    /// <summary>Of such an entity too. See <see cref="LostReceipts.IsDiscarded"/>.</summary>
    public bool IsLineOfDiscardedHistory { get; init; }

    /// <summary>Of such an entity too. See <see cref="UnsentMessages.MayHaveYounger"/>.</summary>
    public bool HasYoungerMessages { get; init; }

    /// <summary>Whether a deletion has marked the entity's own messages of the batch, perhaps after they had left their lane.</summary>
    public bool OwnWorkNeedsEntity { get; init; }

    /// <summary>Whether the shard has an <see cref="ImportHold"/>.</summary>
    public bool IsImportHeld { get; init; }

    public static EntityMarks Read(EntityTables tables, ReadOnlySpan<byte> entity, List<PendingCall> batch, int machineVersion, LogTime now)
    {
        TimerRow? timer = batch is [{ Origin: { TimerToken: not 0 } origin }, ..] ? TimerRows.FindAwaited(tables, entity, origin) : null;
        EntityMarks marks = timer is null ? default : OfFiring(tables, entity, timer, now);
        if (batch.Exists(static each => each.IsDelivery || each.Call.Repair is not null))
        {
            marks = marks with { Restores = ShardHeadStarts.ReadHistory(tables, entity, machineVersion, now) };
        }

        if (batch.TrueForAll(static each => each.Call is { Queued: null, Repair: null }))
        {
            return marks;
        }

        if (batch.Exists(static each => each.Origin.HeadStartMs > 0))
        {
            marks = marks with { HeadStartOfDelay = RepeatedWaits.HeadStartOfDelay(tables, entity, now) };
        }

        if (batch[0].Call.Repair is { PutBack: { } line, AsOf: > 0, SameAtVersion: not 0 } repair)
        {
            marks = marks with
            {
                FiredSinceBackup = FiredTimers.FindSince(tables, entity, line, repair.AsOf),
                HasHandledSinceBackup = repair.StateClock != 0 && UndoneReceipts.MayHaveHandledSince(tables, entity, repair.StateClock),
                IsLineOfDiscardedHistory = LostReceipts.IsDiscarded(tables, entity, repair.StateClock),
                HasYoungerMessages = UnsentMessages.MayHaveYounger(tables, batch[0].Call.Key, repair.AsOf),
            };
        }

        if (batch.Find(static each => each.Call is { Queued.Number: not 0, Settles: not null }) is { } own
            && tables.Rows.ReadHead(entity).Version == 0)
        {
            marks = marks with { OwnWorkNeedsEntity = tables.Lanes.Find(own.Call.Settles.Lane.Span) is { Head.NeedsEntity: true } };
        }

        ulong token = batch[0].Call.Repair?.PutBack is null ? 0 : PutBacksFeature.TokenOf(tables, entity);
        Tombstone? erasure = Tombstones.Find(tables, entity);
        bool isPutBack = UnfinishedErasures.IsPutBack(tables, entity, erasure);
        bool isUnsettled = !isPutBack && UnfinishedErasures.HasNote(tables, entity, erasure);
        return marks with { AreRead = true, Erasure = erasure, PutBackToken = token, IsPutBack = isPutBack, IsUnsettled = isUnsettled };
    }

    public static EntityMarks OfFiring(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer, LogTime now) => new()
    {
        Firing = EffectIds.OfFiring(entity, timer),
        HeadStartOfFiring = ShardHeadStarts.Of(tables, timer, now),
        DueOfFiring = timer.Due,
        FiringRepeats = timer is not { PeriodMs: 0, Schedule: null },
        FirstRunOfFiring = timer.FirstRun,
        DoubtOfFiring = FiringDoubts.Read(tables, entity, timer, now),
    };

    public WorkSource SourceOf(Origin origin, ulong nowMs) =>
        new(HasIds: true, origin, Firing, HeadStartOfFiring)
        {
            DueOfFiring = DueOfFiring,
            FirstRunOfFiring = FirstRunOfFiring,
            Restores = Restores,
            NowMs = nowMs,
        };

    /// <inheritdoc cref="TimerDoubt.ApplyTo"/>
    public void MarkSkippedPeriods(Outcome outcome, Message message, WorkSource source, EntityType type)
    {
        if (DoubtOfFiring != default && source.Origin is { TimerToken: not 0 } firing)
        {
            DoubtOfFiring.ApplyTo(outcome, firing.Timer, type.FindHandler(message.Name));
        }
    }

    /// <summary>A repeated message that first came before the step's delay does not see that as overdue. A noted answer has its own time.</summary>
    public WaitEnds? EndsFor(EntityCall call, WaitEnds? ends)
    {
        if (ends is { Answers.Count: 0 } && call is { Settles.HasEarlyAnswer: true, Message.StepTag: not 0 })
        {
            // The machine would have noted it.
            return new WaitEnds(ends) { Answers = { new StepAnswer { Tag = call.Message.StepTag, Time = call.Origin.SentAt } } };
        }

        if (ends is not null && HeadStart.LengthOf(call.Origin?.HeadStartMs ?? 0) > HeadStartOfDelay
            && ends.Answers.All(each => each.Tag != call.Message.StepTag))
        {
            ends = ends.Clone();
            ends.ClearDelayDue();
        }

        return ends;
    }
}
