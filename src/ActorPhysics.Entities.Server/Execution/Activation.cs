using ActorPhysics.Core;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>
/// The calls that wait for one entity on this node. It reads the local replica's state, runs a batch of handlers, and has the shard commit or confirm their
/// outcomes. Invariant: no handler's reply leaves before that, so the local state may be stale and another node may have an activation too.
/// Used on the replica's loop.
/// </summary>
internal sealed class Activation(EntityShard shard, ByteString key) : ITimerTarget
{
    private const int MaxWaitingCalls = 256;
    private const int MaxRowBytes = 4 * 1024 * 1024;
    public const uint LongestHoldMs = 5000;

    // The batch or load under way is about the first ones.
    private readonly List<PendingCall> _calls = [];
    private bool _isBusy;
    private Batch? _running;
    private Hold? _hold;
    private HeldRetry? _retry;

    // Ends the running batch, or the hold.
    private TimerHandle _timeout;

    public ByteString Key => key;

    public EntityShard Shard => shard;

    private EntityRuntime Runtime => shard.Runtime;

    public bool TryAdd(PendingCall call)
    {
        foreach (PendingCall waiting in _calls)
        {
            if (call.Call.Followers is null && waiting.TryJoin(call))
            {
                return true;
            }
        }

        if (call.Call.Load is { Yields: true } load && FindRival(load) is { } rival)
        {
            byte[] refusal = EntityRequests.Encode(new EntityRow
            {
                HeldBy = rival.Name,
                HasHolds = shard.HasHolds,
                MachineVersion = shard.Leader?.Engine.State.MachineVersion ?? 0,
            });
            Runtime.Replies.Respond(call, new PeerAnswer(ResponseOutcome.Ok, refusal, ""));
            return true;
        }

        if (_calls.Count >= MaxWaitingCalls && (_retry is null || call.Call.Load is null))
        {
            return false;
        }

        if (call.Call.Followers is null)
        {
            _calls.Add(call);
        }
        else
        {
            // Followers leave half of the queue to clients and to other lanes.
            _calls.AddRange(new MessageRun(Runtime.Replies, call, room: (MaxWaitingCalls / 2) - _calls.Count).Calls);
        }

        if (_isBusy)
        {
            return true;
        }

        if (shard.Leader?.Prefetcher is null)
        {
            Continue();
        }
        else
        {
            ContinueAfterPrefetch(call.Origin);
        }

        return true;
    }

