using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Schedules;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Scheduling.Limits;
using ActorPhysics.Entities.Types;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>
/// Attempts timers and messages. A timer goes straight to its entity, and a message through the node's own client.
/// Thread-safe.
/// </summary>
internal sealed class EntityDeliverer(EntityCaller caller, EntityTypes types)
{
    private const string InDoubt = "It is older than the entity's receipts, and may have been handled.";
    private const string Unsent = "A put-back of both entities has undone the request.";

    /// <summary>It does not throw.</summary>
    /// <param name="earlyReply">See <see cref="EarlyDeliveries.TakeReplyAsync"/>.</param>
    /// <param name="home">The shard whose scheduler makes the attempt; null if its replica has gone.</param>
    public async Task<AttemptResult> AttemptAsync(Attempt attempt, Task<CallReply?> earlyReply, EntityShard? home)
    {
        OwedItem item = attempt.Item;
        if (TransactionResults.IsOrder(item.Call) || GateMessages.IsOne(item))
        {
            return await TellMachineAsync(attempt).ConfigureAwait(false);
        }

        // A dead letter in doubt comes back as inherited, and only by 'requeue --force'.
        if (!item.IsInherited && JobMessages.IsHold(item.Call.Message) && types.Find(attempt.Owner)?.State == typeof(JobState))
        {
            return GiveUpInDoubt(item, JobMessages.ReasonOfHold(item.Call.Message));
        }

        EntityCall call = CallOf(attempt);
        TimeSpan timeout = caller.AllowBreakpoints(attempt.Policy.Timeout);
        AttemptResult result;
        try
        {
            CallReply? reply = await earlyReply.WaitAsync(timeout, caller.Clock, CancellationToken.None).ConfigureAwait(false);
            if (reply is null && attempt.Followers.Count > 0 && await TrySendRunAsync(attempt, timeout).ConfigureAwait(false) is { } ofRun)
            {
                return ofRun;
            }

            if (home is not null && attempt.IsLocal && call.Origin.TimerToken != 0)
            {
                reply = await FireAsync(home, call, timeout).ConfigureAwait(false);
            }

            reply ??= await SendAsync(call, timeout).ConfigureAwait(false);
            result = ResultOf(attempt, reply);
        }
        catch (RequestRefusedException refusal) when (AwaitsUpgrade(call, refusal))
        {
            result = AttemptResult.Postponed();
        }
        catch (Exception fault)
        {
            result = AttemptResult.Failed(DeadLetters.Describe(item, fault.Message)) with { Fault = fault };
        }

        result = await GiveUpIfDueAsync(attempt, result).ConfigureAwait(false);
        result.Settlement.DoubtsRun = attempt.Followers.Count > 0;
        return result;
    }

    /// <summary>Returns false if a shard has not answered. A later round of the audit tries again.</summary>
    public async Task<bool> CheckAsync(TicketCheck check, TimeSpan timeout)
    {
        try
        {
            Reply<ReadOnlyMemory<byte>> status = await caller.AskShardAsync(check.Query, timeout, CancellationToken.None).ConfigureAwait(false);
            if (check.RepairFor(TicketStatus.Parser.ParseFrom(status.Result.Span)) is { } repair)
            {
                await caller.AskShardAsync(repair, timeout, CancellationToken.None).ConfigureAwait(false);
            }

            return true;
        }
        catch (Exception fault) when (fault is RequestException or ObjectDisposedException)
        {
            return false;
        }
    }

