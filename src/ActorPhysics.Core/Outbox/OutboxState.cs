using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>
/// The effects that a group owes to the outside world, as part of its replicated state (seed §5.5). Every change is an entry of the group's log. Immutable; the
/// transitions are functions.
/// </summary>
/// <remarks>
/// Invariants: an effect is pending, given up, or neither, never both; numbers rise with the entries by which the effects are owed; <see cref="Runs"/> know the
/// epoch of every entry from that of the oldest pending effect on, and nothing when none is pending.
/// </remarks>
public sealed record OutboxState
{
    /// <summary>While so many effects are pending, commands take no effect in this group. Part of the protocol, like all limits here.</summary>
    public const int MostPending = 100_000;

    /// <summary>As <see cref="MostPending"/>, in bytes.</summary>
    public const long MostPendingBytes = 256L * 1024 * 1024;

    /// <summary>While so many effects are given up already, no other is: it goes on being tried.</summary>
    public const int MostDead = 10_000;

    private OutboxState()
    {
    }

    public static OutboxState Empty { get; } = new();

    /// <summary>What is to be delivered, by number.</summary>
    public ImmutableSortedDictionary<ulong, OwedEffect> Pending { get; private init; } = ImmutableSortedDictionary<ulong, OwedEffect>.Empty;

    /// <summary>What was given up.</summary>
    public ImmutableSortedDictionary<EffectId, DeadEffect> Dead { get; private init; } = ImmutableSortedDictionary<EffectId, DeadEffect>.Empty;

    /// <summary>The number of the next effect.</summary>
    public ulong Next { get; private init; }

    /// <summary>The ConfigEpoch with which the group began anew after it had lost its quorum; <c>default</c> when it never did.</summary>
    public ConfigEpoch Generation { get; private init; }

    /// <summary>What ties the oldest pending effect's entry to the trunk's end, however much of the log is trimmed: certificates need it.</summary>
    public EpochRuns Runs { get; private init; } = EpochRuns.Empty;

    /// <summary>
    /// In a restored group, the incarnations that applied its earlier entries, oldest first. A transaction that was prepared in the backup names its
    /// effects by them, as the old cluster did.
    /// </summary>
    internal ImmutableArray<(LogIndex Through, GroupIncarnation Incarnation)> Former { get; init; } = [];

    /// <summary>A random number that sets the ids of effects apart from those of every other cluster, from that entry on. It never changes.</summary>
    internal (LogIndex From, ulong Value)? Salt { get; init; }

    /// <summary>
    /// The salts of the leaders' runs, oldest first. Each replaces <see cref="Salt"/> and the one before it from its
    /// entry on. All but the last are kept only for the transactions that were prepared under them.
    /// </summary>
    internal ImmutableArray<(LogIndex From, ulong Value)> RunSalts { get; init; } = [];

    /// <summary>Whether it has an <see cref="EffectOrder"/>. The salt shows that no member runs a release without one.</summary>
    internal bool KeepsOrder => !RunSalts.IsEmpty;

    /// <summary>It holds for the work that a machine keeps in its own store too.</summary>
    internal PausedQueues Paused { get; init; } = PausedQueues.None;

    public long PendingBytes { get; private init; }

    /// <summary>Derived from <see cref="Pending"/>, so that a health probe need not walk a backlog.</summary>
    private QueueIndex ByQueue { get; init; } = QueueIndex.Empty;

    /// <summary>Whether the group never had an effect, and has paused no queue.</summary>
    public bool IsUnused => Next == 0 && Generation == default && Dead.IsEmpty && Paused.IsEmpty;

    public bool IsFull => Pending.Count >= MostPending || PendingBytes >= MostPendingBytes;

    /// <summary>Timers wait while the outbox is a third full, which leaves room for what their handlers emit.</summary>
    internal bool TakesTimers => Pending.Count < MostPending / 3 && PendingBytes < MostPendingBytes / 3;

    /// <summary>The queues with pending effects.</summary>
    internal IEnumerable<string> QueueNames => ByQueue.Rows.Keys;

    internal bool IsHalfFull => Pending.Count > MostPending / 2 || PendingBytes > MostPendingBytes / 2;

