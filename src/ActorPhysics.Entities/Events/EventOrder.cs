using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Events;

/// <summary>
/// Orders a stretch of the feed so that each transaction's events come together, as they were recorded, and after those that it had read. Events
/// are named by their index in the stretch. See docs/design/events.md.
/// </summary>
internal sealed class EventOrder
{
    private readonly List<StoredEvent> _events;
    private readonly List<Unit> _unitOf = [];
    private readonly Dictionary<ulong, Unit> _transactions = [];
    private readonly Dictionary<ulong, List<int>> _byKeyHash = [];

    /// <param name="isDone">Whether an event has its place already. Then so have its transaction and its causes.</param>
    public EventOrder(List<StoredEvent> events, Predicate<int> isDone)
    {
        _events = events;
        CollectUnits(isDone);
        foreach (Unit transaction in _transactions.Values)
        {
            transaction.Reads.ForEach(read => AddCause(transaction, read));
        }
    }

    /// <summary>
    /// The transactions and single events that need nothing after the stretch, in order. It is empty if the first does, so that a position's
    /// offset always moves.
    /// </summary>
    /// <param name="forgiven">What the events before this index lack will not come.</param>
    public List<int[]> Sort(int forgiven)
    {
        Unit[] open = [.. _unitOf.Where(unit => !unit.IsDone).Distinct()];
        HashSet<Unit> waiting = WithEffects(open.Where(unit => unit.Start >= forgiven && (unit.Members.Count < unit.Total || unit.MayLackCause)));
        if (open is [] || waiting.Contains(open[0]))
        {
            return [];
        }

        Unit[] whole = [.. open.Except(waiting)];
        var ready = new PriorityQueue<Unit, int>(whole.Where(unit => unit.OpenCauses == 0).Select(unit => (unit, unit.Start)));
        List<int[]> order = [];
        while (ready.TryDequeue(out Unit? unit, out _))
        {
            order.Add([.. unit.Members.OrderBy(member => member.Place).Select(member => member.Index)]);
            foreach (Unit effect in unit.Effects)
            {
                if (--effect.OpenCauses == 0 && !waiting.Contains(effect))
                {
                    ready.Enqueue(effect, effect.Start);
                }
            }
        }

        // A read may seem to include a later event that changed no state. The units of such a cycle keep the order of the feed.
        int[] cyclic = [.. whole.Where(unit => unit.OpenCauses > 0).SelectMany(unit => unit.Members).Select(member => member.Index).Order()];
        return cyclic is [] ? order : [.. order, cyclic];
    }

    private static HashSet<Unit> WithEffects(IEnumerable<Unit> causes)
    {
        HashSet<Unit> all = [];
        for (var next = new Stack<Unit>(causes); next.TryPop(out Unit? unit);)
        {
            if (all.Add(unit))
            {
                unit.Effects.ForEach(next.Push);
            }
        }

        return all;
    }

    private void CollectUnits(Predicate<int> isDone)
    {
        Dictionary<ulong, (EventPlace Place, long FirstNumber)> lastCalls = [];
        foreach ((int index, StoredEvent stored) in _events.Index())
        {
            ulong key = stored.KeyHash;
            if (!isDone(index) && RecordedEvents.PlaceOf(stored.Row.Event) is { } place)
            {
                lastCalls[key] = (place, stored.Row.Number);
                _transactions.TryAdd(place.Transaction, new Unit(place.Total));
                _transactions[place.Transaction].Reads.AddRange(place.Reads);
            }

            (EventPlace? call, long firstNumber) = lastCalls.GetValueOrDefault(key);
            long inCall = stored.Row.Number - firstNumber;
            Unit unit = call is not null && inCall < call.Count ? _transactions[call.Transaction] : new Unit(total: 1) { IsDone = isDone(index) };
            unit.Members.Add((index, (call?.First ?? 0) + inCall));
            _unitOf.Add(unit);

            List<int> own = _byKeyHash.GetValueOrDefault(key) ?? (_byKeyHash[key] = []);
            if (own is [.., int previous])
            {
                unit.Follow(_unitOf[previous]);
            }

            own.Add(index);
        }
    }

    private void AddCause(Unit transaction, StateRead read)
    {
        if (_transactions.TryGetValue(read.Transaction, out Unit? sameRound))
        {
            transaction.Follow(sameRound);
        }

        // The events of a change have the clocks right after that of its state.
        ulong through = read.ChangedAt;
        int? last = null;
        foreach (int index in _byKeyHash.GetValueOrDefault(read.KeyHash, []).TakeWhile(each => _events[each].Row.Clock <= through + 1))
        {
            through = Math.Max(through, _events[index].Row.Clock);
            last = index;
        }

        if (last is { } cause)
        {
            transaction.Follow(_unitOf[cause]);
        }

        ulong point = read.HasPlaceHash ? read.PlaceHash : read.KeyHash;
        transaction.MayLackCause |= read.ChangedAt != 0 && !IsReadThrough(point, through);
    }

    /// <summary>In a space that is sharded by key, a hash does not tell the shard, so the furthest one stands for it.</summary>
    private bool IsReadThrough(ulong keyHash, ulong clock) => _events[^1].After.Segments().Exists(segment =>
        segment.Position >= new UInt128(clock, ulong.MaxValue)
        && (!segment.Range.Fits(ShardingKind.Hash) || segment.Range.Contains(KeyPoint.At(new HashPoint(keyHash)))));

    /// <summary>The events of one transaction, or a single other event.</summary>
    private sealed class Unit(int total)
    {
        public int Total => total;

        /// <summary>In the order of the feed.</summary>
        public List<(int Index, long Place)> Members { get; } = [];

        public List<StateRead> Reads { get; } = [];

        public bool IsDone { get; init; }

        public List<Unit> Effects { get; } = [];

        public int OpenCauses { get; set; }

        /// <summary>It has read a state whose events may come after the stretch.</summary>
        public bool MayLackCause { get; set; }

        public int Start => Members[0].Index;

        public void Follow(Unit cause)
        {
            if (cause != this && !cause.IsDone)
            {
                cause.Effects.Add(this);
                OpenCauses++;
            }
        }
    }
}
