using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>
/// Stores the rows of an export again. Each gets a new number or token, so nothing that the undone history has begun
/// can settle it. The shard's indexes and counts follow as for new rows.
/// </summary>
internal static class OwnedRows
{
    /// <summary>The shard's own business stays: places under a limit, and all that an erasure needs.</summary>
    public static bool OutlastsPutBack(OwedItem item) =>
        GateMessages.IsOne(item) || TransactionResults.IsOrder(item.Call)
        || item.Queue == OwedQueues.Erasures || item.Call.Message?.Name == StepItems.EraseMessage;

    /// <summary>An erasure follows these receipts to the results of transactions, which are not put back.</summary>
    public static bool OutlastsPutBack(ReadOnlySpan<byte> receipt) => receipt is [(byte)'t', ..];

    public static bool IsValid(ByteString row) => EntityRequests.Parse(OwnedRow.Parser, row.Span) switch
    {
        { Timer: { } timer } => EntityRequests.IsValidInPutBack(timer),
        { Pending: { Call.Origin: null } item } => IsValid(item),
        { Letter.Item: { } item } => IsValid(item),
        { Plain: { Name.Length: <= EntityRequests.MaxPositionBytes } plain } => IsValid(plain),
        _ => false,
    };

    /// <summary>What a put-back keeps of an item. The rest belongs to its place in a lane, or to an attempt.</summary>
    public static OwedItem Carried(OwedItem item) => new()
    {
        Id = item.Id,
        Queue = item.Queue,
        Call = item.Call,
        Since = item.Since,
        SentAt = item.SentAt,
        Attempts = item.Attempts + (item.Running is null ? 0u : 1u),
        LastFailure = item.LastFailure,
        Checkpoint = item.Checkpoint,
        LateSuccess = item.LateSuccess,
        Name = item.Name,
        OwnKey = item.OwnKey,
        LimitKey = item.LimitKey,
        Deadline = item.Deadline,
        Ending = item.Ending,
        IsUnordered = item.IsUnordered,
        IsInherited = item.IsInherited,
        IsAnswered = item.IsAnswered,
        IsIdempotent = item.IsIdempotent,
        IsUndone = item.IsUndone,
        ClosedReceipts = item.ClosedReceipts,
        ClosedAnswerReceipts = item.ClosedAnswerReceipts,
        Gather = item.Gather,
        GatherPlace = item.GatherPlace,
        AfterErasure = item.AfterErasure,
        OutlastsErasure = item.OutlastsErasure,
        MayBeLost = item.MayBeLost,
        NeedsEntity = item.NeedsEntity,
        Series = item.Series,
        Periods = item.Periods,
    };

    /// <param name="sender">Has the turns of the entity's items.</param>
    /// <param name="frozenAt">No entity of the put-back has got its receipts before this time.</param>
    public static void Add(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwnedRow row, EntityRow sender,
        ulong frozenAt)
    {
        switch (row)
        {
            case { Timer: { } timer }:
                AddTimer(tables, context, entity, timer);
                break;
            case { Pending: { } item }:
                OwedItem pending = Carried(item);
                pending.SentAt = pending.SentAt == 0 ? frozenAt : pending.SentAt;
                AddPending(tables, context, entity, pending, sender);
                break;
            case { Letter: { } letter }:
                AddLetter(tables, context, entity, letter);
                break;
            case { Plain.Table: (uint)EntityTable.Receipts }:
                AddReceipt(tables, context, entity, row.Plain);
                break;
            case { Plain.Table: (uint)EntityTable.StepAnswers }:
                tables.Store.Put(StepsFeature.KeyOf(entity), row.Plain.Value.Span);
                break;
            default:
                tables.Store.Put(
                    EntityKeys.Owned(EntityTable.Gathers, entity, row.Plain.Name.Span), row.Plain.Value.Span);
                break;
        }
    }

