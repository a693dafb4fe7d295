using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Gives a replica the turn in which it applies its committed entries: after its messages have left, and once its store is ready.</summary>
internal sealed class ApplyScheduler(ReplicaActor replica, IEventLoop loop)
{
    private bool _isWaiting;

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (_isWaiting || replica.Engine.ToApply is not { } entries)
        {
            return;
        }

        _isWaiting = true;
        bool waitsForStore = replica.Engine.State.Database?.TryAwaitWrites(loop, then: replica) == true
            || replica.Prefetcher?.TryRunEntries(entries, then: replica) == true;
        if (!waitsForStore)
        {
            loop.PostAfterOutput(replica);
        }
    }

    public void OnTurn()
    {
        _isWaiting = false;
        replica.Engine.ApplyNext();
    }
}
