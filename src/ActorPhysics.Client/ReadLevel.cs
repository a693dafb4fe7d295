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

    /// <summary>A read from a quorum, without the leader. Nodes do not implement this level and refuse it.</summary>
    public static ReadLevel Quorum => new(ConsistencyLevel.QuorumRead);

    /// <summary>A read with a bounded lag in entries. Nodes do not implement this level and refuse it.</summary>
    public static ReadLevel WithinEntries(ulong maxLagEntries)
    {
        ArgumentOutOfRangeException.ThrowIfZero(maxLagEntries);
        return new ReadLevel(ConsistencyLevel.BoundedStaleness, maxLagEntries);
    }

    /// <summary>A read with a bounded lag in time, rounded up to milliseconds. Nodes do not implement this level and refuse it.</summary>
    public static ReadLevel Within(TimeSpan maxLag)
    {
        maxLag = TimeLimit.Finite(maxLag);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(maxLag, TimeSpan.Zero);
        return new ReadLevel(ConsistencyLevel.BoundedStaleness, maxLagMs: (uint)Math.Clamp(Math.Ceiling(maxLag.TotalMilliseconds), 1, uint.MaxValue));
    }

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
