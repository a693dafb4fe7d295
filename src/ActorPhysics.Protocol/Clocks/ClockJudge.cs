using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Clocks;

/// <summary>
/// Decides a node's time of day from its own wall clock and those of its peers. Each clock is kept as its offset from the node's
/// monotonic clock, so that a reading stays usable while no message arrives. See docs/design/time.md.
/// </summary>
/// <param name="jumpPatience">How long a node without peers distrusts a jump of its clock.</param>
internal sealed class ClockJudge(TimeSpan jumpPatience)
{
    /// <summary>A measurement is too early by at most its round trip.</summary>
    public static readonly TimeSpan LongestRoundTrip = TimeSpan.FromSeconds(1);

    private const long BoundMs = (long)ClockSkew.MaxMs;

    // Smaller changes of an offset are not worth a new verdict.
    private const long NoiseMs = 50;

    private static readonly TimeSpan MeasurementLife = TimeSpan.FromSeconds(3);

    // A link that drops for a moment must not clear a clock that its peer has contradicted, however short the patience with jumps is.
    private static readonly TimeSpan ContradictionLife = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<NodeId, Reading> _peers = [];
    private long? _usedMs;
    private long _ownMs;
    private bool _usesOwn;
    private bool _isVerdictCurrent;

    // Whether a majority of several clocks once agreed on the offset in use.
    private bool _wasAgreed;
    private MonotonicTime? _distrustedUntil;

    /// <summary>As of the last call of <see cref="Read"/>.</summary>
    public ClockStanding Standing { get; private set; }

    /// <summary>
    /// Whether the own clock is contradicted by more than late messages could explain. It holds until the clock is right again.
    /// </summary>
    public bool IsProvenWrong { get; private set; }

    /// <summary>By how much the own clock is ahead of the others, or of the time before its jump. Negative if it is behind.</summary>
    public long LeadMs { get; private set; }

    /// <summary>Whether the clock of any other node is known.</summary>
    public bool HasPeers => _peers.Count > 0;

    /// <summary>The peers whose clocks are further from the node's time than the bound allows.</summary>
    public IEnumerable<NodeId> Dissenters => _peers.Where(peer => !IsNearUsed(peer.Value.OffsetMs)).Select(peer => peer.Key);

    public LogTime Read(MonotonicTime now, LogTime own)
    {
        long ownMs = OffsetOf(own, now);
        if (!_isVerdictCurrent || Standing == ClockStanding.Jumped || Math.Abs(ownMs - _ownMs) > NoiseMs)
        {
            bool hasJumped = _usedMs is not null && !IsNear(ownMs, _ownMs);
            _ownMs = ownMs;
            _isVerdictCurrent = true;
            Judge(now);
            IsProvenWrong = Standing != ClockStanding.Right && (IsProvenWrong || hasJumped || !MayAgreeWithPeers());
        }

        return _usesOwn ? own : new LogTime((ulong)Math.Max(0, MillisecondsOf(now) + _usedMs.GetValueOrDefault()));
    }

    /// <summary>
    /// Takes the reading in a peer's message. The message may have been delayed for any time, so it shows only how far that clock is at
    /// least. A much earlier reading than the known one makes the peer a candidate for <see cref="Measure"/>.
    /// </summary>
    public void Hear(NodeId peer, LogTime reading, MonotonicTime now)
    {
        long offsetMs = OffsetOf(reading, now);
        if (!_peers.TryGetValue(peer, out Reading known) || offsetMs > known.OffsetMs + NoiseMs)
        {
            MonotonicTime? measuredAt = IsNear(offsetMs, known.OffsetMs) ? known.MeasuredAt : null;
            _peers[peer] = new Reading(offsetMs, AtMostMs: long.MaxValue, measuredAt, IsDoubted: false);
            _isVerdictCurrent = false;
        }
        else if (offsetMs < known.OffsetMs - (BoundMs / 2) && !known.IsDoubted)
        {
            _peers[peer] = known with { IsDoubted = true };
        }
    }

    /// <summary>Takes a peer's answer to a question that was sent at <paramref name="askedAt"/>.</summary>
    public void Measure(NodeId peer, LogTime reading, MonotonicTime askedAt, MonotonicTime now)
    {
        _isVerdictCurrent = false;
        long atMostMs = OffsetOf(reading, askedAt);
        if (now - askedAt > LongestRoundTrip)
        {
            Hear(peer, reading, now);
            _peers[peer] = _peers[peer] with { AtMostMs = atMostMs };
            return;
        }

        _peers[peer] = new Reading(OffsetOf(reading, now), atMostMs, now, IsDoubted: false);
    }

    /// <summary>Forgets the other peers, since their readings can no longer be checked.</summary>
    public void KeepOnly(Func<NodeId, bool> isReachable)
    {
        foreach (NodeId peer in _peers.Keys.Where(peer => !isReachable(peer)).ToArray())
        {
            _peers.Remove(peer);
            _isVerdictCurrent = false;
        }
    }

