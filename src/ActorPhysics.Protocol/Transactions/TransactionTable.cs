using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;

namespace ActorPhysics.Protocol.Transactions;

/// <summary>
/// What a group knows of transactions, as part of its replicated state (seed §5.5): who is prepared and holds which keys, what was decided here, how parts
/// ended. Every answer is a function of the log. Two-phase commit in which each participant is a group (Gray and Lamport, "Consensus on Transaction
/// Commit", 2006), decided by the home and implied as soon as all parts are prepared.
/// <para>Invariant <c>TransactionAtomicity</c>: the first thing that a group notes of a part, prepared or aborted, stands until the home has decided, and a
/// part ends once.</para>
/// </summary>
internal sealed class TransactionTable
{
    private readonly SortedDictionary<TransactionPartId, PreparedPart> _prepared = [];
    private readonly SortedDictionary<TransactionId, OpenDecision> _open = [];
    private readonly FinishedParts _finished = new();
    private readonly KeyLocks _locks = new();

    /// <summary>Whether any key is held: while not, nothing here concerns other commands.</summary>
    public bool HasLocks => _locks.Count > 0;

    public bool IsEmpty => _prepared.Count == 0 && _open.Count == 0 && _finished.IsEmpty && Bar is null;

    /// <summary>A range that takes no new prepares, because its handoff waits for those that it has; null when there is none.</summary>
    public HandoffBar? Bar { get; private set; }

    /// <summary>Parts that voted yes and have not heard the decision, the oldest transaction first.</summary>
    public IReadOnlyCollection<PreparedPart> Prepared => _prepared.Values;

    /// <summary>Decisions to commit that were taken here and of which some part may not have heard, the oldest transaction first.</summary>
    public IReadOnlyCollection<OpenDecision> OpenDecisions => _open.Values;

    /// <summary>See <see cref="ForgottenParts.Through"/>.</summary>
    internal LogTime ForgottenThrough => _finished.Forgotten.Through;

    /// <summary>The log's time is set back. The records of parts stay, whatever their times.</summary>
    internal void Rewind(LogTime now)
    {
        _finished.Rewind(now);
        if (Bar is { } bar && bar.Until != LogTime.Never)
        {
            Bar = bar with { Until = new LogTime(now.UnixMilliseconds + TransactionLimits.HandoffGraceMs) };
        }
    }

    /// <summary>Forgets what lies beyond the horizon. Called with the time of each entry, before its commands.</summary>
    /// <param name="before">The time of the entry before.</param>
    public void AdvanceTo(LogTime before, LogTime now)
    {
        _finished.Forget(before, now);
        if (Bar is { } bar && bar.Until <= now)
        {
            Bar = null;
        }
    }

    /// <summary>What is known of a part; exactly one of the two records comes along when it is anything.</summary>
    public PartState StateOf(TransactionPartId part, LogTime now, out PreparedPart? prepared, out FinishedPart? finished)
    {
        finished = null;
        if (_prepared.TryGetValue(part, out prepared))
        {
            return PartState.Prepared;
        }

        finished = _finished.Find(part);
        if (finished is not null)
        {
            return finished.State;
        }

        if (part.Part.IsHome && _open.TryGetValue(part.Transaction, out OpenDecision? open))
        {
            // Its results are forgotten; the decision is not.
            finished = FinishedPart.Committed(part, open.Parts[0].Key, open.Time, []);
            return PartState.Committed;
        }

        return TransactionLimits.IsPastHorizon(part.Transaction, now) ? PartState.Forgotten : PartState.Unknown;
    }

    /// <summary>Whether something may have been known of a part of which nothing is known now.</summary>
    public bool HasForgotten(TransactionPartId part) => _finished.HasForgotten(part);

    /// <summary>Who has written the key and may still take it back; null when what the state says of it holds.</summary>
    public TransactionPartId? WriterOf(ReadOnlySpan<byte> key) => _locks.WriterOf(key);

    /// <summary>Who keeps the key as it is; null when anybody may change it.</summary>
    public TransactionPartId? HolderOf(ReadOnlySpan<byte> key) => _locks.HolderOf(key);

    /// <summary>The adds that share the key; null if it is free or held in another way.</summary>
    internal IList<SharedAdd>? AddsOn(SpaceKey key) => _locks.AddsOn(key);

    /// <summary>A prepared part that is known to hold a lock.</summary>
    public PreparedPart this[TransactionPartId prepared] => _prepared[prepared];

    /// <summary>The part votes yes: from here on it can only do what the home decides. Nobody holds its keys, and nothing was known of it.</summary>
    public void Prepare(PreparedPart part)
    {
        ArgumentNullException.ThrowIfNull(part);
        Invariant.Require(!_finished.Contains(part.Id) && _prepared.TryAdd(part.Id, part), "TransactionAtomicity", part.Id, static id => $"{id} votes a second time");
        _locks.Take(part);
    }

