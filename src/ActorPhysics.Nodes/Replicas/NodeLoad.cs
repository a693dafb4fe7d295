using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>A transport that carries <see cref="NodeLoad.Delay"/> between nodes. Replicas on it adapt their timers to the load.</summary>
internal interface ILoadAwareTransport
{
    NodeLoad Load { get; }
}

/// <summary>Estimates how far a node and its peers are behind, for all replicas of the node. Thread-safe. See docs/design/overload.md.</summary>
internal sealed class NodeLoad
{
    // At most about 670 rounds of heartbeats a second, led or followed.
    private static readonly TimeSpan HeartbeatSpacing = TimeSpan.FromMicroseconds(1500);

    // A few replicas cannot congest a node. Their lag is a fault, and failover should stay quick.
    private static readonly TimeSpan MaxLagPerReplica = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan OldPeerMemory = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private Peak _lag;
    private Peak _peerDelay;
    private MonotonicTime _oldPeerUntil;
    private long _delayTicks;
    private int _activeReplicas;

    /// <summary>The replicas that are running and not quiescent.</summary>
    public int ActiveReplicas { get => _activeReplicas; init => _activeReplicas = value; }

    /// <summary>How far this node was behind at the last estimate. It leaves the peers' delays out, or two nodes would keep each other's up.</summary>
    public TimeSpan Delay { get => new(Volatile.Read(ref _delayTicks)); private set => Volatile.Write(ref _delayTicks, value.Ticks); }

    public void AddActiveReplicas(int count)
    {
        if (count != 0)
        {
            Interlocked.Add(ref _activeReplicas, count);
        }
    }

    /// <summary>Records how long a write or a heartbeat took, or how late a timer fired.</summary>
    public void RecordLag(MonotonicTime now, TimeSpan lag)
    {
        lock (_gate)
        {
            _lag = _lag.Raise(now, Min(lag, MaxDelay));
        }
    }

    /// <param name="delay">The peer's own <see cref="Delay"/>; null from a release that sends none, and does not expect slower heartbeats.</param>
    public void RecordPeerDelay(MonotonicTime now, TimeSpan? delay)
    {
        lock (_gate)
        {
            _peerDelay = _peerDelay.Raise(now, Min(delay.GetValueOrDefault(), MaxDelay));
            _oldPeerUntil = delay is null ? now + OldPeerMemory : _oldPeerUntil;
        }
    }

    public LoadAllowance Estimate(MonotonicTime now, LineOptions options)
    {
        lock (_gate)
        {
            TimeSpan needed = Max(HeartbeatSpacing * ActiveReplicas, Min(_lag.At(now), MaxLagPerReplica * ActiveReplicas));
            Delay = Max(Min(needed, MaxDelay) - options.HeartbeatInterval, TimeSpan.Zero);
            TimeSpan heartbeatDelay = now < _oldPeerUntil ? Min(Delay, (options.ElectionTimeoutMinimum / 2) - options.HeartbeatInterval) : Delay;
            return new LoadAllowance(heartbeatDelay, RoundTrip: 2 * Max(Delay, _peerDelay.At(now)));
        }
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    /// <summary>The highest recent value. It falls by a quarter of the time that passes.</summary>
    private readonly record struct Peak(TimeSpan Value, MonotonicTime Since)
    {
        public TimeSpan At(MonotonicTime now) => Max(Value - (now.Since(Since) / 4), TimeSpan.Zero);

        public Peak Raise(MonotonicTime now, TimeSpan value) => value > At(now) ? new Peak(value, now) : this;
    }
}
