using ActorPhysics.Core;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>
/// Sees to it that what a group owes to the outside world is delivered, while its replica leads (docs/design/outbox.md). It remembers nothing that matters: its
/// successor finds in the state what is not known to be done, and tries it again under the same identity.
/// </summary>
/// <remarks>
/// Invariants: an effect is under way only once; effects of one ordering key leave one after the other, each when the end of the one before is part of the state;
/// an end is told only after the receiver said so; no attempt begins in a paused queue. Each destination has its own queue and policy, so only
/// a shared ordering key makes one wait for another.
/// </remarks>
internal sealed class OutboxDispatcher
{
    /// <summary>What a receiver says is kept in the state, and travels in a command with up to <see cref="OutboxPolicy.MostEnds"/> others.</summary>
    private const int MostReasonCharacters = 200;

    private static readonly TimeSpan PauseAfterLostOrder = TimeSpan.FromMilliseconds(50);

    private readonly DestinationPolicies _policies;
    private readonly int _mostEnds;
    private readonly SplitMix64 _random;
    private readonly SortedDictionary<ulong, Errand> _errands = [];

    /// <summary>Errands of one ordering key, in order; only the first of each may leave.</summary>
    private readonly SortedDictionary<string, Queue<Errand>> _lanes = new(StringComparer.Ordinal);

    /// <summary>The queues that have errands or attempts, by name.</summary>
    private readonly SortedDictionary<string, ErrandQueue> _queues = new(StringComparer.Ordinal);

    /// <summary>The queue of each attempt, which may outlast its errand.</summary>
    private readonly SortedDictionary<ulong, ErrandQueue> _underWay = [];

    /// <summary>What ended and is still part of the state.</summary>
    private readonly SortedDictionary<ulong, EffectEnd> _ended = [];

    /// <summary>Those of them that the group is being told of.</summary>
    private readonly SortedSet<ulong> _told = [];
    private PausedQueues _paused = PausedQueues.None;
    private ulong _seen;
    private bool _isTelling;
    private MonotonicTime _tellAfter;

    /// <param name="randomSeed">For pauses that differ between groups.</param>
    public OutboxDispatcher(OutboxPolicy policy, ulong randomSeed)
        : this(DestinationPolicies.Uniform(policy), randomSeed)
    {
    }

    internal OutboxDispatcher(DestinationPolicies policies, ulong randomSeed)
    {
        _policies = policies;
        _mostEnds = policies.Of("").MostEnds;
        _random = new SplitMix64(randomSeed);
    }

    public bool IsInOffice { get; private set; }

    /// <summary>Handles one input; what it asks of the world is appended to <paramref name="effects"/>, in order.</summary>
    public void Step(OutboxInput input, List<DispatchEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(input);
        ArgumentNullException.ThrowIfNull(effects);
        switch (input)
        {
            case DeliveryTaken taken:
                Clear();
                IsInOffice = true;
                Learn(taken.State, taken.Now);
                break;
            case DeliveryLost:
                Clear();
                return;
            case OutboxChanged changed when IsInOffice:
                Learn(changed.State, changed.Now);
                break;
            case DeliveryEnded ended when IsInOffice:
                OnEnded(ended);
                break;
            case EndsTold told when IsInOffice:
                _isTelling = false;
                _tellAfter = told.IsDone ? told.Now : told.Now + PauseAfterLostOrder;
                Learn(told.State, told.Now);
                Reconsider(told);
                break;
            case DeliveryTimeCame when IsInOffice:
                break;
            case OutboxChanged or DeliveryEnded or EndsTold or DeliveryTimeCame:
                // Of a former office; whoever leads now finds the rest in the state.
                return;
            default:
                throw new InvariantViolationException("ClosedInputs", $"no handler for {input.GetType().Name}");
        }

        Tell(input.Now, effects);
        MonotonicTime nextStart = MonotonicTime.Never;
        foreach (ErrandQueue queue in _queues.Values)
        {
            nextStart = MonotonicTime.Min(nextStart, Begin(queue, input.Now, effects));
        }

        Wake(nextStart, input.Now, effects);
    }

