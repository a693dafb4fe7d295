using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>A replica's timers on its event loop: one of each kind, a new setting replaces the pending one.</summary>
internal sealed class LoopTimers(ReplicaActor replica, IEventLoop loop) : IReplicaTimers, ITimerTarget
{
    private readonly TimerHandle[] _pending = new TimerHandle[Enum.GetValues<LineTimer>().Length];
    private readonly bool[] _fired = new bool[Enum.GetValues<LineTimer>().Length];

    /// <summary>Whether a timer has fired and was not set again since, while the news of it waited in the mailbox; that is told once.</summary>
    public bool TakeFired(LineTimer timer)
    {
        bool fired = _fired[(int)timer];
        _fired[(int)timer] = false;
        return fired;
    }

    public void Set(LineTimer timer, MonotonicTime due)
    {
        Cancel((int)timer);
        _pending[(int)timer] = loop.SetTimer(due, this, (ulong)timer);
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_pending[tag] == timer)
        {
            _pending[tag] = TimerHandle.None;
            _fired[tag] = true;
            replica.Signal(new TimerMail((LineTimer)tag));
        }
    }

    public void CancelAll()
    {
        for (int kind = 0; kind < _pending.Length; kind++)
        {
            Cancel(kind);
        }
    }

    private void Cancel(int kind)
    {
        _fired[kind] = false;
        if (!_pending[kind].IsNone)
        {
            loop.CancelTimer(_pending[kind]);
            _pending[kind] = TimerHandle.None;
        }
    }
}
