using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling.Limits;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>Serves one queue of a <see cref="Scheduler"/>. New lanes and retries take turns, and a lane that waits holds no slot.</summary>
/// <param name="endAtOnce">Takes an attempt that ends without reaching anybody.</param>
internal sealed class QueueScheduler(string name, DestinationPolicies policies, Action<Attempt, AttemptResult> endAtOnce)
{
    private const int MaxUnsettled = 256;
    private const int HeldPerPlan = 1024;

    // The time of day may jump.
    private const ulong LongestWaitMs = 1000;

    private readonly Throttle _throttle = new(name, policies);
    private readonly Dictionary<ByteString, Attempt> _claims = [];
    private readonly ExpiryChecks _expiries = new();
    private readonly AttemptWatch _logged = new();
    private readonly RunPlanner _runs = new();

    // By LaneState.
    private IndexReader[] _readers = CreateReaders(name);
    private int _unsettled;
    private bool _isRetryNext;

    // What the held lanes were last judged by.
    private (PausedQueues? Paused, long Releases) _holds;

    // Null unless the destination has a limit for each key, and the shard's version can keep it.
    private KeyLimiter? _limiter;

    /// <summary>The results of <see cref="Order"/> that are not applied yet.</summary>
    public int OpenOrders { get; private set; }

    /// <summary>Null for another system, which has a time-out instead.</summary>
    private SlowAttempts? Slow => OwedQueues.IsOfEntities(name) ? field ??= new SlowAttempts(_throttle) : null;

    public IEnumerable<Attempt> Claims => _claims.Values;

    /// <summary>Whether a change of leader would now lose an attempt at a call, or its result.</summary>
    public bool HoldsCalls => !OwedQueues.IsOfEntities(name) && _claims.Count > 0;

    public void ReadFromStart() => _readers = CreateReaders(name);

    /// <inheritdoc cref="Scheduler.Plan"/>
    public MonotonicTime Plan(ShardView view, List<Attempt> begun)
    {
        Array.ForEach(_readers, static reader => reader.Resume());
        MonotonicTime limiterWake = OwedQueues.IsOfEntities(name) ? MonotonicTime.Never : PlanLimit(view);

        // The deadlines of one key's backlog must leave room for the starts of other keys.
        while (_unsettled < (_limiter is null ? MaxUnsettled : MaxUnsettled / 2) && Peek(view, LaneState.Ending) is { } ending)
        {
            Claim(ending, LaneState.Ending);
            EndWithoutSlot(ending, Shortcuts.EndOf(ending, ending.Item.Ending));
        }

        Slow?.FreeSlots(view);
        bool mayBegin = OwedQueues.IsOfEntities(name) || (WatchLogged(view) && !view.IsDraining);
        MonotonicTime wake = view.Paused.Contains(name) || !mayBegin ? MonotonicTime.Never : Begin(view, begun);
        wake = MonotonicTime.Min(MonotonicTime.Min(wake, limiterWake), WakeReleased(view));
        if (Array.Exists(_readers, static reader => reader.IsPaused))
        {
            wake = MonotonicTime.Min(wake, view.Now + TimeSpan.FromMilliseconds(1));
        }

        return MonotonicTime.Min(wake, Slow?.NextCheck(view) ?? _logged.NextCheck);
    }

    public void End(Attempt attempt, AttemptResult result, MonotonicTime now)
    {
        DeliveryOutcome outcome = result.Outcome;
        if (attempt.Followers.Count > 0)
        {
            _runs.End(attempt, result.Followers.Count);
        }

        if (attempt.Stage == AttemptStage.Order)
        {
            OpenOrders++;
            return;
        }

        if (attempt.Stage == AttemptStage.Running)
        {
            _throttle.End(outcome);
        }

        if (attempt.Stage != AttemptStage.Ended)
        {
            Slow?.End(attempt, outcome, now);
        }

        attempt.Stage = AttemptStage.Ended;
        _expiries.End(attempt);
        _unsettled++;
    }

    /// <inheritdoc cref="Scheduler.Hear"/>
    public void Hear(Settlement report, bool isOver, MonotonicTime now)
    {
        if (!isOver)
        {
            _logged.Hear(report.Lane, report.Attempt, now);
        }
        else
        {
            _logged.Remove(report.Lane, report.Attempt);
        }
    }