    private void Clear()
    {
        _errands.Clear();
        _lanes.Clear();
        _queues.Clear();
        _underWay.Clear();
        _ended.Clear();
        _told.Clear();
        _seen = 0;
        _isTelling = false;
        _tellAfter = default;
        IsInOffice = false;
    }

    /// <summary>Lets go of what is not pending any more, told or gone with its key to another group, and takes up what is new.</summary>
    private void Learn(OutboxState state, MonotonicTime now)
    {
        LetGo(_told.Where(number => !state.Pending.ContainsKey(number)), now);
        ulong news = state.Next - _seen;
        if ((ulong)_errands.Count + news != (ulong)state.Pending.Count)
        {
            LetGo(_errands.Keys.Where(number => !state.Pending.ContainsKey(number)), now);
        }

        // Of a few new ones each is looked up; a new office looks at all that there are.
        if (news <= (ulong)state.Pending.Count)
        {
            for (ulong number = _seen; number < state.Next; number++)
            {
                if (state.Pending.TryGetValue(number, out OwedEffect? owed))
                {
                    Take(owed, now);
                }
            }
        }
        else
        {
            foreach (OwedEffect owed in state.Pending.Values.Where(owed => owed.Number >= _seen))
            {
                Take(owed, now);
            }
        }

        _seen = state.Next;
        _paused = _policies.InForce(state.Paused);
    }

    private void Take(OwedEffect owed, MonotonicTime now)
    {
        string name = OwedQueues.Of(owed.Effect);
        if (!_queues.TryGetValue(name, out ErrandQueue? queue))
        {
            _queues.Add(name, queue = new ErrandQueue(name, new Throttle(name, _policies)));
        }

        queue.Errands++;
        var errand = new Errand(owed, queue) { Due = now };
        _errands.Add(owed.Number, errand);
        string key = owed.Effect.OrderingKey;
        if (key.Length == 0)
        {
            queue.Due.Add(errand);
            return;
        }

        if (!_lanes.TryGetValue(key, out Queue<Errand>? lane))
        {
            _lanes.Add(key, lane = new Queue<Errand>());
            queue.Due.Add(errand);
        }

        lane.Enqueue(errand);
    }

    private void LetGo(IEnumerable<ulong> numbers, MonotonicTime now)
    {
        foreach (ulong number in numbers.ToArray())
        {
            if (_errands.TryGetValue(number, out Errand? errand))
            {
                LetGo(errand, now);
            }
        }
    }

    private void LetGo(Errand errand, MonotonicTime now)
    {
        _errands.Remove(errand.Owed.Number);
        _ended.Remove(errand.Owed.Number);
        errand.Queue.Due.Remove(errand);
        errand.Queue.Errands--;
        errand.IsGone = true;
        RemoveIfIdle(errand.Queue);
        if (errand.Owed.Effect.OrderingKey is not { Length: > 0 } key || !_lanes.TryGetValue(key, out Queue<Errand>? lane) || lane.Peek() != errand)
        {
            // Behind the first of its lane: it is passed over when its turn comes.
            return;
        }

        while (lane.TryPeek(out Errand? next) && next.IsGone)
        {
            lane.Dequeue();
        }

        if (lane.TryPeek(out Errand? first))
        {
            first.Due = now;
            first.Queue.Due.Add(first);
        }
        else
        {
            _lanes.Remove(key);
        }
    }

    private void RemoveIfIdle(ErrandQueue queue)
    {
        if (queue is { Errands: 0, Throttle.InFlight: 0 })
        {
            _queues.Remove(queue.Name);
        }
    }

    private void OnEnded(DeliveryEnded ended)
    {
        if (_underWay.Remove(ended.Number, out ErrandQueue? queue))
        {
            queue.Throttle.End(ended.Result.Outcome);
            RemoveIfIdle(queue);
        }

        if (!_errands.TryGetValue(ended.Number, out Errand? errand))
        {
            // It changed its group meanwhile; there it is tried again, and known again by its receiver.
            return;
        }

        if (ended.Result.Outcome == DeliveryOutcome.Delivered)
        {
            _ended[ended.Number] = EffectEnd.Delivered(ended.Number);
        }
        else if (ended.Result.Outcome == DeliveryOutcome.Refused || (errand.IsOutOfAttempts && !ended.Result.MustRetry))
        {
            _ended[ended.Number] = new EffectEnd(
                ended.Number, IsDelivered: false, errand.Attempts, ended.Result.Reason[..Math.Min(ended.Result.Reason.Length, MostReasonCharacters)]);
        }
        else
        {
            // Who is told that he is deposed goes on like this too: he will hear of it from his group, and until then his token is refused.
            TryLater(errand, ended.Now, ended.Result.RetryAfter);
        }
    }

