using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Marks what is on its way to an entity from itself when it is put back, and may come a second time from the repeated work. No handler gets such
/// an undone answer or message. See docs/design/rewinds.md.
/// </summary>
internal static class WorkUnderWay
{
    private static readonly string StartedMessage = AnswerNames.AnswerName(StepItems.StartMessage);

    /// <summary>Call after the line's timers are set, and before its requests are queued.</summary>
    public static void Undo(in EntityWrite write, PutBack back, PutBackRow row, bool hasStagedTimers)
    {
        if (write.Context.MachineVersion < EntityVersions.Release06)
        {
            return;
        }

        (EntityTables tables, ByteString entity) = (write.Tables, write.Key);
        OwedItem[] owed = [.. OwedListing.ReadPendingOf(tables, entity)];
        OwedItem[] pending = [.. owed.Where(item => ComesBack(tables, entity, item))];
        var awaited = new AwaitedAnswers(write, back, pending);
        row.KeepsUndoneMessages = true;

        // Staged timers are too many to be read here, so anything may follow from them.
        MarkWorkOfHandlers(write, back, row, pending, awaited, hasStagedTimers ? null : RootsOfRepeatedWork(write, back, awaited));
        RuleOutRequeuedFirings(write, back, owed);
        (row.Clock, row.DeadRepeats) = (tables.Clock, 0);

        foreach (OwedItem item in back.AsOf == 0 ? [] : pending.Where(IsOfStep))
        {
            Mark(write, item, awaited.FindIsUndone(item) ?? (item.IsUndone || item.Since >= back.AsOf));
        }
    }

    /// <summary>Whether a request, its answer or an entity's own message is of a handler, and not of a step or the runtime.</summary>
    public static bool IsOfHandler(Message? message) => message is { StepTag: 0, Name: not ['$', ..] };

    /// <summary>Whether the item is a request that gets an answer, or is a message that the entity has yet to get from itself.</summary>
    public static bool ComesBack(EntityTables tables, ByteString entity, OwedItem item) =>
        ErasedWork.MarkOf(tables, entity.Span, item) == 0 && (item.Call.AnswerToken != 0
            || (item.Queue == OwedQueues.Messages && item.Call.Key == entity && IsUnhandled(tables, entity, item)));

    public static bool IsUnhandled(EntityTables tables, ByteString entity, OwedItem own) =>
        ReceiptTable.Find(tables, entity.Span, EffectIds.ReceiptOf(own).Span) is null;

    /// <summary>Whether the letter answers a step, and a put-back has undone the time in which it came and was given up.</summary>
    public static bool IsOfUndoneStep(EntityTables tables, ReadOnlySpan<byte> entity, DeadRow dead) =>
        StepsFeature.IsAnswer(dead.Item) && IsOfStep(dead.Item)
        && PutBacksFeature.Find(tables, entity) is { KeepsUndoneMessages: true } row
        && StepRequestsFeature.RangesOf(row).Any(range =>
            range.From <= dead.Item.Number && dead.GivenUpAt <= range.To >> StreamRequests.ClockCounterBits);

    /// <summary>A child runs on through a put-back, so its parent has other means for it.</summary>
    private static bool IsOfStep(OwedItem item) =>
        item.Call.Message is { StepTag: not 0, Name: not StepItems.StartMessage } message && message.Name != StartedMessage;

    /// <summary>A timer that is not due yet has caused nothing, and neither has an answer that is still to come.</summary>
    private static HashSet<string> RootsOfRepeatedWork(in EntityWrite write, PutBack back, AwaitedAnswers awaited)
    {
        ulong now = write.Context.Time.UnixMilliseconds;
        IEnumerable<TimerRow> overdue = back.Timers.Where(timer => timer.Due <= now || timer.FirstRun is not null);
        return [.. overdue.Select(static timer => timer.Cause).Concat(awaited.FindFetchedAgain()).Select(EffectIds.RootOf)];
    }

    /// <param name="repeatedRoots">Null if they are unknown.</param>
    private static void MarkWorkOfHandlers(
        in EntityWrite write, PutBack back, PutBackRow row, OwedItem[] pending, AwaitedAnswers awaited, HashSet<string>? repeatedRoots)
    {
        foreach (OwedItem item in pending.Where(static item => IsOfHandler(item.Call.Message)))
        {
            // The line may be from after the first time of what an earlier put-back repeats.
            bool mayComeTwice = repeatedRoots?.Contains(EffectIds.RootOf(item.Id)) != false || (row.Count > 1 && item.FirstRun is not null);
            bool isUndone = awaited.FindIsUndone(item) ?? (item.IsUndone || mayComeTwice || IsForgotten(back, item));

            // To drop the answer of another entity is the same as to have handled it just before the put-back.
            bool needsNoLetter = isUndone && !mayComeTwice && IsForgotten(back, item) && IsOfQuestion(write.Key, item);
            if (isUndone != item.IsUndone && !needsNoLetter)
            {
                UndoneMessages.NoteChange(write, item, isUndone);
            }

            Mark(write, item, isUndone);
        }
    }

    /// <summary>Whether it may be the second half of a transfer whose first half the import undoes.</summary>
    private static bool IsForgotten(PutBack back, OwedItem item) =>
        back.ForgetsSince != 0 && UnsentMessages.IsYounger(item, back.ForgetsSince) && UnsentMessages.IsAmongEntities(item);

    private static bool IsOfQuestion(ByteString entity, OwedItem item) =>
        item.Call.Key != entity || item.Call.Message is { Answer: not null } or { Parts.Count: > 0 };

    /// <summary>A repeating timer's firing that was given up and requeued is a message, beside which the line's timer would fire.</summary>
    private static void RuleOutRequeuedFirings(in EntityWrite write, PutBack back, OwedItem[] owed)
    {
        ByteString entity = write.Key;
        foreach (OwedItem firing in owed.Where(static item => item is { Queue: OwedQueues.Timers, Call.Origin: null }))
        {
            if (back.Timers.Any(timer => EffectIds.OfFiring(entity.Span, timer) == firing.Id))
            {
                ReceiptTable.RuleOut(write, firing, new CallReply());
            }
        }
    }

    private static void Mark(in EntityWrite write, OwedItem item, bool isUndone)
    {
        if (isUndone == item.IsUndone)
        {
            return;
        }

        StepsFeature.Forget(write.Tables, write.Entity, item);
        item.IsUndone = isUndone;
        write.Tables.Lanes.Replace(OwedKeys.Lane(write.Entity, item), item);
        if (item.Call.AnswerToken == 0)
        {
            ReceiptTable.RuleOut(write, item, new CallReply());
        }
    }
}