    /// <summary>Whether a fresh reading of the peer's clock could change the verdict.</summary>
    public bool NeedsMeasurementOf(NodeId peer) =>
        Standing != ClockStanding.Right || (_peers.TryGetValue(peer, out Reading known) && (known.IsDoubted || !IsNearUsed(known.OffsetMs)));

    /// <summary>
    /// Whether most of the cluster's clocks are freshly measured, and at least half of all are near the node's time. No majority can then have
    /// another time.
    /// </summary>
    /// <param name="nodes">The size of the cluster, including this node and those that are down.</param>
    public bool IsConfirmed(MonotonicTime now, int nodes)
    {
        int measured = 1;
        int near = _usesOwn ? 1 : 0;
        foreach (Reading peer in _peers.Values.Where(each => each.MeasuredAt is { } at && now - at <= MeasurementLife))
        {
            measured++;

            // Two clocks that agree with the majority may be at opposite ends of the bound.
            near += Math.Abs(peer.OffsetMs - _usedMs.GetValueOrDefault()) <= 2 * BoundMs ? 1 : 0;
        }

        return Standing is ClockStanding.Right or ClockStanding.Outvoted && 2 * measured > nodes && 2 * near >= nodes;
    }

    private static long MillisecondsOf(MonotonicTime time) => time.Microseconds / 1000;

    // A reading comes from outside, and differences of offsets must not overflow.
    private static long OffsetOf(LogTime wall, MonotonicTime now) => (long)Math.Min(wall.UnixMilliseconds, long.MaxValue / 4) - MillisecondsOf(now);

    private static bool IsNear(long oneMs, long otherMs) => Math.Abs(oneMs - otherMs) <= BoundMs;

    /// <summary>The latest time that a majority has reached. Of two clocks this is the earlier.</summary>
    private static long MedianOf(long[] sorted) => sorted[(sorted.Length - 1) / 2];

    private static bool Agree(long[] sorted) => 2 * sorted.Count(offset => IsNear(offset, MedianOf(sorted))) > sorted.Length;

    private bool IsNearUsed(long offsetMs) => _usedMs is { } used && IsNear(offsetMs, used);

    /// <summary>Judges as if each peer's clock were as near to the own one as its readings allow.</summary>
    private bool MayAgreeWithPeers()
    {
        long[] nearest = [.. _peers.Values.Select(each => Math.Max(each.OffsetMs, Math.Min(_ownMs, each.AtMostMs))).Append(_ownMs).Order()];
        return Agree(nearest) && IsNear(_ownMs, MedianOf(nearest));
    }

    private void Judge(MonotonicTime now)
    {
        if (_peers.Count == 0)
        {
            JudgeAlone(now);
            return;
        }

        _distrustedUntil = null;
        long[] offsets = [.. _peers.Values.Select(each => each.OffsetMs).Append(_ownMs).Order()];
        long median = MedianOf(offsets);
        if (Agree(offsets))
        {
            _wasAgreed = true;
            Follow(median);
            Standing = _usesOwn ? ClockStanding.Right : ClockStanding.Outvoted;
            return;
        }

        // Clocks that agreed before have parted, so the one that has not jumped is the better guess.
        long[] steady = _wasAgreed ? Array.FindAll(offsets, IsNearUsed) : [];
        _wasAgreed = steady.Length > 0;
        Follow(_wasAgreed ? steady[0] : median);
        Standing = ClockStanding.Disputed;
    }

    private void JudgeAlone(MonotonicTime now)
    {
        if (_usedMs is { } before && !IsNear(_ownMs, before))
        {
            bool wasContradicted = Standing is ClockStanding.Disputed or ClockStanding.Outvoted;
            _distrustedUntil ??= now + (wasContradicted ? ContradictionLife : jumpPatience);
            if (now < _distrustedUntil.Value)
            {
                Follow(before);
                Standing = ClockStanding.Jumped;
                return;
            }

            _wasAgreed = false;
        }

        _distrustedUntil = null;
        Follow(_ownMs);
        Standing = ClockStanding.Right;
    }

    /// <summary>The own clock serves while it is near enough, so that nothing changes in normal operation.</summary>
    private void Follow(long offsetMs)
    {
        LeadMs = _ownMs - offsetMs;
        _usesOwn = IsNear(_ownMs, offsetMs);
        _usedMs = _usesOwn ? _ownMs : offsetMs;
    }

    /// <param name="AtMostMs">An upper bound of the offset, which only the answer to a question gives.</param>
    /// <param name="MeasuredAt">Null if the offset is known only from messages.</param>
    private readonly record struct Reading(long OffsetMs, long AtMostMs, MonotonicTime? MeasuredAt, bool IsDoubted);
}
