using System.Text;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// What is on its way to an entity from itself when it is put back, and may come a second time from the repeated work. The answer to an undone
/// step reaches no handler. Anything else can share its receipt with its repeat. See docs/design/repair.md.
/// </summary>
internal static class WorkUnderWay
{
    private static readonly string StartedMessage = Questions.AnswerName(StepItems.StartMessage);

    /// <summary>Call before the line's requests are queued.</summary>
    public static void Note(in EntityWrite write, PutBack back, PutBackRow row)
    {
        if (write.Context.MachineVersion < EntityRequests.WorkUnderWayVersion)
        {
            return;
        }

        (EntityTables tables, ByteString entity) = (write.Tables, write.Key);
        OwedItem[] pending = [.. OwedListing.ReadPendingOf(tables, entity).Where(item => ComesBack(tables, entity, item))];
        row.NotesWorkUnderWay = true;
        foreach (OwedItem request in pending.Where(static item => item.Call is { AnswerToken: not 0, Message.StepTag: 0 }))
        {
            AddNote(write, row, Questions.AnswerIdOf(tables, entity.Span, request), PutBacksFeature.ClosedReceiptsOf(row));
        }

        foreach (OwedItem message in pending.Where(item => item.Call.Key == entity && IsOfHandler(item) && IsUnhandled(tables, entity, item)))
        {
            AddNote(write, row, message.Id, message.ClosedReceipts);
        }

        if (back.AsOf != 0)
        {
            MarkSteps(write, back, pending);
        }
    }

    /// <summary>Whether an item that an entity has queued for itself goes to a handler, and not to a step or the runtime.</summary>
    public static bool IsOfHandler(OwedItem own) => own is { Queue: OwedQueues.Messages, Call.Message: { StepTag: 0, Name: not ['$', ..] } };

    public static bool HasNoEffect(Outcome outcome) => outcome is { ChangeCase: Outcome.ChangeOneofCase.None, CancelsCalls: false }
        && outcome.Timers.Count + outcome.Sends.Count + outcome.Collections.Count + outcome.Events.Count == 0;

    /// <summary>The count in the receipt of the item's first sending; null unless that was under way at the last put-back.</summary>
    public static uint? FindClosedReceipts(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, OwedItem item) =>
        Receipts.Find(tables, entity, NameOfNote(row, item.Id))?.ClosedReceipts;

    /// <summary>
    /// Call when a send is made. If its queued first answer or copy has been handled by now, that came too soon and may have been ignored.
    /// So the repeat does not share its receipt.
    /// </summary>
    public static void ForgetIfHandled(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem repeat)
    {
        if (PutBacksFeature.Find(tables, entity) is not { NotesWorkUnderWay: true } row)
        {
            return;
        }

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
        !origin.Receipt.IsEmpty && PutBacksFeature.Find(tables, entity) is { NotesWorkUnderWay: true } row
        && EffectIds.OfReceipt(origin.Receipt) is { } id && Receipts.Find(tables, entity, NameOfNote(row, id)) is not null;

    /// <summary>Whether the letter answers a step, and a put-back has undone the time in which it came and was given up.</summary>
    public static bool IsUndone(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead) =>
        StepsFeature.IsAnswer(dead.Item) && IsOfStep(dead.Item) && PutBacksFeature.Find(tables, entity) is { NotesWorkUnderWay: true } row
        && StepRequestsFeature.RangesOf(row).Any(range =>
            range.From <= dead.Item.Number && dead.GivenUpAt <= range.To >> StreamRequests.ClockCounterBits);

    private static byte[] NameOfNote(PutBackRow row, ByteString id) => Encoding.UTF8.GetBytes($"u{EffectIds.Decode(id)}#{row.Count}");

    private static void AddNote(in EntityWrite write, PutBackRow row, ByteString id, uint closedReceipts)
    {
        var note = new Receipt { Reply = new CallReply(), ClosedReceipts = closedReceipts };
        write.Tables.Put(EntityKeys.Owned(EntityTable.Receipts, write.Entity, NameOfNote(row, id)), note);
    }

    /// <summary>A child runs on through a put-back, so its parent has other means for it.</summary>
    private static bool IsOfStep(OwedItem item) =>
        item.Call.Message is { StepTag: not 0, Name: not StepItems.StartMessage } message && message.Name != StartedMessage;

    private static bool ComesBack(EntityTables tables, ByteString entity, OwedItem item) =>
        ErasedWork.MarkOf(tables, entity.Span, item) == 0 && (item.Call.AnswerToken != 0
            || (item.Queue == OwedQueues.Messages && item.Call.Key == entity && IsUnhandled(tables, entity, item)));

    private static bool IsUnhandled(EntityTables tables, ByteString entity, OwedItem own) =>
        Receipts.Find(tables, entity.Span, EffectIds.ReceiptOf(own).Span) is null;

    private static void MarkSteps(in EntityWrite write, PutBack back, OwedItem[] pending)
    {
        ByteString entity = write.Key;
        HashSet<ByteString> awaited = [.. back.Awaited.Select(work => ExportedRequests.AnswerIdOf(work, entity))];
        HashSet<ByteString> queued = [.. pending.Select(static item => item.Id)];
        foreach (OwedItem item in pending.Where(IsOfStep))
        {
            // A question whose time-out was handled is asked again, so its late reply belongs to the undone history.
            ByteString answer = ExportedRequests.AnswerIdOf(item);
            bool isUndone = awaited.Contains(answer) ? item.IsAnswered && !queued.Contains(answer) : item.IsUndone || item.Since >= back.AsOf;
            if (isUndone != item.IsUndone)
            {
                Mark(write, item, isUndone);
            }
        }
    }

    private static void Mark(in EntityWrite write, OwedItem item, bool isUndone)
    {
        StepsFeature.Forget(write.Tables, write.Entity, item);
        item.IsUndone = isUndone;
        write.Tables.Lanes.Replace(OwedKeys.Lane(write.Entity, item), item);
        if (item.Call.AnswerToken == 0)
        {
            // Its delivery may have begun, or may wait for longer than other receipts last.
            var origin = new Origin { Receipt = EffectIds.ReceiptOf(item) };
            Receipts.Record(write.Tables, write.Entity, write.Row, origin, new CallReply(), write.Context, isKept: true);
        }
    }
}