    /// <summary>What was written down before.</summary>
    /// <exception cref="ArgumentException">The parts contradict each other.</exception>
    public static OutboxState Restore(
        IEnumerable<OwedEffect> pending, IEnumerable<DeadEffect> dead, ulong next, ConfigEpoch generation, EpochRuns runs)
    {
        var restored = new OutboxState
        {
            Pending = pending.ToImmutableSortedDictionary(owed => owed.Number, owed => owed),
            Dead = dead.ToImmutableSortedDictionary(item => item.Effect.Id, item => item),
            Next = next,
            Generation = generation,
            Runs = runs,
        };
        restored = restored with { ByQueue = restored.Pending.Values.Aggregate(QueueIndex.Empty, (index, owed) => index.With(owed)) };
        bool isSound = restored.Pending.Values.All(owed => owed.Number < next && runs.Contains(owed.Owed.Position)) && (restored.Pending.Count > 0 || runs.Runs.IsEmpty);
        return isSound
            ? restored with { PendingBytes = restored.Pending.Values.Sum(owed => owed.Effect.CostBytes) }
            : throw new ArgumentException("the outbox contradicts itself");
    }

    /// <summary>An entry was applied: what is pending stays tied to the trunk's end. Costs nothing within an epoch.</summary>
    public OutboxState After(LogPosition entry)
    {
        EpochRuns runs = Pending.IsEmpty ? Runs : Runs.With(entry);
        return ReferenceEquals(runs, Runs) ? this : this with { Runs = runs };
    }

    /// <summary>The entry at <paramref name="owed"/> made the group owe this effect.</summary>
    public OutboxState With(OutboundEffect effect, Coordinate owed)
    {
        ArgumentNullException.ThrowIfNull(effect);
        var added = new OwedEffect(Next, effect, owed);
        return this with
        {
            Pending = Pending.Add(Next, added),
            ByQueue = ByQueue.With(added),
            PendingBytes = PendingBytes + effect.CostBytes,
            Next = Next + 1,
            Runs = Runs.With(owed.Position),
        };
    }

    /// <summary>The order's part that concerns effects which the group has takes place.</summary>
    /// <param name="at">The order's own entry.</param>
    /// <param name="changed">How many effects it concerned.</param>
    public OutboxState After(OutboxOrder order, Coordinate at, LogTime time, out int changed)
    {
        ArgumentNullException.ThrowIfNull(order);
        OutboxState state = this;
        changed = 0;
        foreach (EffectEnd end in order.Ended)
        {
            if (state.Find(end) is { } owed && (end.IsDelivered || state.Dead.Count < MostDead))
            {
                state = state.Without(owed);
                state = end.IsDelivered ? state : state.WithDead(new DeadEffect(owed.Effect, end.Attempts, time, end.Reason));
                changed++;
            }
        }

        if (!Dead.IsEmpty)
        {
            IEnumerable<OwedEffect> delivered = order.Ended.Where(end => end.IsDelivered).Select(Find).OfType<OwedEffect>();
            foreach (DeadEffect dead in EffectOrder.OvertakenBy(delivered.Select(owed => owed.Effect), Dead.Values))
            {
                state = state with { Dead = state.Dead.SetItem(dead.Effect.Id, dead with { IsInOrder = false }) };
            }
        }

        foreach (EffectId id in order.Requeued)
        {
            if (state.Dead.TryGetValue(id, out DeadEffect? dead))
            {
                // An entity refuses a message that is older than its receipts. To requeue one is to vouch for it.
                OutboundEffect effect = dead.Effect.Destination == OutboundEffect.EntityDestination ? dead.Effect with { EmittedAt = time } : dead.Effect;
                state = (state with { Dead = state.Dead.Remove(id) }).With(effect, at);
                changed++;
            }
        }

        foreach (EffectId id in order.Dropped)
        {
            changed += state.Dead.ContainsKey(id) ? 1 : 0;
            state = state with { Dead = state.Dead.Remove(id) };
        }

        return state.Trimmed();
    }

