using System.Text;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// What is on its way to an entity from itself when it is put back, and may come a second time from the repeated work. The answer to an undone
/// step reaches no handler. Anything else shares its receipt with its repeat. See docs/design/repair.md.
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
        foreach (OwedItem item in pending.Where(IsOfHandler))
        {
            // It never expires, because the entity may be paused for days.
            var note = new Receipt { Reply = new CallReply(), ClosedReceipts = item.ClosedReceipts };
            tables.Put(EntityKeys.Owned(EntityTable.Receipts, entity.Span, NameOfNote(row, item)), note);
        }

        if (back.AsOf != 0)
        {
            MarkSteps(write, back, pending);
        }
    }

    /// <summary>Whether this is an entity's message to itself, or an answer, that goes to a handler.</summary>
    public static bool IsOfHandler(OwedItem own) => own.Call is { AnswerToken: 0, Message: { StepTag: 0, Name: not ['$', ..] } };

    public static bool HasNoEffect(Outcome outcome) => outcome is { ChangeCase: Outcome.ChangeOneofCase.None, CancelsCalls: false }
        && outcome.Timers.Count + outcome.Sends.Count + outcome.Collections.Count + outcome.Events.Count == 0;

    /// <summary>The count in the receipt of the item's first sending; null unless that was under way at the last put-back.</summary>
    public static uint? FindClosedReceipts(EntityTables tables, ReadOnlySpan<byte> entity, PutBackRow row, OwedItem item) =>
        Receipts.Find(tables, entity, NameOfNote(row, item))?.ClosedReceipts;

    /// <summary>Whether the letter answers a step, and a put-back has undone the time in which it came and was given up.</summary>
    public static bool IsUndone(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead) =>
        StepsFeature.IsAnswer(dead.Item) && IsOfStep(dead.Item) && PutBacksFeature.Find(tables, entity) is { NotesWorkUnderWay: true } row
        && StepRequestsFeature.RangesOf(row).Any(range =>
            range.From <= dead.Item.Number && dead.GivenUpAt <= range.To >> StreamRequests.ClockCounterBits);

    private static byte[] NameOfNote(PutBackRow row, OwedItem item) => Encoding.UTF8.GetBytes($"u{EffectIds.Decode(item.Id)}#{row.Count}");

    /// <summary>A child runs on through a put-back, so its parent has other means for it.</summary>
    private static bool IsOfStep(OwedItem item) =>
        item.Call.Message is { StepTag: not 0, Name: not StepItems.StartMessage } message && message.Name != StartedMessage;

    private static bool ComesBack(EntityTables tables, ByteString entity, OwedItem item) =>
        ErasedWork.MarkOf(tables, entity.Span, item) == 0 && (item.Call.AnswerToken != 0
            || (item.Queue == OwedQueues.Messages && item.Call.Key == entity
                && Receipts.Find(tables, entity.Span, EffectIds.ReceiptOf(item).Span) is null));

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
