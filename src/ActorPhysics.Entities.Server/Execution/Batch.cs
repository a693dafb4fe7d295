using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Runs the handlers of consecutive calls off the loop, each on the state that the one before left. The loop reads the results after it has ended.</summary>
/// <param name="type">Null if this build does not know it.</param>
/// <param name="machineVersion">Of the shard's machine.</param>
internal sealed class Batch(
    EntityRuntime runtime, Activation owner, EntityType? type, EntityRow head, StoredState stored,
    List<PendingCall> calls, int machineVersion) : IEnclosingTransaction
{
    // With one outcome of the largest size on top, a commit still fits the smallest default of limits.max-command-bytes.
    private const int FullBytes = 192 * 1024;

    // The others in its batch must not make a call too wide.
    private const int FullEntities = 500;

    // Later calls do not hold back the replies to earlier ones for longer.
    private static readonly TimeSpan FullTime = TimeSpan.FromMilliseconds(20);

    private readonly ByteString _bytesBefore = stored.Bytes;
    private readonly EntityItems? _items = stored.Items;
    private readonly int _given = calls.Count;
    private volatile Attempt _running = new(calls[0], new Flow(runtime.Services.Flows, owner.Key));
    private Action? _rest;
    private bool _hasOpenedTransaction;

    public Activation Owner => owner;

    /// <summary>The first ones of its activation, and then its continuations.</summary>
    public IReadOnlyList<PendingCall> Calls => calls;

    /// <summary>How many of its activation's calls have a result.</summary>
    public int Taken => Math.Min(Results.Count, _given);

    public bool HasClients { get; } = calls.Exists(static call => !call.IsDelivery);

    public EntityType? Type => type;

    public Commit Commit { get; } = type?.NewCommit(head.Version) ?? new Commit { ExpectedVersion = head.Version };

    /// <summary>One for each outcome in <see cref="Commit"/>. There may be fewer than calls. The size is 0 unless the state has changed.</summary>
    public List<(CallReply Reply, Exception? Fault, int StateBytes)> Results { get; } = new(calls.Count);

    /// <summary>The state that the outcomes leave.</summary>
    public StoredState State { get; private set; } = stored;

    /// <summary>Of <see cref="State"/>, once the shard has taken the commit.</summary>
    public ulong Version =>
        ReferenceEquals(State.Bytes, _bytesBefore) && State.Items?.HasEdits != true ? head.Version : Commit.Version;

    public bool HasFailedRead => _items?.HasFailedRead == true;

    public int MachineVersion => machineVersion;

    /// <summary>The unique values that the batch takes. It then has one call.</summary>
    public UniqueClaim[] Claims { get; private set; } = [];

    /// <summary>
    /// Why the first call could not check its unique values, or read another entity; null if it could.
    /// </summary>
    public string? ClaimFailure { get; private set; }

    public EntityMarks Marks { get; init; }

    /// <summary>Null unless an earlier attempt has collided.</summary>
    public BatchTransaction? Held
    {
        init => Transaction = value;
    }

    /// <summary>Null unless a handler has called or read another entity.</summary>
    public BatchTransaction? Transaction { get; private set; }

    /// <inheritdoc cref="HandlerServices.WaitEnds"/>
    public WaitEnds? WaitEnds { get; init; }

    /// <summary>That of the shard's receipts, when the calls had none.</summary>
    public ulong Horizon { get; init; }

    /// <summary>The reply to a delivery that has to wait. It tells the sender until when that has certainly not taken effect.</summary>
    public CallReply Postpone(string reason) => new() { Kind = ReplyKind.NoRoom, Reason = reason, Time = Horizon };

    /// <summary>What leaves its lane with an outcome; null if nothing does, or if a settlement must follow.</summary>
    public LaneItem? ItemSettledBy(int place)
    {
        PendingCall call = calls[place];
        bool maySettle = call.Call.Settles is not null && Claims is [] && !_hasOpenedTransaction;
        return maySettle && Commit.Outcomes[place].Reply is { } stored && (call.IsEarlyAnswer || call.IsDeliveredBy(stored))
            ? call.Call.Settles
            : null;
    }

    public void Start()
    {
        // An entity that does not exist has no version that an erasure would change.
        if (Marks.AreRead && head.Version == 0)
        {
            Commit.ExpectedErasure = Marks.Erasure?.Clock ?? 0;
        }

        Commit.ExpectedPutBack = Marks.Member?.Replacement?.Id ?? 0;
        _ = RunAsync();
    }

    /// <summary>Gives up the running handler. Called on the loop.</summary>
    /// <returns>Its call; null if no handler was under way.</returns>
    public PendingCall? Abandon()
    {
        Attempt stuck = _running;
        bool wasUnderWay = stuck.Flow.IsUnderWay;
        stuck.Call.IsStuck = true;
        runtime.Crashes.Blocked.Abandon(stuck.Flow, stuck.Call.Call.Message, HandlerRun.TimedOut());
        return wasUnderWay ? stuck.Call : null;
    }

    EntityTransaction IEnclosingTransaction.Open()
    {
        Transaction ??= new BatchTransaction(runtime, owner.Key, holdMs: 0);
        if (!_hasOpenedTransaction)
        {
            _hasOpenedTransaction = true;
            Transaction.Begin(
                EntityQueries.WithoutCallers(new EntityRow(head) { State = _bytesBefore }, key: []), State, Commit);
        }

        return Transaction.Root;
    }

    private async Task RunAsync()
    {
        TimeProvider time = runtime.Services.Time;
        long began = time.GetTimestamp();
        int bytes = 0;
        int patchedBytes = 0;
        StepContinuation? continuation = null;
        for (bool isFull = false; !isFull;)
        {
            if (Results.Count > 0)
            {
                _running = new Attempt(calls[Results.Count], new Flow(runtime.Services.Flows, owner.Key));
            }

            StoredState before = State;
            ValueTask<(Outcome, Exception?)> run = RunAsync(_running.Call);

            // After an await this may be the loop or a thread of the application's pool, which the next handler must not block.
            bool hasLeftThread = !run.IsCompleted;
            (Outcome outcome, Exception? fault) = await run.ConfigureAwait(false);
            EntityTransaction? inner = _running.Flow.Transaction;
            bool hasRead = _running.Flow.HasUsedClient;
            bool mustRunAgain = continuation is not null
                ? hasRead || inner is not null || outcome.Reply.Kind != ReplyKind.Done
                : hasRead && Results.Count > 0 && _running.Call.Run is { } own && calls[Results.Count - 1].Run == own;
            if (mustRunAgain)
            {
                // Its reads must see what the messages before it have stored, and only a queued message is retried.
                State = before;
                break;
            }

            GainedValue[] gained = type is null ? [] : UniqueValues.GainedBy(type, before.Bytes, State.Bytes);
            string? obstacle = inner?.ReadFault?.Message
                ?? (calls[0].IsEarlyAnswer && (gained is not [] || inner is not null)
                ? "a transaction cannot hold a request in its lane, so the answer must be logged first"
                : null);
            if (obstacle is not null || (gained is not [] && Results.Count > 0))
            {
                // A later call runs again, as the first of the next batch.
                ClaimFailure = Results.Count == 0 ? obstacle : null;
                State = before;
                break;
            }

            hasLeftThread |= gained is not [];
            if (await ConcludeAsync(inner, outcome, fault, gained).ConfigureAwait(false) is { } refusal)
            {
                (outcome, fault, State) = (new Outcome { Reply = Outcomes.ReplyOf(refusal) }, refusal, before);
            }

            outcome.Origin = _running.Call.Origin;
            Commit.Outcomes.Add(outcome);
            continuation?.Settle();
            Results.Add((outcome.Reply, fault, outcome.HasState || outcome.HasPatch ? State.Bytes.Length : 0));
            bytes += outcome.CalculateSize();
            patchedBytes += outcome.HasPatch ? State.Bytes.Length : 0;
            isFull = bytes >= FullBytes || patchedBytes >= EntityRequests.MaxPatchedBytes / 2
                || time.GetElapsedTime(began) >= FullTime || gained is not [] || ClaimFailure is not null;
            isFull |= Transaction is { HasDeleted: true } || bytes + Transaction?.Bytes >= FullBytes
                || Transaction?.Root.Copies.All.Length >= FullEntities || _running.Call.IsStuck || HasFailedRead;
            isFull |= _running.Call.Target is not null && !MessageRun.GoesOnAfter(_running.Call, outcome.Reply);

            // The next call most likely reads too, and should find this one's changes.
            isFull |= hasRead && (inner is null || _running.Call.Run is not null);

            // The next call must see the tombstone, or all that has come back.
            isFull |= outcome is { Erases: true } or { Replaces: not null };

            // It must also know that an edit may have met a condition.
            isFull |= _running.Call.Call.Repair is not null && outcome.Timers.Count > 0;
            if (!isFull && Results.Count == calls.Count && (continuation = FindContinuation()) is not null)
            {
                calls.Add(continuation.Call);
            }

            isFull |= Results.Count == calls.Count || !MessageRun.MayShareBatch(_running.Call, calls[Results.Count]);
            if (hasLeftThread && !isFull)
            {
                await new HandlerThread(this);
            }
        }

        MessageRun.RecordEarlierCalls(calls, Commit.Outcomes);
        owner.Shard.OnBatchEnded(this);
    }

    private StepContinuation? FindContinuation() =>
        type is { IsProcess: true } && Transaction is null && machineVersion >= EntityVersions.Release07
            ? StepContinuation.Find(calls, Commit.Outcomes)
            : null;

    private void GoOnLater(Action rest)
    {
        // The threads tell deliveries from clients' calls by the target of their work.
        _rest = rest;
        runtime.RunHandlers(GoOn);
    }

    private void GoOn() => _rest!();

    private async ValueTask<(Outcome, Exception?)> RunAsync(PendingCall call)
    {
        // The clock may step back, so the handler gets the very reading that was checked.
        DateTimeOffset now = runtime.Services.Time.GetUtcNow();
        if ((ulong)now.ToUnixTimeMilliseconds() is var nowMs && nowMs < call.Call.NotBefore)
        {
            return (new Outcome { Reply = new CallReply { Kind = ReplyKind.TooEarly, Time = nowMs } }, null);
        }

        try
        {
            RequireNotStuck(call);
            if (call.Call.Repair is not null)
            {
                return (await RepairAsync(call.Call).ConfigureAwait(false), null);
            }

            LateMessages.RequireSettled(call.Call, Marks);
            bool isLate = LateMessages.IsOwn(call.Call, Marks.Erasure) && !LateMessages.CountsAgain(call.Call, Marks);
            if (isLate && LateMessages.WithoutHandler(call.Call) is { } unhandled)
            {
                return (unhandled, null);
            }

            if (LateMessages.RestartsErasedChild(call.Call, Marks, nowMs))
            {
                return (new Outcome { Reply = new CallReply { IsErased = true } }, null);
            }

            EntityType known = type ?? throw runtime.Types.Unknown($"'{owner.Key.ToStringUtf8()}'");
            if (known.Ignores(call.Call.Message))
            {
                LateMessages.RequireNoLostReply(call.Call.Message);
                return (new Outcome { Reply = new CallReply() }, null);
            }

            WorkSource source = Marks.SourceOf(call.Origin);
            WaitEnds? ends = EntityMarks.EndsFor(call.Call, WaitEnds);
            HandlerServices services = runtime.Services with
            {
                Flow = _running.Flow,
                Enclosing = this,
                Cause = call.Cause,
                Source = source,
                WaitEnds = ends,
            };
            StoredState given = isLate ? new StoredState(ByteString.Empty) : State;
            (Outcome outcome, StoredState after) =
                await known.RunAsync(known.IdOf(owner.Key), given, call.Call.Message, services, now: now)
                    .ConfigureAwait(false);
            if (isLate)
            {
                bool outlasts = known.FindHandler(call.Call.Message.Name)?.OutlastsErasure == true;
                outcome = LateMessages.OnlySendsOf(call.Call, Marks.Erasure, outcome, outlasts);
                after = State;
            }
            else if (!Marks.IsPutBack)
            {
                LateMessages.RequireNoReturn(call.Call, Marks, exists: !State.Bytes.IsEmpty, outcome, nowMs);
            }

            if (!isLate && State.Bytes.IsEmpty && LateMessages.NeedsEntity(call.Call, Marks, Commit, machineVersion))
            {
                LateMessages.KeepDeleted(owner.Key, outcome, after);
            }

            if (Marks.FiringRepeats && call.Origin.TimerToken != 0)
            {
                outcome.Missed ??= Periods.MissedBy(call.Call, known, nowMs);
            }

            outcome.NextDue = call.Call.Schedule is { } schedule ? Calendar.FindNext(schedule, nowMs) : 0;
            outcome.FitTo(MachineVersion, State.Bytes);
            State = after;
            return (outcome, null);
        }
        catch (EarlierWaitException wait)
        {
            // The answer is postponed, and has not failed.
            return (new Outcome { Reply = Postpone(wait.Message) }, null);
        }
        catch (Exception fault)
        {
            CallReply reply = LateMessages.NoteErasureIn(Outcomes.ReplyOf(fault), call.Call, Marks.Erasure, exists: !State.Bytes.IsEmpty);
            return (new Outcome { Reply = reply }, fault);
        }
    }

    private async ValueTask<Outcome> RepairAsync(EntityCall call)
    {
        if (call.Repair.Steering == Steering.Retry)
        {
            runtime.Crashes.Pardon(owner.Key);
        }

        if (call.Repair.Steering != Steering.None)
        {
            return new Outcome { Reply = new CallReply(), Steering = call.Repair.Steering };
        }

        if (call.Repair.Replaces is not null && machineVersion < EntityVersions.Release07)
        {
            throw new RefusedException("Its shard still has a node of release 0.6.0. Finish the upgrade first.");
        }

        var repair = new StateRepair(runtime.Types, call, Marks, runtime.Services.Time.GetUtcNow());
        (Outcome outcome, StoredState after) = repair.ApplyTo(State, head.Version);
        if (call.Repair is { IsDryRun: false, WantsPlan: false })
        {
            if (outcome.HasEffect())
            {
                runtime.Crashes.Pardon(owner.Key);
            }

            if (outcome is { Deleted: true, Replaces: null } && type is not null)
            {
                await StepWork.AddToDeletionAsync(outcome, type, type.IdOf(owner.Key), State.Items, runtime.Services).ConfigureAwait(false);
            }

            State = after;
            return outcome;
        }

        if (call.Repair.WantsPlan && type is not null && (outcome.HasState || outcome.Replaces is not null))
        {
            try
            {
                RepairPlan plan = await RepairPlans.MakeAsync(runtime, this, outcome, withCommit: !call.Repair.IsDryRun).ConfigureAwait(false);
                return new Outcome { Reply = new CallReply { Json = plan.ToByteString() } };
            }
            catch (RequestException fault) when (fault is not EntityException)
            {
                ClaimFailure = $"a unique index could not be read: {fault.Message}";
            }
        }

        return new Outcome { Reply = outcome.Reply };
    }

    /// <summary>
    /// Takes a handler's unique values, and the changes of its calls. Returns why its outcome cannot count.
    /// </summary>
    private async ValueTask<RequestException?> ConcludeAsync(
        EntityTransaction? inner, Outcome outcome, Exception? fault, GainedValue[] gained)
    {
        try
        {
            UniqueClaim[] claims = gained is []
                ? []
                : await runtime.Claims.ClaimAsync(type!, owner.Key, gained).ConfigureAwait(false);
            if (!_hasOpenedTransaction)
            {
                UniqueClaim? taken = Array.Find(claims, claim => claim.Holders.Count > 0);
                Claims = taken is null ? claims : [];
                return taken is null ? null : UniqueValues.RefusalOf(taken);
            }

            if (fault is null && outcome.Reply.Kind == ReplyKind.Done)
            {
                Transaction!.Add(inner, new HandlerResult(outcome, State, claims));
                return null;
            }
        }
        catch (RequestException refusal) when (refusal is EntityException or RefusedException)
        {
            Transaction?.Root.Copies.TryConcludeFailure(inner?.Copies);
            return refusal;
        }
        catch (Exception unread)
        {
            ClaimFailure = $"a unique index could not be read: {unread.Message}";
        }

        Transaction?.Root.Copies.TryConcludeFailure(inner?.Copies);
        return null;
    }

    private void RequireNotStuck(PendingCall call)
    {
        if (call.IsStuck)
        {
            throw HandlerRun.TimedOut();
        }

        if (runtime.Crashes.Blocked.HoldsBack(owner.Key, call.Call.Message, State.Bytes))
        {
            throw HandlerRun.StillBlocked();
        }
    }

    private sealed record Attempt(PendingCall Call, Flow Flow);

    /// <summary>What awaits it goes on where handlers may block.</summary>
    private readonly struct HandlerThread(Batch batch) : INotifyCompletion
    {
        public bool IsCompleted => false;

        public HandlerThread GetAwaiter() => this;

        public void OnCompleted(Action continuation) => batch.GoOnLater(continuation);

        public void GetResult() => batch._rest = null;
    }
}
