using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// A call with a <see cref="KeyDoubt"/> gets no attempt until an operator forces it. It stays in its lane, so that it keeps its order, its name and
/// its deadline. So does a message of an entity that was put back, since its receiver was not. Invariant: one dead letter without data stands for
/// each held item that is not ending. See docs/design/scheduler.md.
/// </summary>
internal static class HeldCalls
{
    // These are replicated state, so they cannot change.
    private const string ReasonOfSkip = "Held: its timer has skipped periods that may have run under other keys before a restore or put-back. "
        + "Drop it or requeue it with --force. More follow until 'entities confirm'.";

    private const string ReasonOfOrderOrClock = "Held: it repeats one of several requests without IHasSubject, depends on Now, or follows from work "
        + "in doubt. Its key may be wrong. Drop it, or requeue it with --force.";

    private const string ReasonOfOtherHistory = "Held: it was under way in a backup of another cluster, or from before a restore. Drop it if its "
        + "receiver's state has had it, or else requeue it with --force.";

    public static bool IsLetter(DeadRow dead) => dead is { IsInDoubt: true, Item.HeldAs.IsEmpty: false };

    /// <summary>Has an item of an entity that was put back held, unless the doubt is none.</summary>
    public static void RaiseDoubt(OwedItem item, KeyDoubt doubt)
    {
        if (doubt != KeyDoubt.None)
        {
            item.HeadStartMs = HeadStart.Combine(item.HeadStartMs, HeadStart.InDoubt(doubt) | HeadStart.PutBackMark);
        }
    }

    /// <param name="call">It has its place in its lane, and is not stored yet.</param>
    public static void HoldIfInDoubt(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem call)
    {
        if (!MustHold(tables, context, entity, call))
        {
            KeepFirstAge(tables, context, entity, call);
            return;
        }

        // A put-back can queue one id twice, and neither call's dead letter may replace that of the other.
        call.HeldAs = EffectIds.Derive(call.Id, $"held {call.Number}");
        var letter = new OwedItem
        {
            Id = call.HeldAs,
            HeldAs = call.HeldAs,
            Queue = call.Queue,
            Call = new EntityCall { Key = call.Call.Key, Message = new Message { Name = call.Call.Message.Name } },
            Since = call.Since,
            Number = call.Number,
            Position = call.Position,
            IsUnordered = call.IsUnordered,
            HeadStartMs = context.MachineVersion >= EntityVersions.Release06 ? call.HeadStartMs & HeadStart.PutBackMark : 0,
        };
        string reason = IsOfOtherHistory(tables, context, entity, call)
            ? ReasonOfOtherHistory
            : FindReasonOfSkip(tables, entity, call) ?? ReasonOf(call, context.MachineVersion);
        var hold = new Settlement { Reason = DeadLetters.Describe(call, reason), IsInDoubt = true };
        DeadLetters.Add(tables, entity, letter, hold, context.Time);
    }

    /// <summary>The call or message for which the letter stands.</summary>
    public static OwedItem? FindHeld(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem letter)
    {
        byte[] lane = OwedKeys.Lane(entity, letter);
        return tables.Find(OwedKeys.Item(lane, letter.Position), OwedItem.Parser) ?? tables.Lanes.Find(lane)?.Head;
    }

    /// <summary>The sentences by which an operator tells the letters of one handler apart. They are not stored.</summary>
    public static string Identify(OwedItem letter, OwedItem? held)
    {
        string place = letter.IsUnordered ? "" : $" It is number {letter.Position + 1} in its sender's order.";
        return held is null || letter.Queue == OwedQueues.Messages ? place : $"{place} It would have the key {EffectIds.Decode(held.Id)}.";
    }

    public static void RemoveLetter(EntityTables tables, ReadOnlySpan<byte> lane, OwedItem call)
    {
        if (!call.HeldAs.IsEmpty)
        {
            DeadLetters.Remove(tables, OwedKeys.Dead(call.HeldAs.Span, EntityKeys.EntityOf(lane)));
        }
    }

    /// <summary>Cancels the letter's call, or lets it go out with all that follows from its answer.</summary>
    public static void Decide(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem letter, DeadLetterAction action)
    {
        byte[] laneKey = OwedKeys.Lane(entity, letter);
        byte[] itemKey = OwedKeys.Item(laneKey, letter.Position);
        if (action == DeadLetterAction.Drop && letter.Queue == OwedQueues.Messages)
        {
            DropMessage(tables, context, laneKey, itemKey);
        }
        else if (action == DeadLetterAction.Drop)
        {
            Sends.End(tables, FixedRules.OfDroppedWork(context), itemKey, Ending.Cancelled);
        }
        else if (tables.Find(itemKey, OwedItem.Parser) is { } follower)
        {
            Free(follower, letter, sentAt: 0);
            tables.Put(itemKey, follower);
        }
        else
        {
            LaneRow lane = tables.Lanes.Find(laneKey)!;
            Free(lane.Head, letter, context.Time.UnixMilliseconds);
            tables.Lanes.Retry(laneKey, lane, time: 0);
        }
    }

    /// <summary>When a message that a put-back repeats may first have reached another entity; 0 for other work.</summary>
    public static ulong FirstTimeOf(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item) =>
        item is { Queue: OwedQueues.Messages, FirstRun: { } first, Call.Message.Name: not ['$', ..] }
        && !entity.SequenceEqual(item.Call.Key.Span) && PutBacksFeature.WasPutBack(tables, entity)
            ? first.From
            : 0;

