using System.Text;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// What version 20 of the machine does in place of <see cref="UndoneMessages"/>: an answer or message that is under way at a put-back shares its
/// receipt with its repeat. It decides replicated state until the entity's next put-back, so it cannot change.
/// </summary>
internal static class SharedReceipts
{
    public static void Note(in EntityWrite write, PutBackRow row, OwedItem[] pending)
    {
        (EntityTables tables, ByteString entity) = (write.Tables, write.Key);
        foreach (OwedItem request in pending.Where(static item => item.Call is { AnswerToken: not 0, Message.StepTag: 0 }))
        {
            AddNote(write, row, Questions.AnswerIdOf(tables, entity.Span, request), PutBacksFeature.ClosedReceiptsOf(row));
        }

        foreach (OwedItem message in pending.Where(item => item.Call.Key == entity && IsMessageToHandler(item)))
        {
            if (WorkUnderWay.IsUnhandled(tables, entity, message))
            {
                AddNote(write, row, message.Id, message.ClosedReceipts);
            }
        }
    }

    /// <summary>Gives an item whose receipt was just renewed that of its first sending, unless that came too soon and was ignored.</summary>
    public static void Share(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, OwedItem item)
    {
        if (!row.SharesReceipts || !IsMessageToHandler(item))
        {
            return;
        }

        item.ClosedReceipts = Receipts.Find(tables, entity, NameOfNote(row, item.Id))?.ClosedReceipts ?? item.ClosedReceipts;
        if (Receipts.Find(tables, entity, EffectIds.ReceiptOf(item).Span) is { HadNoEffect: true })
        {
            item.ClosedReceipts = PutBacksFeature.SecondClosedReceiptsOf(row);
        }
    }

    /// <summary>Call when a send is made. If its first answer or copy has been handled by now, the repeat does not share its receipt.</summary>
    public static void ForgetIfHandled(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, OwedItem repeat)
    {
        foreach (ByteString id in (ByteString[])[repeat.Id, EffectIds.OfAnswer(repeat.Id)])
        {
            byte[] name = NameOfNote(row, id);
            if (Receipts.Find(tables, entity, name) is { ClosedReceipts: var closed }
                && Receipts.Find(tables, entity, EffectIds.ReceiptOf(new OwedItem { Id = id, ClosedReceipts = closed }).Span) is not null)
            {
                tables.Store.Delete(EntityKeys.Owned(EntityTable.Receipts, entity, name));
            }
        }
    }

    /// <summary>Whether this message was under way at the last put-back. Its repeat may wait for timers, so its receipt must not expire.</summary>
    public static bool IsNoted(EntityTables tables, ReadOnlySpan<byte> entity, Origin origin) =>
        !origin.Receipt.IsEmpty && PutBacksFeature.Find(tables, entity) is { SharesReceipts: true } row
        && EffectIds.OfReceipt(origin.Receipt) is { } id && Receipts.Find(tables, entity, NameOfNote(row, id)) is not null;

    public static void NoteIfIgnored(in EntityWrite write, Outcome outcome)
    {
        if (write.Tables.Catalog.HasPutBacks && outcome is { Origin.Receipt.Span: [(byte)'m', ..] name, Reply.Kind: ReplyKind.Done }
            && HasNoEffect(outcome) && PutBacksFeature.Find(write.Tables, write.Entity) is { SharesReceipts: true }
            && Receipts.Find(write.Tables, write.Entity, name) is { } receipt)
        {
            receipt.HadNoEffect = true;
            write.Tables.Put(EntityKeys.Owned(EntityTable.Receipts, write.Entity, name), receipt);
        }
    }

    private static bool IsMessageToHandler(OwedItem own) => own.Queue == OwedQueues.Messages && WorkUnderWay.IsOfHandler(own.Call.Message);

    private static bool HasNoEffect(Outcome outcome) => outcome is { ChangeCase: Outcome.ChangeOneofCase.None, CancelsCalls: false }
        && outcome.Timers.Count + outcome.Sends.Count + outcome.Collections.Count + outcome.Events.Count == 0;

    private static byte[] NameOfNote(PutBackRow row, ByteString id) => Encoding.UTF8.GetBytes($"u{EffectIds.Decode(id)}#{row.Count}");

    private static void AddNote(in EntityWrite write, PutBackRow row, ByteString id, uint closedReceipts)
    {
        var note = new Receipt { Reply = new CallReply(), ClosedReceipts = closedReceipts };
        write.Tables.Put(EntityKeys.Owned(EntityTable.Receipts, write.Entity, NameOfNote(row, id)), note);
    }
}