    public void Release(ulong transaction)
    {
        // Nobody would release the hold of a copy that still waits.
        _calls.FindAll(each => each.Call.Load?.Transaction == transaction).ForEach(copy => copy.Call.Load.DurationMs = 0);
        if (_hold?.Transaction == transaction)
        {
            shard.Loop.CancelTimer(_timeout);
            Continue();
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _running?.Transaction?.Root.Release();
        if (_running?.Abandon() is { } stuck)
        {
            // Most callers have given up by now, and their calls never reach an outcome.
            Report(stuck, new Outcome(), ReplyKind.Failed, HandlerRun.TimedOut(), stateBytes: 0);
        }

        Continue();
    }

    public void OnBatchEnded(Batch batch)
    {
        if (batch != _running)
        {
            return;
        }

        _running = null;
        shard.Loop.CancelTimer(_timeout);
        if (batch.ClaimFailure is { } problem)
        {
            EndFirst(1, PeerAnswer.Failed(ResponseOutcome.Unavailable, problem));
        }

        if (batch.HasFailedRead || batch.ClaimFailure is not null || batch.Transaction is { HasYielded: true })
        {
            EndAttempt(batch, hasCollided: batch.Transaction is { HasYielded: true });
            return;
        }

        Offer? others = batch.Transaction?.End();
        ReplicaActor? replica = shard.Leader;
        bool mustStore = false;
        int rows = 0;
        for (int i = 0; i < batch.Results.Count; i++)
        {
            PendingCall call = batch.Calls[i];
            Outcome outcome = batch.Commit.Outcomes[i];
            outcome.Reply = call.HasKey ? FilterRefusals.ToStored(outcome.Reply) : outcome.Reply;
            RepeatCheck.Mark(Runtime, call, outcome.Reply);
            KeyOwner.Record(outcome.Reply, outcome.Origin);
            EffectWatch.MarkIfOnlyRead(outcome);
            outcome.Reply.LeavesKeyFree = batch.MachineVersion >= EntityVersions.Release07
                && call.LeavesKeyFree(outcome);
            outcome.Reply = !call.IsUnqueued && call.MustStore(outcome) ? outcome.Reply : null;
            outcome.Settles = batch.ItemSettledBy(i);
            mustStore |= outcome.Reply is not null;
            rows += batch.HasClients ? 0 : DeliveryWindow.RowsOf(outcome);
        }

        if (replica is not null && OvertakesLastErasure(batch, replica))
        {
            OnAnswered(batch, PeerAnswer.Failed(ResponseOutcome.Overloaded, "the entity has yet to handle the message of its last erasure"));
            return;
        }

        batch.Commit.Version = Runtime.NewVersion();
        EntityRequest request = mustStore ? new() { Key = key, Commit = batch.Commit } : new() { Key = key, Check = batch.Commit };
        if (batch.Claims is not [] || others is not null)
        {
            _ = new JointCommit(shard, request, answer => OnAnswered(batch, answer)).RunAsync(batch.Claims, others);
        }
        else if (rows >= DeliveryWindow.LargeRows)
        {
            shard.AskInTurn(request, rows, answer => OnAnswered(batch, answer));
        }
        else
        {
            shard.Ask(request, answer => OnAnswered(batch, answer));
        }
    }

    /// <summary>The hold of another transaction for which a load would have to wait; null if there is none.</summary>
    public Hold? FindRival(Hold load) => _calls.Select(static each => each.Call.Load).Prepend(_hold)
        .FirstOrDefault(each => each is { DurationMs: > 0 } && each.Transaction != load.Transaction);

    private static bool LacksRoom(PeerAnswer answer) =>
        answer.Outcome == ResponseOutcome.Overloaded || answer.Code == RefusalCode.QuotaReached;

    private static bool MayBeCausedByOne(Batch batch, PeerAnswer answer) =>
        answer.Outcome is ResponseOutcome.TooLarge or ResponseOutcome.BadRequest or ResponseOutcome.Overloaded
        || (answer.Outcome == ResponseOutcome.Unavailable
            && EntityRequests.VersionOf(new EntityRequest { Commit = batch.Commit }) > batch.MachineVersion);

    /// <summary>An erasure may have sent its entity an anonymous state, which a second one would turn into a dead letter.</summary>
    private bool OvertakesLastErasure(Batch batch, ReplicaActor replica)
    {
        // An erasure ends its batch. One that comes by the entity's own message would wait for itself.
        return batch.Commit.Outcomes[^1].Erases
            && batch.Calls[batch.Results.Count - 1].Call.Queued is not { Number: not 0 }
            && replica.ReadState(state => ErasedWork.IsOwnMessageDue(((EntityMachine)state.Machine).Tables, key));
    }

    private void OnAnswered(Batch batch, PeerAnswer answer)
    {
        int count = batch.Taken;
        if (batch.Results.Count > 1 && MayBeCausedByOne(batch, answer))
        {
            _calls.GetRange(0, count).ForEach(call => call.RunsAlone = true);
        }
        else if (_calls[0].IsEarlyAnswer && answer is not { IsDone: true, Result.Span: [(byte)Verdict.Done] })
        {
            // It comes again from its lane. The receipts tell what became of the other calls.
            EndFirst(answer.IsDone ? 1 : count, answer);
        }
        else if (!answer.IsDone && count == 1 && _calls[0].IsDelivery && LacksRoom(answer))
        {
            // Its client would run the handler again and again, and hold a slot meanwhile.
            CallReply later = Runtime.Storms.Review(batch, batch.Postpone(answer.Detail), shard.Loop.Now);
            Runtime.Replies.Respond(_calls[0], later, isRecorded: false);
            _calls.RemoveAt(0);
        }
        else if (!answer.IsDone)
        {
            // The callers follow the leader or the key, and their receipts tell what became of a commit in doubt.
            EndFirst(count, answer);
        }
        else if (answer.Result.Span is [(byte)Verdict.TimerGone])
        {
            Runtime.Replies.Respond(_calls[0], new CallReply(), isRecorded: true);
            _calls.RemoveAt(0);
        }
        else if (answer.Result.Span is [(byte)Verdict.Done])
        {
            Runtime.Log.Distrust(batch.Type);
            Runtime.States.Put(key, batch.Version, batch.State);
            for (int i = 0; i < batch.Results.Count; i++)
            {
                (CallReply reply, Exception? fault, int stateBytes) = batch.Results[i];
                Outcome outcome = batch.Commit.Outcomes[i];
                Report(batch.Calls[i], outcome, reply.Kind, fault, stateBytes);
                if (i < count)
                {
                    Runtime.Replies.Respond(_calls[i], reply, isRecorded: outcome.Reply is not null, answer);
                }
            }

            _calls.RemoveRange(0, count);
        }
        else if (Runtime.Caller.Meter is { } meter)
        {
            _calls.GetRange(0, count).ForEach(each => meter.CallConflicted(each.Call));
        }

        EndAttempt(batch, hasCollided: answer is { IsDone: true, Result.Span: [(byte)Verdict.Conflict] });
    }

    private void Report(PendingCall call, Outcome outcome, ReplyKind kind, Exception? fault, int stateBytes)
    {
        if (call.IsReported)
        {
            return;
        }

        call.IsReported = true;
        Runtime.Log.Ended(call, outcome, fault);
        string cause = call.Cause switch { HandlerCause.Client => "client", HandlerCause.Timer => "timer", _ => "message" };
        Runtime.Caller.Meter?.Record(key, call.Call.Message, cause, kind, stateBytes, shard.Loop.Now - call.Arrival);
    }

    private void ContinueAfterPrefetch(Origin origin)
    {
        _isBusy = true;
        shard.AfterPrefetch(tables => ReceiptTable.FirstReply(tables, key.Span, tables.RowOf(key.Span), origin, out _), shard.Loop, Continue);
    }

    private void EndAttempt(Batch batch, bool hasCollided)
    {
        batch.Transaction?.Root.Release();
        if (hasCollided && batch.Transaction is { } failed)
        {
            _retry = new HeldRetry(this, failed, Math.Max(1, batch.Taken), OnRetryReady);
        }

        Continue();
    }

    private void OnRetryReady()
    {
        if (_hold?.Transaction == _retry!.Transaction.HoldId)
        {
            shard.Loop.CancelTimer(_timeout);
            Continue();
        }
        else if (!_isBusy)
        {
            Continue();
        }
    }

    private bool TryPutLoadFirst()
    {
        int place = _calls.FindIndex(static each => each.Call.Load is not null);
        if (place > 0)
        {
            _calls.Insert(0, _calls[place]);
            _calls.RemoveAt(place + 1);
        }

        return place >= 0;
    }

    private void Continue()
    {
        (_isBusy, _running, _hold) = (true, null, null);
        while (_calls.Count > 0 || _retry is { IsReady: false })
        {
            if (_retry is { IsReady: false } && !TryPutLoadFirst())
            {
                _isBusy = false;
                return;
            }

            if (_calls[0].Run?.TryGiveWay(_calls, shard.Loop.Now) == true)
            {
                continue;
            }

            if (_calls[0].Deadline <= shard.Loop.Now)
            {
                EndFirst(1, PeerAnswer.Failed(ResponseOutcome.TimedOut, "the entity was busy with other calls"));
            }
            else if (shard.Leader is not { } replica)
            {
                EndFirst(1, PeerAnswer.Failed(ResponseOutcome.Unavailable, "this replica no longer leads"));
            }
            else if (FirstRaise.IsAwaitedBy(replica))
            {
                _timeout = shard.Loop.SetTimer(shard.Loop.Now + FirstRaise.Pause, this, tag: 0);
                return;
            }
            else if (NameCheck.IsPending(shard, key, out Task check))
            {
                NameCheck.ContinueAfter(check, shard, OnCaughtUp);
                return;
            }
            else if (_calls[0].Call.Load is { Transaction: not 0 } && AwaitsImport(replica))
            {
                PeerAnswer refusal = PeerAnswer.Failed(ResponseOutcome.Refused, Names.AwaitsImport);
                EndFirst(1, refusal with { Code = RefusalCode.AwaitsImport });
            }
            else if (_calls[0].Call.Load is not null)
            {
                Load(replica);
                return;
            }
            else if (replica.Progress.Applied.LeaderEpoch != replica.Epoch && Runtime.Types.Find(key.Span) is { IsProcess: true })
            {
                // The arrival of an answer changes no version, so the commit would not show that a new leader has yet to apply one.
                shard.Ask(new EntityRequest { Key = key, Load = true }, OnCaughtUp);
                return;
            }
            else if (_calls[0].Call.Queued is { PutBack: not 0 }
                && replica.ReadState(state => AwaitsFreshState(_calls[0], ((EntityMachine)state.Machine).Tables)))
            {
                RefreshState();
                return;
            }
            else if (TryStartBatch(replica))
            {
                return;
            }
        }

        _retry?.Transaction.Root.Release();
        shard.Passivate(this);
    }

    private bool AwaitsImport(ReplicaActor replica) => replica.ReadState(state =>
        ((EntityMachine)state.Machine).Tables is var tables
        && (Members.IsFrozen(tables, key.Span)
            || ImportHold.DelaysTransactions(tables, state.Outbox.Paused, key.Span, state.Time)));

    private static bool AwaitsFreshState(PendingCall call, EntityTables tables) =>
        !call.HasFreshState && PutBackGate.NeedsFreshState(tables, call.Call);

    private void RefreshState()
    {
        List<PendingCall> arrived = [.. _calls];
        shard.Ask(new EntityRequest { Key = key, Load = true }, answer =>
        {
            arrived.ForEach(call => call.HasFreshState |= answer.IsDone);
            OnCaughtUp(answer);
        });
    }

    private void OnCaughtUp(PeerAnswer answer)
    {
        if (!answer.IsDone)
        {
            EndFirst(1, answer);
        }

        Continue();
    }

    private void Load(ReplicaActor replica)
    {
        // Calls that wait are about to outdate the row.
        bool mayBeStale = _calls is [var only] && UnconfirmedLoads.AreAllowedBy(only.Call.Load);
        EntityLoads.Read(shard, replica, key, mayBeStale, OnLoaded);
    }

    private void OnLoaded(PeerAnswer answer)
    {
        Hold hold = _calls[0].Call.Load;

        EndFirst(1, answer);
        if (answer.IsDone && hold.DurationMs > 0)
        {
            _hold = hold;
            _timeout = shard.Loop.SetTimer(shard.Loop.Now + TimeSpan.FromMilliseconds(Math.Min(hold.DurationMs, LongestHoldMs)), this, tag: 0);
        }
        else
        {
            Continue();
        }
    }

    /// <summary>Starts a batch, or else ends at least one call.</summary>
    private bool TryStartBatch(ReplicaActor replica)
    {
        List<PendingCall> batch = [];
        EntityRow row;
        StoredState state;
        EntityMarks marks;
        try
        {
            EntityTables tables = replica.Machine<EntityMachine>().Tables;
            row = tables.Rows.ReadHead(key.Span);
            bool isCrowded = row.CalculateSize() > MaxRowBytes;
            state = Runtime.States.Load(tables, key, row);
            state = row.Collections.Count == 0 ? state : state with { Items = shard.ItemsOf(tables, key, row) };
            int most = _retry?.Calls ?? int.MaxValue;
            while (batch.Count < Math.Min(_calls.Count, most) && _calls[batch.Count] is var next
                && next.Call.Message is not null && MayFollow(batch, next))
            {
                if (AwaitsFreshState(next, tables) || !MayGoOnWithRun(next, tables, row, replica.Outbox.Paused))
                {
                    break;
                }

                if (TryAnswerAtOnce(next, tables, row, isCrowded, replica.Outbox.Paused))
                {
                    _calls.RemoveAt(batch.Count);
                }
                else
                {
                    batch.Add(next);
                }
            }

            marks = EntityMarks.Read(tables, replica.Outbox.Paused, key.Span, batch);
        }
        catch (InvariantViolationException storeFailed)
        {
            replica.Break(storeFailed);
            EndFirst(_calls.Count, PeerAnswer.Failed(ResponseOutcome.Unavailable, storeFailed.Message));
            return false;
        }

        if (batch.Count > 0)
        {
            EntityType? type = Runtime.Types.Find(key.Span);
            _running = new Batch(Runtime, this, type, row, state, batch, replica.Engine.State.MachineVersion)
            {
                Held = _retry?.Transaction,
                Marks = marks,
                Horizon = replica.Machine<EntityMachine>().Tables.Horizon,
                WaitEnds = type is { IsProcess: true } ? shard.ReadWaitEnds(key) : null,
            };
            _timeout = shard.Loop.SetTimer(shard.Loop.Now + Runtime.Caller.AllowBreakpoints(HandlerRun.Limit), this, tag: 0);
            _retry = null;
            Runtime.RunHandlers(_running.Start);
        }

        return batch.Count > 0;
    }

    /// <summary>
    /// The machine checks all calls of a batch before it applies the first, so none may depend on the timers or receipts of another.
    /// A repair comes first, because it checks the stored version.
    /// </summary>
    private bool MayFollow(List<PendingCall> batch, PendingCall next) => batch.Count == 0
        || (!batch[0].RunsAlone && next.Origin.TimerToken == 0 && next.Call.Repair is null && next.Deadline > shard.Loop.Now
            && !next.IsEarlyAnswer
            && (next.Origin.Receipt.IsEmpty || !batch.Exists(each => each.Origin.Receipt == next.Origin.Receipt)));

    /// <summary>A run gets its replies in order, so one that needs no handler must wait for those of the batch.</summary>
    private bool MayGoOnWithRun(PendingCall call, EntityTables tables, EntityRow row, PausedQueues paused) =>
        call.Run is not { } run || (!run.IsOver && (run.IsNext(call) || NeedsHandler(call, tables, row, paused)));

    private bool NeedsHandler(PendingCall call, EntityTables tables, EntityRow row, PausedQueues paused) =>
        !PutBackGate.MustWait(tables, call.Call) && !PutBackGate.IsOutside(tables, call.Call)
        && ReceiptTable.FirstReply(tables, key.Span, row, call.Origin, out _) is null
        && FindReplyOfPutBack(call, tables, paused) is null && !IsPaused(call, paused);

    /// <summary>An erasure must not wait for an operator.</summary>
    private bool IsPaused(PendingCall call, PausedQueues paused) =>
        !paused.Exceptions.IsEmpty && call is { Cause: HandlerCause.Message, Call.Repair: null }
        && call.Call.Message.Name != StepItems.EraseMessage
        && Runtime.Types.Find(key.Span) is { } type && paused.Exceptions.Contains(MessagePauses.MarkOf(type.Name));

    private static CallReply? FindReplyOfPutBack(PendingCall call, EntityTables tables, PausedQueues paused) =>
        PutBackGate.FindReply(tables, call.Call) ?? ImportHold.FindReply(tables, paused, call.Call);

    /// <summary>A receipt is committed, and a horizon only rises, so even a stale replica may answer from them.</summary>
    private bool TryAnswerAtOnce(PendingCall call, EntityTables tables, EntityRow row, bool isCrowded, PausedQueues paused)
    {
        if (PutBackGate.MustWait(tables, call.Call))
        {
            AnswerWhileFrozen(call);
        }
        else if (PutBackGate.IsOutside(tables, call.Call))
        {
            Runtime.Replies.Respond(call, new CallReply { Kind = ReplyKind.Outside }, isRecorded: false);
        }
        else if (ReceiptTable.FirstReply(tables, key.Span, row, call.Origin, out bool isOtherRequest) is { } first)
        {
            AnswerRepeat(call, first, isOtherRequest);
        }
        else if (FindReplyOfPutBack(call, tables, paused) is { } unhandled)
        {
            Runtime.Replies.Respond(call, unhandled, isRecorded: false);
        }
        else if (IsPaused(call, paused))
        {
            Runtime.Replies.Respond(call, new CallReply { Kind = ReplyKind.NoRoom }, isRecorded: false);
        }
        else if (isCrowded && call.Origin.Sequence > call.Origin.CompletedThrough + 1)
        {
            Runtime.Replies.Respond(call, PeerAnswer.Failed(ResponseOutcome.Overloaded, "too many large replies of the entity are on their way"));
        }
        else
        {
            return false;
        }

        return true;
    }

    private void AnswerWhileFrozen(PendingCall call)
    {
        if (call.IsDelivery)
        {
            Runtime.Replies.Respond(call, new CallReply { Kind = ReplyKind.NoRoom }, isRecorded: false);
        }
        else
        {
            Runtime.Replies.Respond(call, PeerAnswer.Failed(ResponseOutcome.Overloaded, Names.AwaitsImport));
        }
    }

    private void AnswerRepeat(PendingCall call, CallReply first, bool isOtherRequest)
    {
        if (isOtherRequest || KeyOwner.IsAnothers(first, call.Origin))
        {
            Runtime.Replies.Respond(call, Outcomes.KeyReused, isRecorded: true);
        }
        else if (RepeatCheck.IsNeeded(Runtime, call, first))
        {
            new RepeatCheck(shard, call, first).Start();
        }
        else
        {
            Runtime.Replies.Respond(call, FilterRefusals.FromStored(first), isRecorded: true);
        }
    }

    private void EndFirst(int count, PeerAnswer answer)
    {
        for (int i = 0; i < count; i++)
        {
            Runtime.Replies.Respond(_calls[i], answer);
        }

        _calls.RemoveRange(0, count);
    }
}
