using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Protocol.Clocks;

namespace ActorPhysics.Nodes;

/// <summary>
/// The node's clocks. Its time of day is that of the machine, unless other clocks contradict it. Thread-safe. See docs/design/time.md.
/// </summary>
internal sealed class NodeClock : TimeProvider, IReplicaClock
{
    public static readonly TimeSpan JumpPatience = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly TimeProvider _machine;
    private readonly Func<MonotonicTime> _monotonic;
    private readonly ClockJudge _judge;
    private readonly long _began;

    // Nothing is confirmed before the node knows its cluster.
    private int _nodes = int.MaxValue;
    private bool _isConfirmationWanted;
    private LogTime _leastWallTime;

    /// <param name="machine">A program that supplies its own provider may skip time on purpose, so a single node believes it at once.</param>
    public NodeClock(TimeProvider machine)
        : this(machine, MonotonicClock.Read, machine == System ? JumpPatience : TimeSpan.Zero)
    {
    }

    public NodeClock(TimeProvider machine, Func<MonotonicTime> monotonic, TimeSpan jumpPatience)
    {
        _machine = machine;
        _monotonic = monotonic;
        _judge = new ClockJudge(jumpPatience);
        _began = machine.GetTimestamp();
    }

    public MonotonicTime Now => _monotonic();

    public LogTime WallTime
    {
        get
        {
            lock (_gate)
            {
                return LogTime.Max(_judge.Read(Steady, OwnWallTime), _leastWallTime);
            }
        }
    }

    public LogTime OwnWallTime => TimeOf(_machine.GetUtcNow());

    /// <summary>What readings are kept against. A test's provider advances its timestamps with its time, so that a skip is no jump.</summary>
    public MonotonicTime Steady => _machine == System ? MonotonicClock.Read() : default(MonotonicTime) + _machine.GetElapsedTime(_began);

    public bool IsAgreed => Verdict.Standing is ClockStanding.Right or ClockStanding.Outvoted;

    public ClockVerdict Verdict
    {
        get
        {
            lock (_gate)
            {
                MonotonicTime now = Steady;
                _judge.Read(now, OwnWallTime);
                return new ClockVerdict(_judge.Standing, _judge.LeadMs, _judge.IsConfirmed(now, _nodes), [.. _judge.Dissenters])
                {
                    AwaitsProof = _judge.Standing != ClockStanding.Right && !_judge.IsProvenWrong,
                    HasPeers = _judge.HasPeers,
                };
            }
        }
    }

    /// <summary>
    /// Whether the machine's time of day is a test's. A moment can be read only once the log's time has passed it, so <see cref="WallTime"/> then
    /// steps over a moment that a read waits for. Handlers and clients do not see those steps.
    /// </summary>
    public bool MayStandStill { get; init; }

    /// <summary>False if a test or the simulator supplies the time, and fires the timers.</summary>
    public bool IsRealTime => _machine == System;

    public override long TimestampFrequency => _machine.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => _machine.LocalTimeZone;

    public override long GetTimestamp() => _machine.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        _machine.CreateTimer(callback, state, dueTime, period);

    public override DateTimeOffset GetUtcNow()
    {
        lock (_gate)
        {
            // The own clock keeps its fractions of a millisecond.
            DateTimeOffset own = _machine.GetUtcNow();
            LogTime used = _judge.Read(Steady, TimeOf(own));
            long usedMs = Math.Min((long)used.UnixMilliseconds, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());
            return used == TimeOf(own) ? own : DateTimeOffset.FromUnixTimeMilliseconds(usedMs);
        }
    }

    public void Hear(NodeId peer, LogTime reading)
    {
        lock (_gate)
        {
            _judge.Hear(peer, reading, Steady);
        }
    }

    /// <param name="askedAt">By <see cref="Steady"/>.</param>
    public void Measure(NodeId peer, LogTime reading, MonotonicTime askedAt)
    {
        lock (_gate)
        {
            _judge.Measure(peer, reading, askedAt, Steady);
        }
    }

    public bool TryConfirm()
    {
        lock (_gate)
        {
            _isConfirmationWanted = true;
            return Verdict.IsConfirmed;
        }
    }

    void IReplicaClock.NoteAwaited(LogTime moment)
    {
        if (!MayStandStill)
        {
            return;
        }

        lock (_gate)
        {
            if (moment == ReadMoments.AtOrAfter(WallTime))
            {
                _leastWallTime = new LogTime(moment.UnixMilliseconds + 1);
            }
        }
    }

    /// <summary>Forgets the peers that are not connected, and returns those whose clocks should be measured now.</summary>
    /// <param name="nodes">The size of the cluster.</param>
    public NodeId[] Review(NodeId[] connected, int nodes)
    {
        lock (_gate)
        {
            _nodes = nodes;
            _judge.KeepOnly(connected.Contains);
            _judge.Read(Steady, OwnWallTime);
            NodeId[] toMeasure = _isConfirmationWanted ? connected : Array.FindAll(connected, _judge.NeedsMeasurementOf);
            _isConfirmationWanted = false;
            return toMeasure;
        }
    }

    private static LogTime TimeOf(DateTimeOffset time) => new((ulong)Math.Max(0, time.ToUnixTimeMilliseconds()));
}

/// <param name="LeadMs">See <see cref="ClockJudge.LeadMs"/>.</param>
/// <param name="IsConfirmed">See <see cref="ClockJudge.IsConfirmed"/>.</param>
internal readonly record struct ClockVerdict(ClockStanding Standing, long LeadMs, bool IsConfirmed, NodeId[] Dissenters)
{
    /// <summary>Whether the own clock is contradicted only by readings that may have arrived late. That is no cause for an alarm.</summary>
    public bool AwaitsProof { get; init; }

    /// <inheritdoc cref="ClockJudge.HasPeers"/>
    public bool HasPeers { get; init; }

    public long ReportedLeadMs => AwaitsProof ? 0 : LeadMs;
}
