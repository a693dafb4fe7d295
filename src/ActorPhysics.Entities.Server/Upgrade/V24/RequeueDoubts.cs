using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>Decides whether a requeue after a put-back could have a letter handled twice, or finish a transfer that was undone.</summary>
internal static class RequeueDoubts
{
    private const string OfUndoneTime =
        "Its entity was put back to a time before it. If it stays, and is one half of a transfer whose other half is undone, drop it.";

    /// <summary>Call when a dead letter is added or removed. The repeated work goes on if one of its own letters is requeued.</summary>
    public static void CountLetter(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item, int change)
    {
        // The answer to an undone request has never been queued, and so has no renewed receipt.
        if (item is { FirstRun: not null } and ({ Queue: OwedQueues.Timers } or { Queue: OwedQueues.Messages, ClosedReceipts: not 0 })
            && entity.SequenceEqual(item.Call.Key.Span) && PutBacksFeature.Find(tables, entity) is { KeepsUndoneMessages: true } row
            && item.Number > row.Clock)
        {
            row.DeadRepeats += change;
            PutBacksFeature.Save(tables, entity, row);
        }
    }

    /// <summary>
    /// The count in the receipt that a repeat of the letter would have. Null unless an entity has owed the letter to itself since before its last
    /// put-back.
    /// </summary>
    public static uint? FindClosedReceiptsOfRepeat(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead) =>
        UndoneMessages.IsOwnMessage(entity, dead) && !dead.IsInDoubt
        && PutBacksFeature.Find(tables, entity) is { KeepsUndoneMessages: true } row
        && PutBacksFeature.ClosedReceiptsOf(row) is var renewed && dead.Item.ClosedReceipts < renewed
            ? renewed
            : null;

    /// <summary>Why only a forced requeue takes the letter; null if any does. The text is not stored.</summary>
    public static string? Find(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead) =>
        FindRepeat(tables, entity, dead) ?? (!dead.Item.IsIdempotent && UnsentMessages.IsUndoneLetter(tables, entity, dead) ? OfUndoneTime : null);

    /// <summary>What follows the reason in a listing, for a letter from before its entity's last put-back.</summary>
    public static string Describe(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead)
    {
        if (FindClosedReceiptsOfRepeat(tables, entity, dead) is null && !UnsentMessages.IsUndoneLetter(tables, entity, dead))
        {
            return "";
        }

        string stop = dead.Reason.EndsWith('.') ? "" : ".";
        string result = dead.Item.Call.Message.Answer switch
        {
            null => "",
            { HasBody: true } => " The answer is a success.",
            _ => " The answer is a refusal or a failure.",
        };
        return $"{stop}{result} {Find(tables, entity, dead)}".TrimEnd();
    }

    private static string? FindRepeat(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead)
    {
        if (dead.Item.IsIdempotent || FindClosedReceiptsOfRepeat(tables, entity, dead) is null)
        {
            return null;
        }

        ByteString key = ByteString.CopyFrom(entity);
        string root = EffectIds.RootOf(dead.Item.Id);
        List<TimerRow> timers = TimerRows.ReadAll(tables, entity, UndoneMessages.MaxExamined);
        OwedItem[] pending = [.. OwedListing.ReadPendingOf(tables, key).Take(UndoneMessages.MaxExamined)];
        if (ArrivingTimers.Exist(tables, entity) || PutBacksFeature.Find(tables, entity) is { DeadRepeats: > 0 }
            || timers.Exists(timer => timer.FirstRun is not null && EffectIds.RootOf(timer.Cause) == root)
            || pending.Any(item => item is { FirstRun: not null, IsUndone: false } && EffectIds.RootOf(item.Id) == root
                && (item.Queue == OwedQueues.Timers || WorkUnderWay.ComesBack(tables, key, item))))
        {
            return "Its entity is still repeating work after a put-back, so requeue it afterwards if it stays.";
        }

        if (dead.Item.FirstRun is not null)
        {
            return "It repeats earlier work, and the state of the last put-back may have had it already.";
        }

        return timers.Count == UndoneMessages.MaxExamined || pending.Length == UndoneMessages.MaxExamined
            ? "Its entity has too much work to tell whether that repeats it. Force it if it stays once the overdue timers have run."
            : null;
    }
}
