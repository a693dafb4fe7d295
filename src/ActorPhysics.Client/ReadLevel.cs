using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>The consistency of a read. <c>default</c> is <see cref="Strong"/>.</summary>
public readonly record struct ReadLevel
{
    internal ReadLevel(ConsistencyLevel level, ulong maxLagEntries = 0, uint maxLagMs = 0, LogTime moment = default)
    {
        Moment = moment;
        _level = level;
        MaxLagEntries = maxLagEntries;
        MaxLagMs = maxLagMs;
    }

    private readonly ConsistencyLevel _level;

    /// <summary>Linearizable: a quorum confirms the leader after the read has arrived.</summary>
    public static ReadLevel Strong => new(ConsistencyLevel.StrongRead);

    /// <summary>
    /// Linearizable while clocks drift less than the bound in the group's configuration; no quorum round. Where the leader holds no lease the
    /// read is strong instead, unless <see cref="ClientOptions.StrongReadWithoutLease"/> is off.
    /// </summary>
    public static ReadLevel Lease => new(ConsistencyLevel.LeaseRead);

    /// <summary>Reads any one replica, which may be stale. The reply gives its known lag.</summary>
    public static ReadLevel Follower => new(ConsistencyLevel.FollowerRead);

    /// <summary>Reads any replica that has applied what the session has read and written. It needs <see cref="ActorPhysicsClient.WithSession"/>.</summary>
    public static ReadLevel Causal => new(ConsistencyLevel.Causal);

    /// <summary>Linearizable without the leader: a replica polls the voters, and answers when it has applied the highest entry that they hold.</summary>
    public static ReadLevel Quorum => new(ConsistencyLevel.QuorumRead);

    /// <summary>Reads any replica that lags by at most so many entries, as of a proof whose age <see cref="Reply{T}.ProofAge"/> states.</summary>
    public static ReadLevel WithinEntries(ulong maxLagEntries)
    {
        ArgumentOutOfRangeException.ThrowIfZero(maxLagEntries);
        return new ReadLevel(ConsistencyLevel.BoundedStaleness, maxLagEntries);
    }

    /// <summary>Reads any replica that can prove that it was up to date at most this long ago, rounded up to milliseconds.</summary>
    public static ReadLevel Within(TimeSpan maxLag)
    {
        maxLag = TimeLimit.Finite(maxLag);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(maxLag, TimeSpan.Zero);
        return new ReadLevel(ConsistencyLevel.BoundedStaleness, maxLagMs: (uint)Math.Clamp(Math.Ceiling(maxLag.TotalMilliseconds), 1, uint.MaxValue));
    }

    /// <summary>A read with both bounds.</summary>
    public static ReadLevel Within(TimeSpan maxLag, ulong maxLagEntries) => new(ConsistencyLevel.BoundedStaleness, WithinEntries(maxLagEntries).MaxLagEntries, Within(maxLag).MaxLagMs);

    /// <summary>The state of one moment, of whatever group is asked; see <see cref="ActorPhysicsClient.ReadSnapshotAsync"/>.</summary>
    internal static ReadLevel At(LogTime moment) => new(ConsistencyLevel.SnapshotRead, moment: moment);

    /// <summary>Within a snapshot: the moment that is read; <c>default</c> for all other levels.</summary>
    public LogTime Moment { get; }

    internal ConsistencyLevel Level => _level == ConsistencyLevel.None ? ConsistencyLevel.StrongRead : _level;
    internal ulong MaxLagEntries { get; }
    internal uint MaxLagMs { get; }

    /// <summary>Whether the leader is asked; the other levels are asked of any node. For a snapshot any replica would do, but none is further than the leader.</summary>
    internal bool NeedsLeader => Level is ConsistencyLevel.StrongRead or ConsistencyLevel.LeaseRead or ConsistencyLevel.SnapshotRead;

    internal bool IsSnapshot => Level == ConsistencyLevel.SnapshotRead;

    public override string ToString() => Level.ToString();
}