    private void TryLater(Errand errand, MonotonicTime now, TimeSpan retryAfter = default)
    {
        errand.Due = now + errand.Queue.Throttle.Policy.PauseAfter(errand.Attempts, retryAfter, _random);
        errand.Queue.Due.Add(errand);
    }

    /// <summary>What was told and is pending all the same was not accepted: nothing more can be given up now, so it goes on being tried.</summary>
    private void Reconsider(EndsTold told)
    {
        foreach (ulong number in told.IsDone ? _told : [])
        {
            if (_ended.Remove(number))
            {
                TryLater(_errands[number], told.Now);
            }
        }

        _told.Clear();
    }

    private void Tell(MonotonicTime now, List<DispatchEffect> effects)
    {
        if (_isTelling || _ended.Count == 0 || now < _tellAfter)
        {
            return;
        }

        _isTelling = true;
        EffectEnd[] ends = [.. _ended.Values.Take(_mostEnds)];
        _told.UnionWith(ends.Select(end => end.Number));
        effects.Add(new TellEnds(OutboxOrder.End([.. ends])));
    }

    /// <summary>Begins what the queue may begin now, and returns when it may begin more.</summary>
    private MonotonicTime Begin(ErrandQueue queue, MonotonicTime now, List<DispatchEffect> effects)
    {
        while (!_paused.Contains(queue.Name) && queue.Due.Min is { } errand)
        {
            MonotonicTime start = errand.Due > now ? errand.Due : queue.Throttle.NextStart(now);
            if (start > now)
            {
                return start;
            }

            queue.Due.Remove(errand);
            queue.Throttle.Begin(now);
            errand.Attempts++;
            _underWay.Add(errand.Owed.Number, queue);
            effects.Add(new BeginDelivery(errand.Owed, errand.Attempts));
        }

        return MonotonicTime.Never;
    }

    private void Wake(MonotonicTime nextStart, MonotonicTime now, List<DispatchEffect> effects)
    {
        MonotonicTime due = nextStart;
        if (!_isTelling && _ended.Count > 0)
        {
            due = MonotonicTime.Min(due, _tellAfter);
        }

        if (!due.IsNever)
        {
            effects.Add(new WakeForDelivery(MonotonicTime.Max(due, now)));
        }
    }

    /// <summary>An effect that this office has to see done.</summary>
    private sealed class Errand(OwedEffect owed, ErrandQueue queue)
    {
        public OwedEffect Owed { get; } = owed;

        public ErrandQueue Queue { get; } = queue;

        /// <summary>Changes only while it is not in <see cref="ErrandQueue.Due"/>.</summary>
        public MonotonicTime Due { get; set; }

        public uint Attempts { get; set; }

        public bool IsOutOfAttempts => Attempts >= Queue.Throttle.Policy.MostAttempts;

        public bool IsGone { get; set; }
    }

    /// <summary>The errands of one destination.</summary>
    private sealed class ErrandQueue(string name, Throttle throttle)
    {
        private static readonly Comparer<Errand> ByDueTime = Comparer<Errand>.Create(static (a, b) =>
            a.Due.CompareTo(b.Due) is var order && order != 0 ? order : a.Owed.Number.CompareTo(b.Owed.Number));

        public string Name { get; } = name;

        public Throttle Throttle { get; } = throttle;

        /// <summary>What may leave, by when.</summary>
        public SortedSet<Errand> Due { get; } = new(ByDueTime);

        /// <summary>All of its errands, also those that wait in a lane or are under way.</summary>
        public int Errands { get; set; }
    }
}
