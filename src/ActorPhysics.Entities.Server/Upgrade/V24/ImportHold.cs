using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Upgrade;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Keeps the entities apart from all others that an unfinished import of release 0.6.0 has put back.
/// </summary>
internal static class ImportHold
{
    /// <summary>Whether a message has to wait for its sender's sake.</summary>
    public static bool Delays(ShardView view, Attempt message) =>
        message.Item.Queue == OwedQueues.Messages && !message.Owner.SequenceEqual(message.Item.Call.Key.Span)
        && ImportMarks.HoldMessages(view.Paused) && WasImported(view.Tables, message.Owner);

    /// <summary>What a message without a receipt gets in place of being handled; null if it may be handled now.</summary>
    public static CallReply? FindReply(EntityTables tables, PausedQueues paused, EntityCall call)
    {
        if (!tables.Catalog.HasPutBacks || call.Queued is not { Number: 0 } queued)
        {
            return null;
        }

        if (queued.UnsentSince != 0 && PutBacksFeature.ImportedAt(tables, call.Key.Span) > queued.UnsentSince)
        {
            return new CallReply { Kind = ReplyKind.Unsent };
        }

        bool waits = ImportMarks.HoldMessages(paused) && WasImported(tables, call.Key.Span);
        return waits ? new CallReply { Kind = ReplyKind.NoRoom, Time = tables.Horizon } : null;
    }

    /// <summary>A client waits for a transaction, so the entities of the imports of earlier days are spared.</summary>
    public static bool DelaysTransactions(EntityTables tables, PausedQueues paused, ReadOnlySpan<byte> entity, LogTime now) =>
        ImportMarks.HoldMessages(paused) && PutBacksFeature.ImportedAt(tables, entity) is > 0 and var importedAt
        && now.MillisecondsSince(new LogTime(importedAt)) < ReceiptRules.KeyLifetimeMs;

    private static bool WasImported(EntityTables tables, ReadOnlySpan<byte> entity) =>
        PutBacksFeature.Find(tables, entity) is { Count: > 0 } or { ImportedAt: > 0 };
}
