using System.ComponentModel;
using ActorPhysics.Core;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>
/// Sees to it that what a group owes to the outside world is delivered, while its replica leads (docs/design/outbox.md). It remembers nothing that matters: its
/// successor finds in the state what is not known to be done, and tries it again under the same identity.
/// </summary>
/// <remarks>
/// Invariants: an effect is under way only once; effects of one ordering key leave one after the other, each when the end of the one before is part of the state;
/// an end is told only after the receiver said so.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class OutboxDispatcher
{
    /// <summary>What a receiver says is kept in the state, and travels in a command with up to <see cref="OutboxPolicy.MostEnds"/> others.</summary>
    private const int MostReasonCharacters = 200;

    private static readonly TimeSpan PauseAfterLostOrder = TimeSpan.FromMilliseconds(50);

    private readonly OutboxPolicy _policy;
    private readonly SplitMix64 _random;
    private readonly SortedDictionary<ulong, Errand> _errands = [];

    /// <summary>Errands of one ordering key, in order; only the first of each may leave.</summary>
    private readonly SortedDictionary<string, Queue<Errand>> _lanes = new(StringComparer.Ordinal);

    /// <summary>What may leave, by when.</summary>
    private readonly SortedSet<Errand> _due = new(Comparer<Errand>.Create(static (a, b) =>
        a.Due.CompareTo(b.Due) is var order && order != 0 ? order : a.Owed.Number.CompareTo(b.Owed.Number)));

    /// <summary>What ended and is still part of the state.</summary>
    private readonly SortedDictionary<ulong, EffectEnd> _ended = [];

    /// <summary>Those of them that the group is being told of.</summary>
    private readonly SortedSet<ulong> _told = [];
    private ulong _seen;
    private int _underWay;
    private bool _isTelling;
    private MonotonicTime _tellAfter;

    /// <param name="randomSeed">For pauses that differ between groups.</param>
    public OutboxDispatcher(OutboxPolicy policy, ulong randomSeed)
    {
        ArgumentNullException.ThrowIfNull(policy);
        _policy = policy;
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
        Begin(input.Now, effects);
        Wake(input.Now, effects);
    }

    private void Clear()
    {
        _errands.Clear();
        _lanes.Clear();
        _due.Clear();
        _ended.Clear();
        _told.Clear();
        (_seen, _underWay, _isTelling, _tellAfter, IsInOffice) = (0, 0, false, default, false);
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
    }

    private void Take(OwedEffect owed, MonotonicTime now)
    {
        var errand = new Errand(owed) { Due = now };
        _errands.Add(owed.Number, errand);
        string key = owed.Effect.OrderingKey;
        if (key.Length == 0)
        {
            _due.Add(errand);
            return;
        }

        if (!_lanes.TryGetValue(key, out Queue<Errand>? lane))
        {
            _lanes.Add(key, lane = new Queue<Errand>());
            _due.Add(errand);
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
        _due.Remove(errand);
        errand.IsGone = true;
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
            _due.Add(first);
        }
        else
        {
            _lanes.Remove(key);
        }
    }

    private void OnEnded(DeliveryEnded ended)
    {
        _underWay--;
        if (!_errands.TryGetValue(ended.Number, out Errand? errand))
        {
            // It changed its group meanwhile; there it is tried again, and known again by its receiver.
            return;
        }

        if (ended.Result.Outcome == DeliveryOutcome.Delivered)
        {
            _ended[ended.Number] = EffectEnd.Delivered(ended.Number);
        }
        else if (ended.Result.Outcome == DeliveryOutcome.Refused || (errand.Attempts >= _policy.MostAttempts && !ended.Result.MustRetry))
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
        // Half of the pause is chance, so that what failed together does not come back together.
        double doubled = _policy.MinBackoff.Ticks * Math.Pow(2, Math.Min(errand.Attempts, 30) - 1);
        var pause = TimeSpan.FromTicks((long)Math.Min(doubled, _policy.MaxBackoff.Ticks));
        var requested = TimeSpan.FromTicks(Math.Clamp(retryAfter.Ticks, 0, _policy.MaxRetryAfter.Ticks));
        errand.Due = MonotonicTime.Max(now + requested, now + _random.Between(pause / 2, pause));
        _due.Add(errand);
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
        EffectEnd[] ends = [.. _ended.Values.Take(_policy.MostEnds)];
        _told.UnionWith(ends.Select(end => end.Number));
        effects.Add(new TellEnds(OutboxOrder.End([.. ends])));
    }

    private void Begin(MonotonicTime now, List<DispatchEffect> effects)
    {
        while (_underWay < _policy.MostInFlight && _due.Min is { } errand && errand.Due <= now)
        {
            _due.Remove(errand);
            errand.Attempts++;
            _underWay++;
            effects.Add(new BeginDelivery(errand.Owed, errand.Attempts));
        }
    }

    private void Wake(MonotonicTime now, List<DispatchEffect> effects)
    {
        MonotonicTime due = MonotonicTime.Never;
        if (_underWay < _policy.MostInFlight && _due.Min is { } errand)
        {
            due = errand.Due;
        }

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
    private sealed class Errand(OwedEffect owed)
    {
        public OwedEffect Owed { get; } = owed;

        /// <summary>Changes only while it is not in <see cref="_due"/>.</summary>
        public MonotonicTime Due { get; set; }

        public uint Attempts { get; set; }

        public bool IsGone { get; set; }
    }
}