    public static AttemptResult ResultOf(Attempt attempt, CallReply reply)
    {
        OwedItem item = attempt.Item;
        switch (reply.Kind)
        {
            case ReplyKind.Done or ReplyKind.Refused when Questions.IsQuestion(item) && reply.IsRecorded:
                return new AttemptResult(Questions.SettlementOf(reply), DeliveryOutcome.Delivered);
            case ReplyKind.Done:
                return AttemptResult.Done();
            case ReplyKind.Refused:
                return GiveUp(DescribeRefusal(item, reply.Reason), KeptLetters.IsRefusalOfErased(reply));
            case ReplyKind.Unsent:
                return new AttemptResult(new Settlement { IsUnsent = true, Reason = Unsent }, DeliveryOutcome.Delivered);
            case ReplyKind.Outside:
                return AttemptResult.Held(leaves: attempt.PutBack!.Id);
            case ReplyKind.Fenced:
                // The next attempt follows this settlement, which only a message that still exists gets.
                var fenced = new Settlement { Kind = SettlementKind.Retry, Fence = reply.Fence };
                return AttemptResult.Postponed() with { Settlement = fenced, GoesOnAtOnce = true };
            case ReplyKind.NoRoom:
                var pause = TimeSpan.FromMilliseconds(reply.RetryAfterMs);
                AttemptResult later = AttemptResult.Postponed() with { RetryAfter = pause };
                return SentAt(later, Math.Min(reply.Time, attempt.BeganAt.UnixMilliseconds));
            case ReplyKind.TooEarly when item.Call.NotBefore - reply.Time > 2 * ClockSkew.MaxMs:
                return AttemptResult.Postponed(SettlementKind.Early);
            case ReplyKind.TooEarly:
                return AttemptResult.Postponed() with { RetryAfter = TimeSpan.FromMilliseconds(item.Call.NotBefore - reply.Time) };
            case ReplyKind.TooOld when attempt.IsFirst:
                return SentAt(AttemptResult.Postponed(), reply.Time);
            case ReplyKind.TooOld:
                return GiveUpInDoubt(item, reply.Reason.Length > 0 ? reply.Reason : InDoubt);
            default:
                // The receiver had no receipt when this attempt began, by whichever clock.
                ulong began = attempt.BeganAt.MillisecondsSince(new LogTime(2 * ClockSkew.MaxMs));
                bool waits = reply.Failure == (uint)EntityFailure.SetAside || WaitsForBuild(item.Call, reply);
                AttemptResult failed = waits ? AttemptResult.Postponed() : AttemptResult.Failed("");
                failed.Settlement.Reason = DeadLetters.Describe(item, reply.Reason);
                failed.Settlement.IsRefusedByErased = reply.IsErased;
                return SentAt(failed, began);
        }
    }

    /// <param name="last">Of the attempt that gives the message up.</param>
    /// <param name="verdict">What the receiver's shard has answered to <see cref="Attempt.ToClose"/>.</param>
    public static AttemptResult ResultOfClose(Attempt attempt, AttemptResult last, ReadOnlySpan<byte> verdict) => (Verdict)verdict[0] switch
    {
        Verdict.Done => GiveUp(last.Settlement.Reason, last.Settlement.IsRefusedByErased || verdict is [_, KeptLetters.ClosedByErased]),

        // The next attempt fetches the reply.
        Verdict.Conflict when Questions.IsQuestion(attempt.Item) => AttemptResult.Postponed(),
        Verdict.Conflict => AttemptResult.Done(),
        Verdict.Frozen => AttemptResult.Postponed(),
        _ => ResultOf(attempt, new CallReply { Kind = ReplyKind.TooOld }),
    };

    /// <summary>The refusal may be that of an earlier attempt which gave the message up, and whose end was lost.</summary>
    private static string DescribeRefusal(OwedItem item, string reason) => reason switch
    {
        DeadLetters.UnknownReason when item.LastFailure.Length > 0 => DeadLetters.Describe(item, $"{reason} It had failed so: {item.LastFailure}"),
        _ when reason.StartsWith(DeadLetters.Describe(item, ""), StringComparison.Ordinal) => reason,
        _ => DeadLetters.Describe(item, reason),
    };

    private static AttemptResult GiveUp(string reason, bool isRefusedByErased)
    {
        AttemptResult dead = AttemptResult.Dead(reason);
        dead.Settlement.IsRefusedByErased = isRefusedByErased;
        return dead;
    }

    private static AttemptResult GiveUpInDoubt(OwedItem item, string reason)
    {
        AttemptResult dead = AttemptResult.Dead(DeadLetters.Describe(item, reason));
        dead.Settlement.IsInDoubt = true;
        return dead;
    }

