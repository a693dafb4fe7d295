using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>Keeps local reads away from a replica that is behind or silent, until a probe for which no caller waits is answered in time.</summary>
/// <param name="patience">How long a caller would wait.</param>
internal sealed class ReplicaLag(HostedGroup group, ReplicaActor replica, TimeSpan patience) : ILoopWork, ITimerTarget
{
    private static readonly TimeSpan MaxLag = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(1);

    private volatile bool _isSuspended;
    private bool _isProbing;

    // A commit of which the replica had heard at that time.
    private (LogIndex Index, MonotonicTime At) _heard;

    /// <summary>Callable from any thread.</summary>
    public void Suspend() => _isSuspended = true;

    /// <summary>Only a read that is turned away causes a probe, so an idle group stays silent. Callable from any thread.</summary>
    public bool Admits()
    {
        if (_isSuspended && !Interlocked.Exchange(ref _isProbing, true))
        {
            group.Loop.Post(this);
        }

        return !_isSuspended;
    }

    /// <summary>Whether the replica applies commits soon after it hears of them. If not, it is suspended. On its loop.</summary>
    public bool KeepsUp()
    {
        MonotonicTime now = group.Loop.Now;
        if (replica.Boundaries.Applied >= _heard.Index)
        {
            _heard = (replica.Engine.HeardCommitted, now);
        }
        else if (now.Since(_heard.At) > MaxLag)
        {
            Suspend();
            return false;
        }

        return true;
    }

    public void RunOnLoop() => group.Loop.SetTimer(group.Loop.Now + ProbePause, this, tag: 0);

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        MonotonicTime began = group.Loop.Now;
        group.Local.Query([], OnProbed, reads: 0);

        void OnProbed(PeerAnswer answer)
        {
            _isSuspended = !answer.IsDone || group.Loop.Now.Since(began) >= patience;
            Volatile.Write(ref _isProbing, false);
        }
    }
}