    /// <inheritdoc cref="Scheduler.NoteOutcome"/>
    public void NoteOutcome(DeliveryOutcome outcome) => _throttle.Note(outcome);

    /// <summary>The attempt's settlement is applied.</summary>
    public void Release(EntityTables tables, Attempt attempt)
    {
        if (attempt.Stage == AttemptStage.Order)
        {
            OpenOrders--;
        }
        else
        {
            _unsettled--;
        }

        _claims.Remove(attempt.Lane);
        if (attempt.Stage == AttemptStage.Starting)
        {
            _throttle.Release();
            bool isStarted = attempt.Record!.Equals(tables.Lanes.Find(attempt.Lane.Span)?.Head.Running);
            attempt.Stage = isStarted ? AttemptStage.Started : AttemptStage.Ended;
            attempt.WasPassed |= !isStarted;
        }
        else if (attempt.IsLogged)
        {
            _logged.Remove(attempt.Lane, attempt.Record!);
        }

        if (attempt.WasPassed && tables.Lanes.Find(attempt.Lane.Span) is { } lane)
        {
            _readers[(int)lane.State].GoBackTo(OwedKeys.Index(attempt.Lane.Span, lane));
            if (lane.State == LaneState.Parked)
            {
                tables.Lanes.ParkedChangesOf(name).Add(lane.Gate);
            }
        }
    }

    /// <summary>Settles a lane without a slot, and apart from the bound on the attempts that await their settlements.</summary>
    public void Order(Attempt attempt, AttemptResult result)
    {
        _claims.Add(attempt.Lane, attempt);
        _isRetryNext = attempt.Row.State == LaneState.Ready;
        attempt.Stage = AttemptStage.Order;
        endAtOnce(attempt, result);
    }

    /// <summary>Null if the lane is claimed. It is then read again once it is free.</summary>
    public Attempt? AttemptUnlessClaimed(ShardView view, ByteString lane, LaneRow row)
    {
        if (!_claims.TryGetValue(lane, out Attempt? claim))
        {
            return new Attempt(lane, row, _throttle.Policy, view);
        }

        claim.WasPassed = true;
        return null;
    }

    private static IndexReader[] CreateReaders(string queue) => Array.ConvertAll(Enum.GetValues<LaneState>(), state => new IndexReader(queue, state));

    /// <summary>Makes the held lanes due that no longer wait for a release.</summary>
    private MonotonicTime WakeReleased(ShardView view)
    {
        if (_holds != (view.Holds.Paused, view.Tables.Lanes.Releases))
        {
            _holds = (view.Holds.Paused, view.Tables.Lanes.Releases);
            _readers[(int)LaneState.Held] = new IndexReader(name, LaneState.Held);
        }

        for (int left = HeldPerPlan; left > 0; left--)
        {
            if (OpenOrders >= MaxUnsettled || Peek(view, LaneState.Held) is not { } held)
            {
                return MonotonicTime.Never;
            }

            _readers[(int)LaneState.Held].Take();
            if (!RewindWaits.IsHeld(view, held))
            {
                Order(held, AttemptResult.Postponed() with { GoesOnAtOnce = true });
            }
        }

        return view.Now + TimeSpan.FromMilliseconds(1);
    }

    private MonotonicTime PlanLimit(ShardView view)
    {
        if (_throttle.Policy.MaxRunningPerKey is not { } limit)
        {
            KeyLimiter.ReleaseAll(this, view);
            return MonotonicTime.Never;
        }

        _limiter ??= new KeyLimiter(this, name, limit);
        return _limiter.Plan(view, isPaused: view.Paused.Contains(name) || view.IsDraining);
    }

    /// <summary>Gives up the attempts that are lost, and returns whether all that run are counted.</summary>
    private bool WatchLogged(ShardView view)
    {
        IndexReader running = _readers[(int)LaneState.Running];
        _logged.Read(view, running);
        foreach ((ByteString lane, LaneRow row, string reason) in _logged.FindLost(view))
        {
            var lost = new Attempt(lane, row, _throttle.Policy, view);
            if (_claims.TryAdd(lane, lost))
            {
                EndWithoutSlot(lost, AttemptResult.Lost(lost, reason));
            }
        }

        return !running.IsPaused;
    }