    private static void AddTimer(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer)
    {
        bool isDead = timer.IsDead;
        timer.IsRewound = timer.Name == StepItems.DelayTimer;
        if (timer.Name == StepItems.WatchTimer)
        {
            // A child outside the set may have told its end in the undone history, so its parent asks at once.
            timer.Due = context.Time.UnixMilliseconds;
        }

        TimerRows.Replace(tables, entity, timer, context.Time, isFired: isDead);
        if (isDead)
        {
            timer.IsDead = true;
            TimerRows.Save(tables, entity, timer);
        }
    }

    private static void AddPending(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, EntityRow sender)
    {
        item.MayRepeat = true;
        if (item.Gather != 0 && !tables.Store.TryGet(Questions.GatherKeyOf(entity, item.Gather), out _))
        {
            return;
        }

        if (item.Ending == Ending.None)
        {
            tables.Lanes.Add(
                context, entity, item, item.Queue == OwedQueues.Messages || item.IsUnordered ? sender : null);
            return;
        }

        // Its name may belong to a later call.
        item.Number = tables.Tick(context.Time);
        Settlement end = Sends.SettlementOf(item, item.Ending, mayHaveHappened: true);
        Sends.Conclude(tables, context, entity, item, LoggedAttempts.TakeBestEnd(item, end));
    }

    /// <summary>It has no place in its order, so only a forced requeue takes it.</summary>
    private static void AddLetter(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, DeadRow letter)
    {
        OwedItem item = Carried(letter.Item);
        if (item.Call.Origin is { } firing)
        {
            if (TimerRows.Find(tables, entity, firing.Timer) is not { IsDead: true } timer)
            {
                return;
            }

            firing.TimerToken = timer.Token;
        }

        item.Number = tables.Tick(context.Time);
        var end =
            new Settlement { Reason = letter.Reason, IsInDoubt = letter.IsInDoubt, HasLostReply = letter.IsAnswered };
        DeadLetters.Add(tables, entity, item, end, new LogTime(letter.GivenUpAt));
    }

    /// <summary>It lasts from now on, as the messages count as sent now.</summary>
    private static void AddReceipt(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, PlainRow row)
    {
        Receipt receipt = Receipt.Parser.ParseFrom(row.Value);
        receipt.Clock = Math.Min(receipt.Clock, tables.Clock);
        tables.Put(EntityKeys.Owned(EntityTable.Receipts, entity, row.Name.Span), receipt);
        if (row.Expires)
        {
            ulong expiry = context.Time.UnixMilliseconds
                + AutomaticReceipts.LifetimeOf(row.Name.Span, context.MachineVersion) + 1;
            ReceiptTable.AddSweep(tables, entity, row.Name.Span, expiry);
        }
    }

    private static bool IsValid(OwedItem item) =>
        item is { Id.Length: EffectIds.Bytes, Queue.Length: > 0, Call.Message: not null }
        and { Name.Length: <= EntityRequests.MaxNameBytes, Deadline: <= EntityRequests.MaxTime }
        and { Since: <= EntityRequests.MaxTime, SentAt: <= EntityRequests.MaxTime }
            and ({ Queue: not OwedQueues.Periods } or { Periods: not null })
        && EntityRequests.IsKey(item.Call.Key.Span) && !OutlastsPutBack(item);

    private static bool IsValid(PlainRow row) => (EntityTable)row.Table switch
    {
        EntityTable.Receipts => row.Name.Span is [not byte.MaxValue, ..]
            && EntityRequests.Parse(Receipt.Parser, row.Value.Span) is { Reply: not null },
        EntityTable.StepAnswers => EntityRequests.Parse(WaitEnds.Parser, row.Value.Span) is not null,
        EntityTable.Gathers when row.Name.Length == sizeof(ulong) =>
            EntityRequests.Parse(GatherRow.Parser, row.Value.Span) is { Item: { } answers } && IsValid(answers),
        EntityTable.Gathers =>
            row.Name.Length == 2 * sizeof(ulong) && EntityRequests.Parse(Message.Parser, row.Value.Span) is not null,
        _ => false,
    } && row.Table <= byte.MaxValue;
}
