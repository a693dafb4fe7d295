using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>What timers, messages and repairs must know of an entity beside its row.</summary>
/// <param name="AreRead">False if the batch has neither a message nor a repair.</param>
internal readonly record struct EntityMarks(bool AreRead, Tombstone? Erasure)
{
    /// <summary>The effect id of the timer's firing with which the batch begins; null if it has none.</summary>
    public ByteString? Firing { get; init; }

    /// <summary>Whether that firing is of a periodic or calendar timer.</summary>
    public bool FiringRepeats { get; init; }

    /// <summary>Null if no import has ever frozen the entity.</summary>
    public MemberRow? Member { get; init; }

    /// <inheritdoc cref="RewindsFeature.RewoundAt"/>
    public ulong RewoundAt { get; init; }

    /// <inheritdoc cref="UnfinishedErasures.IsPutBack"/>
    public bool IsPutBack { get; init; }

    /// <summary>Whether a restore has erased the entity, and an operator has neither put it back nor dropped its note.</summary>
    public bool IsUnsettled { get; init; }

    /// <summary>Only a repair knows it.</summary>
    public bool HasReceipts { get; init; }

    /// <summary>Whether a deletion has marked the entity's own messages of the batch, perhaps after they had left their lane.</summary>
    public bool OwnWorkNeedsEntity { get; init; }

    public static EntityMarks Read(
        EntityTables tables, PausedQueues paused, ReadOnlySpan<byte> entity, List<PendingCall> batch)
    {
        if (batch.TrueForAll(static each => !each.IsDelivery && each.Call.Repair is null))
        {
            return default;
        }

        var marks = new EntityMarks
        {
            Member = Members.Find(tables, entity),
            RewoundAt = RewindsFeature.RewoundAt(tables, paused, entity),
        };
        if (batch[0].Origin is { TimerToken: not 0 } origin
            && TimerRows.FindAwaited(tables, entity, origin) is { } timer)
        {
            bool repeats = timer is not { PeriodMs: 0, Schedule: null };
            marks = marks with { Firing = EffectIds.OfFiring(entity, timer), FiringRepeats = repeats };
        }

        if (batch.TrueForAll(static each => each.Call is { Queued: null, Repair: null }))
        {
            return marks;
        }

        if (batch.Find(static each => each.Call is { Queued.Number: not 0, Settles: not null }) is { } own
            && tables.Rows.ReadHead(entity).Version == 0)
        {
            marks = marks with { OwnWorkNeedsEntity = tables.Lanes.Find(own.Call.Settles.Lane.Span) is { Head.NeedsEntity: true } };
        }

        Tombstone? erasure = Tombstones.Find(tables, entity);
        bool isPutBack = UnfinishedErasures.IsPutBack(tables, entity, erasure);
        return marks with
        {
            AreRead = true,
            Erasure = erasure,
            IsPutBack = isPutBack,
            IsUnsettled = !isPutBack && UnfinishedErasures.HasNote(tables, entity, erasure),
            HasReceipts = batch[0].Call.Repair is not null && ReceiptTable.HasAny(tables, entity),
        };
    }

    public WorkSource SourceOf(Origin origin) => new(HasIds: true, origin, Firing) { WasRewound = RewoundAt != 0 };

    /// <summary>Adds an answer that the shard has not logged, as the machine would have noted it.</summary>
    public static WaitEnds? EndsFor(EntityCall call, WaitEnds? ends) =>
        ends is { Answers.Count: 0 } && call is { Settles.HasEarlyAnswer: true, Message.StepTag: not 0 }
            ? new WaitEnds(ends)
            {
                Answers = { new StepAnswer { Tag = call.Message.StepTag, Time = call.Origin.SentAt } },
            }
            : ends;
}
