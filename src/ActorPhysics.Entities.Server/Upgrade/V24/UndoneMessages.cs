using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Keeps the undone answers and messages of handlers among the dead letters, since the repeated work may not make them
/// again. Invariants: a repeat removes the letter, and an undone request has a note until it is repeated or ends. See
/// docs/design/rewinds.md.
/// </summary>
internal static class UndoneMessages
{
    // These decide replicated state, so they cannot change.
    public const int MaxExamined = 256;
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
                ReceiptTable.RuleOut(write, item, new CallReply { Kind = ReplyKind.Refused, Reason = "A put-back has undone the request." });
            }
        }
    }

    /// <summary>Takes the answer to an undone request. It is dropped if a step made the request, and goes to the repeat if there is one.</summary>
    public static void TakeAnswer(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem request, OwedItem answer)
    {
        if (!tables.Store.TryGet(KeyOfNote(entity, request), out _))
        {
            FirstSuccesses.GiveToPending(tables, ByteString.CopyFrom(entity), request, answer);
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
        RemoveLetter(tables, entity, EffectIds.OfLateAnswer(repeat.Id));
        if (RemoveLetter(tables, entity, EffectIds.OfAnswer(repeat.Id)) is { } answer)
        {
            FirstSuccesses.TryGive(repeat, answer);
        }
    }

    public static bool IsOwnMessage(ReadOnlySpan<byte> entity, DeadRow dead) =>
        dead.Item.Queue == OwedQueues.Messages && entity.SequenceEqual(dead.Item.Call.Key.Span) && WorkUnderWay.IsOfHandler(dead.Item.Call.Message);

    private static void AddLetter(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem message)
    {
        message.Order = context.MachineVersion >= EntityVersions.Release07 ? LetterOrder.NoPlace : 0;
        DeadLetters.Add(tables, entity, message, new Settlement { Reason = DeadLetters.Describe(message, Reason) }, context.Time);
    }

    /// <summary>Returns its message; null if there is no such letter.</summary>
    private static OwedItem? RemoveLetter(EntityTables tables, ReadOnlySpan<byte> entity, ByteString id)
    {
        byte[] key = OwedKeys.Dead(id.Span, entity);
        if (tables.Queues.Find(OwedQueues.Messages) is { Dead: > 0 } && tables.Find(key, DeadRow.Parser) is { } dead && IsOwnMessage(entity, dead))
        {
            DeadLetters.Remove(tables, key);
            return dead.Item;
        }

        return null;
    }

    private static byte[] KeyOfNote(ReadOnlySpan<byte> entity, OwedItem request) =>
        EntityKeys.Owned(EntityTable.Receipts, entity, Encoding.UTF8.GetBytes($"u{EffectIds.Decode(request.Id)}"));
}
