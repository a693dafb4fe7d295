using ActorPhysics.Actors.Ports;

namespace ActorPhysics.Actors.Replicas;

/// <summary>Gives a replica an empty batch after a delay, so that it checks its deadlines even while its group is quiescent.</summary>
internal sealed class WakeTimer(ReplicaActor replica, IEventLoop loop) : ITimerTarget
{
    private TimerHandle _pending = TimerHandle.None;

    /// <summary>Does nothing while the timer runs.</summary>
    public void Start(TimeSpan delay)
    {
        if (_pending.IsNone)
        {
            _pending = loop.SetTimer(loop.Now + delay, this, tag: 0);
        }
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