    /// <summary>Takes out what was emitted under keys of the range, and goes with them.</summary>
    public OutboxState Without(KeyRange range, ShardingKind kind, out ImmutableArray<OutboundEffect> pending, out ImmutableArray<DeadEffect> dead)
    {
        bool Moves(OutboundEffect effect) => effect.Owner is { } owner && range.Contains(kind, owner.Bytes);
        OwedEffect[] moving = [.. Pending.Values.Where(owed => Moves(owed.Effect))];
        pending = [.. moving.Select(owed => owed.Effect)];
        dead = [.. Dead.Values.Where(item => Moves(item.Effect))];
        return moving.Aggregate(this with { Dead = Dead.RemoveRange(dead.Select(item => item.Effect.Id)) }, (state, owed) => state.Without(owed)).Trimmed();
    }

    /// <summary>Takes over what another group owed; the order among it stays.</summary>
    public OutboxState With(ImmutableArray<OutboundEffect> pending, ImmutableArray<DeadEffect> dead, Coordinate owed) =>
        pending.Aggregate(
            this with { Dead = Dead.AddRange(dead.Select(item => KeyValuePair.Create(item.Effect.Id, item))) }, (state, effect) => state.With(effect, owed));

    /// <summary>The group begins anew after it lost its quorum: whoever delivers from now on outranks whoever delivered before.</summary>
    /// <param name="generation">The ConfigEpoch that it begins with.</param>
    public OutboxState BornAnew(ConfigEpoch generation)
    {
        Invariant.Require(generation > Generation, InvariantNames.ExternalizationOnce, $"generation {generation} does not follow {Generation}");
        return this with { Generation = generation };
    }

    /// <summary>Whether a queue holds nine times what the outbox has left. Each destination that hangs so leaves room for the others.</summary>
    internal bool HasTakenItsShare(string queue) => ByQueue.Rows.TryGetValue(queue, out (ImmutableSortedSet<ulong> Numbers, long Bytes) row)
        && (row.Numbers.Count >= 9L * (MostPending - Pending.Count) || row.Bytes >= 9 * (MostPendingBytes - PendingBytes));

    internal OutboxState WithoutEffects() =>
        this with { Pending = Empty.Pending, ByQueue = QueueIndex.Empty, Dead = Empty.Dead, PendingBytes = 0, Runs = EpochRuns.Empty };

    /// <summary>What waits in the queues here. A queue can appear twice, once for its pending effects and once for its dead letters.</summary>
    internal IEnumerable<QueueStatus> ReadQueues() => ByQueue.Read(Pending).Concat(
        Dead.Values.CountBy(dead => OwedQueues.Of(dead.Effect), StringComparer.Ordinal)
            .Select(dead => new QueueStatus(dead.Key, Pending: 0, dead.Value, Oldest: null)));

    /// <summary>Under another number only a delivery counts: an effect that was given up may have been requeued since.</summary>
    private OwedEffect? Find(EffectEnd end) =>
        Pending.TryGetValue(end.Number, out OwedEffect? numbered) && (end.Id is null || end.Id == numbered.Effect.Id) ? numbered
        : end is { Id: { } id, IsDelivered: true } ? Pending.Values.FirstOrDefault(owed => owed.Effect.Id == id)
        : null;

    private OutboxState WithDead(DeadEffect dead) =>
        this with { Dead = Dead.Add(dead.Effect.Id, dead with { IsInOrder = KeepsOrder && dead.Effect.OrderingKey.Length > 0 }) };

    private OutboxState Without(OwedEffect owed) => this with
    {
        Pending = Pending.Remove(owed.Number),
        ByQueue = ByQueue.Without(owed),
        PendingBytes = PendingBytes - owed.Effect.CostBytes,
    };

    /// <summary>Forgets the epochs below the oldest pending effect.</summary>
    private OutboxState Trimmed()
    {
        if (Runs.Runs.Length == 0 || (Runs.Runs.Length == 1 && !Pending.IsEmpty))
        {
            return this;
        }

        return this with { Runs = Pending.IsEmpty ? EpochRuns.Empty : Runs.TrimmedThrough(Oldest().Owed.Position) };
    }

    private OwedEffect Oldest()
    {
        using ImmutableSortedDictionary<ulong, OwedEffect>.Enumerator first = Pending.GetEnumerator();
        first.MoveNext();
        return first.Current.Value;
    }
}
