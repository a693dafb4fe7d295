using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;

namespace ActorPhysics.Nodes;

/// <summary>
/// Tells the replicas that a link went up or down. Active replicas hear it at once. Quiescent ones, which may be thousands, hear it in batches so that they
/// do not delay the others. Every replica hears every change, in order.
/// </summary>
internal sealed class LinkNotifier(IEventLoop loop, ReplicaManager replicas) : ITimerTarget
{
    private const int BatchSize = 256;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(5);

    private readonly Queue<ReplicaActor> _waiting = new();
    private PeerLinkMail? _change;

    public void Notify(NodeId node, bool connected)
    {
        NotifyWaiting(_waiting.Count);
        _change = new PeerLinkMail(node, connected);
        foreach (ReplicaActor replica in replicas.Actors)
        {
            if (replica.IsQuiescent)
            {
                _waiting.Enqueue(replica);
            }
            else
            {
                replica.Signal(_change);
            }
        }

        if (_waiting.Count > 0)
        {
            loop.SetTimer(loop.Now, this, 0);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        NotifyWaiting(BatchSize);
        if (_waiting.Count > 0)
        {
            loop.SetTimer(loop.Now + Pause, this, 0);
        }
    }

    private void NotifyWaiting(int count)
    {
        for (int told = 0; told < count && _waiting.TryDequeue(out ReplicaActor? replica); told++)
        {
            replica.Signal(_change!);
        }
    }
}
