using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Gives a replica an empty batch after a delay, so that it checks its deadlines even while its group is quiescent.</summary>
internal sealed class WakeTimer(ReplicaActor replica, IEventLoop loop) : ITimerTarget
{
    private TimerHandle _pending = TimerHandle.None;
    private MonotonicTime _due;

    /// <summary>Does nothing while the timer runs.</summary>
    public void Start(TimeSpan delay)
    {
        if (_pending.IsNone)
        {
            _pending = loop.SetTimer(_due = loop.Now + delay, this, tag: 0);
        }
    }

    /// <summary>Starts the timer, or brings it forward.</summary>
    public void FireWithin(TimeSpan delay)
    {
        if (!_pending.IsNone && loop.Now + delay < _due && loop.CancelTimer(_pending))
        {
            _pending = TimerHandle.None;
        }

        Start(delay);
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        _pending = TimerHandle.None;
        if (!replica.IsStopped)
        {
            replica.Signal(DoorMail.Instance);
        }
    }
}