    private static bool MustHold(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item)
    {
        int machineVersion = context.MachineVersion;
        bool isInDoubt = HeadStart.DoubtOf(item.HeadStartMs) != KeyDoubt.None;
        if (OwedQueues.IsOfEntities(item.Queue))
        {
            bool isHarmless = item.Call.Message?.Name == StepItems.ProbeMessage;
            bool isTooOld = AgeOfRepeat(item, context.Time) >= ReceiptRules.KeyLifetimeMs;
            return (isInDoubt || isTooOld) && !isHarmless && LeavesPutBack(tables, machineVersion, entity, item);
        }

        // A requeue knows no version, and may bring back a call whose deadline has passed while it was held.
        return isInDoubt && (machineVersion >= EntityVersions.Release06 || !item.HeldAs.IsEmpty);
    }

    /// <summary>Only the messages of a line are older than the commit that queues them.</summary>
    private static bool IsOfOtherHistory(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item) =>
        item.Queue == OwedQueues.Messages && item.Since < context.Time.UnixMilliseconds
        && PutBacksFeature.Find(tables, entity) is { IsFromElsewhere: true };

    private static string? FindReasonOfSkip(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item)
    {
        KeyDoubt doubt = HeadStart.DoubtOf(item.HeadStartMs);
        return doubt.HasFlag(KeyDoubt.Order) && item.Repeats is null && SkippedPeriods.Cover(tables, entity, item.Id)
            ? ReasonOfSkip
            : null;
    }

    private static bool LeavesPutBack(EntityTables tables, int machineVersion, ReadOnlySpan<byte> entity, OwedItem message) =>
        machineVersion >= EntityVersions.Release06 && !entity.SequenceEqual(message.Call.Key.Span)
        && PutBacksFeature.WasPutBack(tables, entity);

    /// <summary>
    /// How long ago a message that a put-back repeats may first have been sent; 0 for other work. An exported question knows its time, and the
    /// runtime's own messages can be repeated at any age.
    /// </summary>
    private static ulong AgeOfRepeat(OwedItem item, LogTime now) => item switch
    {
        not { Queue: OwedQueues.Messages, SentAt: 0, Call.Message.Name: not ['$', ..] } => 0,
        { FirstRun: { } first } => Math.Max(1, now.MillisecondsSince(new LogTime(first.From))),
        _ => HeadStart.IsOfPutBack(item.HeadStartMs) ? HeadStart.LengthOf(item.HeadStartMs) : 0,
    };

    /// <summary>A repeated message may wait until its receiver has forgotten the first time. By its first age, the receiver then says so.</summary>
    private static void KeepFirstAge(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item)
    {
        if (AgeOfRepeat(item, context.Time) is > 0 and var ageMs && LeavesPutBack(tables, context.MachineVersion, entity, item))
        {
            item.SentAt = context.Time.UnixMilliseconds - Math.Min(ageMs, context.Time.UnixMilliseconds);
        }
    }

    /// <summary>No leader has attempted it, so even a head can leave without a settlement. A question gets an answer in doubt.</summary>
    private static void DropMessage(EntityTables tables, in ApplyContext context, byte[] laneKey, byte[] itemKey)
    {
        OwedItem? message = tables.Find(itemKey, OwedItem.Parser);
        if (message is null)
        {
            LaneRow lane = tables.Lanes.Find(laneKey)!;
            message = lane.Head;
            tables.Lanes.RemoveHead(context, laneKey, lane);
        }
        else
        {
            tables.Lanes.RemoveFollower(laneKey, message);
        }

        var dropped = new Settlement { Reason = "An operator has dropped the request, which may have been handled before the put-back." };
        Sends.Conclude(
            tables, FixedRules.OfDroppedWork(context), EntityKeys.EntityOf(laneKey), message, dropped, isDropped: true);
    }

    /// <param name="letter">Its head start has the marks that outlast the doubt.</param>
    private static void Free(OwedItem item, OwedItem letter, ulong sentAt)
    {
        item.HeldAs = ByteString.Empty;
        item.HeadStartMs = HeadStart.WithoutDoubt(item.HeadStartMs) | letter.HeadStartMs;

        // The hold may have outlasted the receiver's receipts.
        item.SentAt = item.Queue == OwedQueues.Messages ? sentAt : item.SentAt;
    }

    // The texts are replicated state, so they cannot change.
    private static string ReasonOf(OwedItem item, int machineVersion)
    {
        if (machineVersion >= EntityVersions.Release06
            && item.Repeats is null && HeadStart.DoubtOf(item.HeadStartMs) == KeyDoubt.Order)
        {
            return ReasonOfOrderOrClock;
        }

        string origin = HeadStart.DoubtOf(item.HeadStartMs) switch
        {
            _ when item.Repeats is { } undone => $"a request of {Describe(undone)} that a put-back has undone",
            KeyDoubt.Order => "one of several requests without IHasSubject",
            KeyDoubt.None when item.Queue == OwedQueues.Messages => "work that was due over a day ago",
            _ => "work from before the upgrade from 0.5.0",
        };
        string risk = item.Queue == OwedQueues.Messages ? "been handled before the put-back" : "had another idempotency key";
        return $"Held: it repeats {origin}, and may have {risk}. "
            + "Requeue it with --force to send it and what follows from it, or drop it to cancel it.";
    }

    private static string Describe(UndoneRequest request) =>
        ArchiveTime.Text(new LogTime(request.Time)) + (request.Id.IsEmpty ? "" : $" with the key {EffectIds.Decode(request.Id)}");
}