    private MonotonicTime Begin(ShardView view, List<Attempt> begun)
    {
        int slots = _throttle.Policy.MostInFlight;
        if (OwedQueues.IsOfEntities(name))
        {
            slots = name == OwedQueues.Timers ? view.Pressure.SlotsOfTimers(slots) : view.Pressure.SlotsOfMessages(slots);
        }

        while (_unsettled < MaxUnsettled && _throttle.InFlight + _logged.Count < slots)
        {
            if ((_limiter is null ? PeekInTurn(view) : Peek(view, LaneState.Admitted)) is not { } attempt)
            {
                return _limiter is null ? NextRetry(view) : MonotonicTime.Never;
            }

            LaneState state = attempt.Row.State;
            if ((ShortcutOf(view, attempt) ?? _limiter?.Recheck(view, attempt)) is { } result)
            {
                Claim(attempt, state);
                EndWithoutSlot(attempt, result);
                continue;
            }

            if (_throttle.NextStart(view.Now) is var start && start > view.Now)
            {
                return start;
            }

            Claim(attempt, state);
            _throttle.Begin(view.Now);
            begun.Add(attempt);
            Slow?.Begin(attempt);
            if (OwedQueues.IsOfEntities(name))
            {
                attempt.IsLocal = view.IsLocal(attempt.Item.Call.Key);
                _runs.AddFollowers(view, attempt, slots);
            }
            else
            {
                BeginCall(attempt);
            }
        }

        return MonotonicTime.Never;
    }

    private void BeginCall(Attempt attempt)
    {
        attempt.CreateRecord();
        if (attempt.IsLogged)
        {
            attempt.Stage = AttemptStage.Starting;
            _unsettled++;
        }
    }

    private static void InterruptIfEnding(ShardView view, Attempt claim)
    {
        OwedItem? head = view.Tables.Lanes.Find(claim.Lane.Span)?.Head;
        if (claim.Record is { } record && head is { Ending: not Ending.None } && head.Number == claim.Item.Number)
        {
            view.Interrupt(record);
        }
    }

    public AttemptResult? ShortcutOf(ShardView view, Attempt attempt) =>
        Slow?.IsHanging(attempt.Item.Call.Key) == true ? AttemptResult.Postponed() : Shortcuts.Find(view, attempt, _expiries);

    public Attempt? PeekInTurn(ShardView view) => _isRetryNext
        ? Peek(view, LaneState.Waiting) ?? Peek(view, LaneState.Ready)
        : Peek(view, LaneState.Ready) ?? Peek(view, LaneState.Waiting);

    /// <summary>The first lane in this state that is due and not claimed.</summary>
    public Attempt? Peek(ShardView view, LaneState state)
    {
        IndexReader reader = _readers[(int)state];
        for (; reader.Peek(view.Tables) is { } index; reader.Take())
        {
            ulong rank = OwedKeys.RankOf(index);
            if (state == LaneState.Waiting && rank > view.Time.UnixMilliseconds)
            {
                return null;
            }

            ByteString lane = UnsafeByteOperations.UnsafeWrap(OwedKeys.LaneOfIndex(index));
            if (_claims.TryGetValue(lane, out Attempt? claim))
            {
                claim.WasPassed = true;
                if (state == LaneState.Ending)
                {
                    InterruptIfEnding(view, claim);
                }
            }
            else if (view.Tables.Lanes.Find(lane.Span) is { } row && row.State == state && row.Rank == rank)
            {
                return new Attempt(lane, row, _throttle.Policy, view);
            }
        }

        return null;
    }

    public MonotonicTime NextRetry(ShardView view) => _readers[(int)LaneState.Waiting].Peek(view.Tables) is { } index
        ? view.Now + TimeSpan.FromMilliseconds((long)Math.Min(new LogTime(OwedKeys.RankOf(index)).MillisecondsSince(view.Time), LongestWaitMs))
        : MonotonicTime.Never;

    private void Claim(Attempt attempt, LaneState state)
    {
        _readers[(int)state].Take();
        _claims.Add(attempt.Lane, attempt);
        _isRetryNext = state == LaneState.Ready;
    }

    private void EndWithoutSlot(Attempt attempt, AttemptResult result)
    {
        attempt.Stage = AttemptStage.Ended;
        endAtOnce(attempt, result);
    }
}