    /// <summary>A step or a schedule that this build lacks is never given up, since a rollback may last for days.</summary>
    private static bool WaitsForBuild(EntityCall call, CallReply reply) => reply.Failure == (uint)EntityFailure.UnknownRequest
        && (call.Message is { Name: StepDue.MessageName } or { StepTag: not 0, Answer: not null } || StepSignal.IsName(call.Message.Name)
            || call.Message.Name == StepItems.EraseMessage
            || Ascii.Equals(EntityRequests.TypeOf(call.Key.Span), ScheduleEntity.TypeName));

    private static AttemptResult SentAt(AttemptResult result, ulong time)
    {
        result.Settlement.SentAt = time;
        return result;
    }

    private AttemptResult GiveUpTimer(Attempt attempt, AttemptResult last)
    {
        AttemptResult dead = AttemptResult.Dead(last.Settlement.Reason);
        ulong after = Math.Max(attempt.BeganAt.UnixMilliseconds, attempt.Item.Call.NotBefore);
        if (attempt.Item.Call.Schedule is { } schedule && Calendar.TryFindNext(schedule, after, out ulong due))
        {
            dead.Settlement.NextDue = due;
        }

        // Without a next time, this node may be unable to read the calendar.
        if (attempt.Item.Call.Schedule is null || dead.Settlement.NextDue != 0)
        {
            dead.Settlement.Missed = Periods.MissedBy(attempt.Item.Call, types.Find(attempt.Owner), after);
        }

        return dead;
    }

    private EntityCall CallOf(Attempt attempt)
    {
        OwedItem item = attempt.Item;
        EntityCall call = item.Call.Origin is not null ? item.Call.Clone() : new EntityCall
        {
            Key = item.Call.Key,
            Message = item.Call.Message,
            AnswerToken = item.Call.AnswerToken,
            Origin = attempt.ToOrigin(),
            Queued = QueuedOf(attempt),
        };
        call.Settles = attempt.IsLocal ? new LaneItem { Lane = attempt.Lane, Number = item.Number } : null;
        return call;
    }

    private Queued QueuedOf(Attempt attempt)
    {
        OwedItem item = attempt.Item;
        Queued queued = attempt.Owner.SequenceEqual(item.Call.Key.Span)
            ? new Queued
            {
                Number = item.Number,
                AfterErasure = item.AfterErasure,
                OutlastsErasure = item.OutlastsErasure,
            }
            : new Queued { Since = SinceOf(attempt), UnsentSince = item.UnsentSince };
        queued.NeedsEntity = DeletedEntities.IsNeededBy(attempt.Owner, item);
        queued.PutBack = attempt.PutBack?.Id ?? 0;
        queued.StaysInside = attempt.StaysInside;
        queued.Fence = attempt.Row.Fence;
        return queued;
    }

    /// <summary>What a put-back repeats may first have been sent before its receiver's erasure.</summary>
    private ulong SinceOf(Attempt attempt) => attempt switch
    {
        _ when IsChosenByJob(attempt) => LateMessages.SinceOfJob,
        { Item: { MayRepeat: true, ClosedReceipts: 0 }, PutBack: { } back } => Math.Min(attempt.Item.Since, back.AsOf),
        _ => attempt.Item.Since,
    };

    /// <summary>If the shard turns the timer away, the client follows the entity or waits for room.</summary>
    private async Task<CallReply> FireAsync(EntityShard home, EntityCall timer, TimeSpan timeout)
    {
        const string Late = "The entity has not handled its timer in time.";
        long began = caller.Clock.GetTimestamp();
        try
        {
            Task<CallReply?> handled = TimerDelivery.SendAsync(home, timer, timeout);
            if (await handled.WaitAsync(timeout, caller.Clock, CancellationToken.None).ConfigureAwait(false) is { } own)
            {
                return own;
            }
        }
        catch (TimeoutException)
        {
            throw new RequestTimedOutException(Late);
        }

        TimeSpan left = timeout - caller.Clock.GetElapsedTime(began);
        return left > TimeSpan.Zero
            ? await SendAsync(timer, left).ConfigureAwait(false)
            : throw new RequestTimedOutException(Late);
    }

    /// <summary>
    /// A leader of release 0.6.0 refuses a job's message that must not create its receiver. Without that mark it could
    /// bring a deleted entity back, so it waits for an upgraded leader. So does that of an entity that was put back.
    /// </summary>
    private static bool AwaitsUpgrade(EntityCall call, RequestRefusedException refusal) =>
        refusal.Outcome == ResponseOutcome.BadRequest && call.Queued is { NeedsEntity: true } or { PutBack: not 0 };