    /// <summary>A prepared part ends as the home decided; its keys are free. A home that commits keeps the decision until <see cref="Settle"/>.</summary>
    public void Finish(FinishedPart end)
    {
        ArgumentNullException.ThrowIfNull(end);
        bool isPrepared = _prepared.Remove(end.Id, out PreparedPart? part);
        Invariant.Require(isPrepared, "TransactionAtomicity", end.Id, static id => $"{id} ends and was not prepared");
        _locks.Release(part!);
        _finished.Add(end);
        if (end.State == PartState.Committed && end.Id.Part.IsHome && part!.Parts.Length > 1)
        {
            _open.Add(end.Id.Transaction, new OpenDecision(end.Id.Transaction, end.Time, part.Parts));
        }
    }

    /// <summary>A part ends that was never prepared: it took effect at once, or was refused, or a tombstone keeps it from ever being prepared.</summary>
    public void Record(FinishedPart end)
    {
        ArgumentNullException.ThrowIfNull(end);
        Invariant.Require(!_prepared.ContainsKey(end.Id) && !_finished.Contains(end.Id), "TransactionAtomicity", end.Id, static id => $"{id} ends a second time");
        _finished.Add(end);
    }

    /// <summary>Every part has heard that the transaction committed: the home may forget it as everybody does.</summary>
    public void Settle(TransactionId transaction) => _open.Remove(transaction);

    /// <summary>
    /// Nothing is prepared here any more, for good. Returns a transaction that is not over: a part is undecided here, or some other part may not have heard from here that
    /// it committed. Null when there is none, and the group may go without anybody missing it.
    /// </summary>
    public TransactionId? Close(ShardingKind kind)
    {
        Bar = new HandoffBar(KeyRange.All, kind, LogTime.Never);
        return _prepared.Count > 0 ? _prepared.Keys.First().Transaction : _open.Count > 0 ? _open.Keys.First() : null;
    }

    /// <summary>
    /// Whether a range may be handed out: no prepared part has keys in it. If one has, new prepares are turned away from the range for a while, so that the
    /// handoff's turn comes.
    /// </summary>
    public bool TryFree(KeyRange range, KeyOwnership keys, LogTime now)
    {
        if (Bar?.Until == LogTime.Never)
        {
            return false;
        }

        ShardingKind kind = keys.Kind;
        bool isHeld = _prepared.Values.SelectMany(part => part.Written.Concat(part.Read))
            .Any(key => range.Contains(kind, keys.PlaceOf(key.Bytes)));
        Bar = isHeld ? Bar is { } bar && bar.Range == range ? bar : new HandoffBar(range, kind, new LogTime(now.UnixMilliseconds + TransactionLimits.HandoffGraceMs)) : null;
        return !isHeld;
    }

    /// <summary>A picture of everything as it is now.</summary>
    public TransactionTableCapture Capture() => new([.. _prepared.Values], [.. _open.Values], _finished.Picture(), _finished.Forgotten, Bar);

    /// <summary>
    /// What the next owner of a range must know: how parts ended whose key is in it, which is copied, and open decisions whose home is there, which move. Nothing that is
    /// prepared has keys in the range.
    /// </summary>
    public TransactionTableCapture Partition(KeyRange range, ShardingKind kind)
    {
        ImmutableArray<OpenDecision> moving = [.. _open.Values.Where(open => range.Contains(kind, open.Parts[0].Key.Bytes))];
        foreach (OpenDecision open in moving)
        {
            Settle(open.Id);
        }

        return new TransactionTableCapture([], moving, _finished.Picture(key => range.Contains(kind, key)), _finished.Forgotten with { LagMs = 0 }, Bar: null);
    }

    /// <summary>Takes up what a capture held, on an empty table.</summary>
    public void Restore(OpenDecision decision)
    {
        ArgumentNullException.ThrowIfNull(decision);
        _open.Add(decision.Id, decision);
    }

    /// <summary>As the other <see cref="Restore(OpenDecision)"/>.</summary>
    public void Restore(HandoffBar bar) => Bar = bar;

    /// <summary>As the other <see cref="Restore(OpenDecision)"/>; also for what came with keys.</summary>
    public void Restore(ForgottenParts forgotten) => _finished.Restore(forgotten);

    /// <summary>Learns what the group that had some keys before knew of a part. Both may know it, since what is known is copied when keys are divided.</summary>
    public void Unite(FinishedPart end)
    {
        ArgumentNullException.ThrowIfNull(end);
        FinishedPart? known = _finished.Find(end.Id);
        bool isConsistent = !_prepared.ContainsKey(end.Id) && (known is null || known.State == end.State);
        Invariant.Require(isConsistent, "TransactionAtomicity", end, static x => $"{x.Id} ended as {x.State} in one group, and otherwise in the one that takes its keys");
        if (known is null)
        {
            _finished.Add(end);
        }
    }

    /// <summary>As the other <see cref="Unite(FinishedPart)"/>, for decisions that are still open.</summary>
    public void Unite(OpenDecision decision)
    {
        ArgumentNullException.ThrowIfNull(decision);
        _open.TryAdd(decision.Id, decision);
    }
}

/// <summary>A transaction table as it was at one moment; immutable.</summary>
/// <param name="Finished">How parts ended; their order is part of the state.</param>
internal sealed record TransactionTableCapture(
    ImmutableArray<PreparedPart> Prepared, ImmutableArray<OpenDecision> Open, IEnumerable<FinishedPart> Finished, ForgottenParts Forgotten, HandoffBar? Bar);
