using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Actors.StateMachines.Entities.Owed;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Scheduling;

/// <summary>Serves one queue of a <see cref="Scheduler"/>. New lanes and retries take turns, and a lane that waits holds no slot.</summary>
/// <param name="endAtOnce">Takes an attempt that ends without reaching anybody.</param>
internal sealed class QueueScheduler(string name, DestinationPolicies policies, Action<Attempt, AttemptResult> endAtOnce)
{
    /// <summary>A handler that takes longer probably waits for something, and no longer counts towards the concurrency.</summary>
    public static readonly TimeSpan SlowAfter = TimeSpan.FromMilliseconds(250);

    private const int MaxSlow = 1024;
    private const int MaxSlowPerEntity = 8;
    private const int MaxUnsettled = 256;

    // While clients call, timers and messages take only this part of their concurrency.
    private const int ShareBesideClients = 4;

    // The time of day may jump.
    private const ulong LongestWaitMs = 1000;

    private readonly Throttle _throttle = new(name, policies);
    private readonly Dictionary<ByteString, Attempt> _claims = [];
    private readonly Dictionary<ByteString, int> _slowByEntity = [];

    // Deliveries to entities, oldest first. Those that have ended leave when they reach the front.
    private readonly Queue<Attempt> _running = new();

    // By LaneState.
    private IndexReader[] _readers = CreateReaders(name);
    private int _slow;
    private int _unsettled;
    private bool _isRetryNext;

    public void ReadFromStart() => _readers = CreateReaders(name);

    /// <inheritdoc cref="Scheduler.Plan"/>
    public MonotonicTime Plan(ShardView view, List<Attempt> begun)
    {
        while (_unsettled < MaxUnsettled && Peek(view, LaneState.Ending) is { } ending)
        {
            Claim(ending, LaneState.Ending);
            EndWithoutSlot(ending, Shortcuts.EndOf(ending, ending.Item.Ending));
        }

        FreeSlotsOfSlow(view.Now);
        MonotonicTime wake = view.Paused.Contains(name) ? MonotonicTime.Never : Begin(view, begun);
        return _slow < MaxSlow && _running.TryPeek(out Attempt? oldest) ? MonotonicTime.Min(wake, oldest.Began + SlowAfter) : wake;
    }

    public void End(Attempt attempt, DeliveryOutcome outcome)
    {
        if (attempt.Stage == AttemptStage.Running)
        {
            _throttle.End(outcome);
        }
        else if (attempt.Stage == AttemptStage.Slow)
        {
            _slow--;
            if (--_slowByEntity[attempt.Item.Call.Key] == 0)
            {
                _slowByEntity.Remove(attempt.Item.Call.Key);
            }
        }

        attempt.Stage = AttemptStage.Ended;
        _unsettled++;
    }

    /// <summary>The attempt's settlement is applied.</summary>
    public void Release(EntityTables tables, Attempt attempt)
    {
        _unsettled--;
        _claims.Remove(attempt.Lane);
        if (attempt.WasPassed && tables.Lanes.Find(attempt.Lane.Span) is { } lane)
        {
            _readers[(int)lane.State].GoBackTo(OwedKeys.Index(attempt.Lane.Span, lane));
        }
    }

    private static IndexReader[] CreateReaders(string queue) =>
        [new(queue, LaneState.Ready), new(queue, LaneState.Waiting), new(queue, LaneState.Ending)];

    private MonotonicTime Begin(ShardView view, List<Attempt> begun)
    {
        int slots = _throttle.Policy.MostInFlight;
        if (view.HasClients && Queues.IsOfEntities(name))
        {
            slots = Math.Max(1, slots / ShareBesideClients);
        }

        while (_unsettled < MaxUnsettled && _throttle.InFlight < slots)
        {
            if (PeekInTurn(view) is not var (attempt, state))
            {
                return NextRetry(view);
            }

            if (ShortcutOf(view, attempt) is { } result)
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
            if (Queues.IsOfEntities(name))
            {
                _running.Enqueue(attempt);
            }
        }

        return MonotonicTime.Never;
    }

    /// <summary>The messages of many senders to one entity that hangs would take every slot.</summary>
    private AttemptResult? ShortcutOf(ShardView view, Attempt attempt) =>
        _slow > 0 && _slowByEntity.GetValueOrDefault(attempt.Item.Call.Key) >= MaxSlowPerEntity
            ? AttemptResult.Postponed()
            : Shortcuts.Find(view, attempt);

    private (Attempt Attempt, LaneState State)? PeekInTurn(ShardView view)
    {
        LaneState first = _isRetryNext ? LaneState.Waiting : LaneState.Ready;
        if (Peek(view, first) is { } attempt)
        {
            return (attempt, first);
        }

        LaneState second = _isRetryNext ? LaneState.Ready : LaneState.Waiting;
        return Peek(view, second) is { } other ? (other, second) : null;
    }

    /// <summary>The first lane in this state that is due and not claimed.</summary>
    private Attempt? Peek(ShardView view, LaneState state)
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
            }
            else if (view.Tables.Lanes.Find(lane.Span) is { } row && row.State == state && row.Rank == rank)
            {
                return new Attempt(lane, row, _throttle.Policy, view);
            }
        }

        return null;
    }

    private MonotonicTime NextRetry(ShardView view) => _readers[(int)LaneState.Waiting].Peek(view.Tables) is { } index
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

    private void FreeSlotsOfSlow(MonotonicTime now)
    {
        while (_running.TryPeek(out Attempt? oldest))
        {
            if (oldest.Stage == AttemptStage.Running)
            {
                if (now < oldest.Began + SlowAfter)
                {
                    return;
                }

                if (_slow == MaxSlow)
                {
                    DropEnded();
                    return;
                }

                oldest.Stage = AttemptStage.Slow;
                _throttle.End(DeliveryOutcome.Delivered);
                _slow++;
                _slowByEntity[oldest.Item.Call.Key] = _slowByEntity.GetValueOrDefault(oldest.Item.Call.Key) + 1;
            }

            _running.Dequeue();
        }
    }

    private void DropEnded()
    {
        for (int left = _running.Count; left > 0; left--)
        {
            if (_running.Dequeue() is { Stage: AttemptStage.Running } attempt)
            {
                _running.Enqueue(attempt);
            }
        }
    }
}