    private async ValueTask<CallReply> SendAsync(EntityCall call, TimeSpan timeout) => CallReply.Parser.ParseFrom(
        (await caller.SendAsync(call, timeout, CancellationToken.None).ConfigureAwait(false)).Result.Span);

    /// <summary>Null if the head must travel alone.</summary>
    private async Task<AttemptResult?> TrySendRunAsync(Attempt head, TimeSpan timeout)
    {
        EntityCall call = CallOf(head);
        call.Followers = new Followers { Rows = { head.Followers.Select(CallOf) } };
        Reply<ReadOnlyMemory<byte>> response;
        try
        {
            response = await caller.SendAsync(call, timeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RequestRefusedException refusal) when (refusal.Outcome == ResponseOutcome.TooLarge
            || call.Followers.Rows.Append(call).Any(each => AwaitsUpgrade(each, refusal)))
        {
            return null;
        }

        RunReplies replies = RunReplies.Parser.ParseFrom(response.Result.Span);
        AttemptResult result = await GiveUpIfDueAsync(head, ResultOf(head, replies.Rows[0])).ConfigureAwait(false);
        result.Settlement.DoubtsRun = replies.IsIncomplete || EntityCaller.HasOpenCopies(response);
        List<AttemptResult> followers = [];
        foreach ((Attempt follower, CallReply reply) in head.Followers.Zip(replies.Rows.Skip(1)))
        {
            // Only as the head of its lane does a message know whether it is in doubt.
            if (reply.Kind != ReplyKind.TooOld)
            {
                followers.Add(await GiveUpIfDueAsync(follower, ResultOf(follower, reply)).ConfigureAwait(false));
            }
        }

        return result with { Followers = followers };
    }

    private async ValueTask<AttemptResult> GiveUpIfDueAsync(Attempt attempt, AttemptResult result)
    {
        bool givesUp = result.Settlement is { Kind: SettlementKind.Dead, IsInDoubt: false }
            || (result.Outcome == DeliveryOutcome.Failed && attempt.IsLast);
        if (!givesUp)
        {
            return result;
        }

        return attempt.Item.Call.Origin is null ? await CloseAsync(attempt, result).ConfigureAwait(false) : GiveUpTimer(attempt, result);
    }

    /// <summary>False once an operator has requeued the message.</summary>
    private bool IsChosenByJob(Attempt attempt) => attempt.Item.ClosedReceipts == 0 && types.Find(attempt.Owner)?.State == typeof(JobState);

    /// <summary>Delivers a message for which no handler runs. It is never given up.</summary>
    private async Task<AttemptResult> TellMachineAsync(Attempt attempt)
    {
        try
        {
            EntityCall order = attempt.Item.Call;
            EntityRequest command = GateMessages.IsOne(attempt.Item)
                ? GateMessages.CommandOf(attempt.Item)
                : new EntityRequest { Key = order.Key, EraseResult = ResultLink.Parser.ParseFrom(order.Message.Json) };
            await caller.AskShardAsync(command, attempt.Policy.Timeout, CancellationToken.None).ConfigureAwait(false);
            return AttemptResult.Done();
        }
        catch (Exception fault)
        {
            return AttemptResult.Failed(DeadLetters.Describe(attempt.Item, fault.Message)) with { Fault = fault };
        }
    }

    /// <summary>A message is given up only once its receiver has ruled out every copy. A requeue can then deliver it at any age.</summary>
    private async Task<AttemptResult> CloseAsync(Attempt attempt, AttemptResult last)
    {
        try
        {
            EntityRequest close = attempt.ToClose(last.Settlement.Reason);
            Reply<ReadOnlyMemory<byte>> verdict =
                await caller.AskShardAsync(close, attempt.Policy.Timeout, CancellationToken.None).ConfigureAwait(false);
            return ResultOfClose(attempt, last, verdict.Result.Span);
        }
        catch (Exception fault)
        {
            return AttemptResult.Failed(last.Settlement.Reason) with { Fault = fault };
        }
    }
}
