using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Keeps the undone answers and messages of handlers among the dead letters, since the repeated work may not make them again.
/// Invariants: a repeat removes the letter, and an undone request has a note until it is repeated or ends. See docs/design/repair.md.
/// </summary>
internal static class UndoneMessages
{
    /// <summary>Follows the reason in a listing, and is not stored.</summary>
    public const string WaitsForRepeat = " Its entity is still repeating work after a put-back, so requeue it afterwards if it stays.";

    // These decide replicated state, so they cannot change.
    private const int MaxExamined = 256;
    private const string Reason = "A put-back has undone the work that it follows from. The letter goes away if that work is repeated.";

    /// <summary>Call before a put-back changes the mark of a handler's request or of an entity's own message.</summary>
    public static void NoteChange(in EntityWrite write, OwedItem item, bool isUndone)
    {
        if (!isUndone)
        {
            write.Tables.Store.Delete(KeyOfNote(write.Entity, item));
        }
        else if (item.Call.AnswerToken == 0)
        {
            AddLetter(write.Tables, write.Context, write.Entity, item.Clone());
        }
        else
        {
            write.Tables.Put(KeyOfNote(write.Entity, item), new Receipt { Reply = new CallReply() });
            if (Questions.IsQuestion(item) && item.Call.Key == write.Key && WorkUnderWay.IsUnhandled(write.Tables, write.Key, item))
            {
                Receipts.RuleOut(write, item, new CallReply { Kind = ReplyKind.Refused, Reason = "A put-back has undone the request." });
            }
        }
    }

    /// <summary>Takes the answer to an undone request. It is dropped if a step made the request, or if the request has been repeated.</summary>
    public static void TakeAnswer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem request, OwedItem answer)
    {
        if (!tables.Store.TryGet(KeyOfNote(entity, request), out _))
        {
            return;
        }

        // An erasure has ended the repeated work, and a letter must not keep the data.
        if (answer.AfterErasure != 0)
        {
            tables.Lanes.Add(context, entity, answer);
        }
        else
        {
            answer.Number = tables.Tick(context.Time);
            AddLetter(tables, context, entity, answer);
        }
    }

    /// <summary>Call when an item has left its lane, and its answer is made.</summary>
    public static void NoteEnd(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item)
    {
        if (item is { IsUndone: true, Call.AnswerToken: not 0 } && WorkUnderWay.IsOfHandler(item.Call.Message))
        {
            tables.Store.Delete(KeyOfNote(entity, item));
        }
    }

    /// <summary>Call when an entity that was put back makes a request or sends itself a message. Its first time no longer counts.</summary>
    public static void Supersede(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem repeat)
    {
        if (repeat.Call.AnswerToken == 0)
        {
            RemoveLetter(tables, entity, repeat.Id);
            return;
        }

        tables.Store.Delete(KeyOfNote(entity, repeat));
        RemoveLetter(tables, entity, EffectIds.OfAnswer(repeat.Id));
        RemoveLetter(tables, entity, EffectIds.OfLateAnswer(repeat.Id));
    }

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
        IsOwnMessage(entity, dead) && !dead.IsInDoubt && PutBacksFeature.Find(tables, entity) is { KeepsUndoneMessages: true } row
        && PutBacksFeature.ClosedReceiptsOf(row) is var renewed && dead.Item.ClosedReceipts < renewed
            ? renewed
            : null;

    /// <summary>Whether the letter is from before a put-back whose repeated work has yet to end. In doubt it is true.</summary>
    public static bool MayBeRepeated(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead)
    {
        if (FindClosedReceiptsOfRepeat(tables, entity, dead) is null)
        {
            return false;
        }

        ByteString key = ByteString.CopyFrom(entity);
        string root = EffectIds.RootOf(dead.Item.Id);
        List<TimerRow> timers = TimerRows.ReadAll(tables, entity, MaxExamined);
        OwedItem[] pending = [.. OwedListing.ReadPendingOf(tables, key).Take(MaxExamined)];
        return timers.Count == MaxExamined || pending.Length == MaxExamined
            || ArrivingTimers.Exist(tables, entity) || PutBacksFeature.Find(tables, entity) is { DeadRepeats: > 0 }
            || timers.Exists(timer => timer.FirstRun is not null && EffectIds.RootOf(timer.Cause) == root)
            || pending.Any(item => item is { FirstRun: not null, IsUndone: false } && EffectIds.RootOf(item.Id) == root
                && (item.Queue == OwedQueues.Timers || WorkUnderWay.ComesBack(tables, key, item)));
    }

    private static bool IsOwnMessage(ReadOnlySpan<byte> entity, DeadRow dead) =>
        dead.Item.Queue == OwedQueues.Messages && entity.SequenceEqual(dead.Item.Call.Key.Span) && WorkUnderWay.IsOfHandler(dead.Item.Call.Message);

    private static void AddLetter(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem message) =>
        DeadLetters.Add(tables, entity, message, new Settlement { Reason = DeadLetters.Describe(message, Reason) }, context.Time);

    private static void RemoveLetter(EntityTables tables, ReadOnlySpan<byte> entity, ByteString id)
    {
        byte[] key = OwedKeys.Dead(id.Span, entity);
        if (tables.Queues.Find(OwedQueues.Messages) is { Dead: > 0 } && tables.Find(key, DeadRow.Parser) is { } dead && IsOwnMessage(entity, dead))
        {
            DeadLetters.Remove(tables, key);
        }
    }

    private static byte[] KeyOfNote(ReadOnlySpan<byte> entity, OwedItem request) =>
        EntityKeys.Owned(EntityTable.Receipts, entity, Encoding.UTF8.GetBytes($"u{EffectIds.Decode(request.Id)}"));
}
