using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.PutBacks;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// Keeps the entities that an import has put back apart from all others until it ends, since it may yet put those back.
/// See docs/design/repair.md.
/// </summary>
internal static class ImportHold
{
    private const string MayBeHad = "A restore repeats it, and its receiver's state is from a later backup, which may have had it.";
    private const string AdviceOnLetter = " Drop it if so, or else requeue it with --force.";

    /// <summary>Whether a message has to wait for its sender's sake.</summary>
    public static bool Delays(ShardView view, Attempt message) =>
        message.Item.Queue == OwedQueues.Messages && !message.Owner.SequenceEqual(message.Item.Call.Key.Span)
        && ImportMarks.HoldMessages(view.Paused) && WasImported(view.Tables, message.Owner);

    /// <summary>What a message without a receipt gets in place of being handled; null if it may be handled now.</summary>
    public static CallReply? FindReply(EntityTables tables, PausedQueues paused, EntityCall call)
    {
        if (LostReceipts.MayHaveHad(tables, call.Key.Span, call.Queued?.FirstSentAt ?? 0))
        {
            return new CallReply { Kind = ReplyKind.TooOld, Reason = call.AnswerToken == 0 ? MayBeHad + AdviceOnLetter : MayBeHad };
        }

        if (call.Queued is not { Number: 0 } queued)
        {
            return null;
        }

        if (queued.UnsentSince != 0 && PutBacksFeature.ImportedAt(tables, call.Key.Span) > queued.UnsentSince)
        {
            return new CallReply { Kind = ReplyKind.Unsent };
        }

        // An attempt that was slow to arrive may lack the mark of its sender's put-back, which the next one has.
        bool waits = (queued.IsFromHold || ImportMarks.HoldMessages(paused)) && WasImported(tables, call.Key.Span);
        return waits ? new CallReply { Kind = ReplyKind.NoRoom, Time = tables.Horizon } : null;
    }

    /// <summary>A client waits for a transaction, so the entities of the imports of earlier days are spared.</summary>
    public static bool DelaysTransactions(EntityTables tables, PausedQueues paused, ReadOnlySpan<byte> entity, LogTime now) =>
        ImportMarks.HoldMessages(paused) && PutBacksFeature.ImportedAt(tables, entity) is > 0 and var importedAt
        && now.MillisecondsSince(new LogTime(importedAt)) < ReceiptRules.KeyLifetimeMs;

    private static bool WasImported(EntityTables tables, ReadOnlySpan<byte> entity) =>
        PutBacksFeature.Find(tables, entity) is { Count: > 0 } or { ImportedAt: > 0 };
}
