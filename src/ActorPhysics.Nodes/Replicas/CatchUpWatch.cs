using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Finds out when a replica has, for the first time in its run, applied what its group had committed.</summary>
internal sealed class CatchUpWatch(ReplicaEngine engine)
{
    private LogIndex? _target;

    public bool HasCaughtUp { get; private set; }

    /// <summary>Call after the message was stepped. The journal's own commit index may be far behind the group's, so only a leader names the target.</summary>
    public void OnMessage(LineMessage message)
    {
        if (HasCaughtUp || message is not Heartbeat heartbeat || heartbeat.Envelope.From != engine.Leader || heartbeat.Envelope.Epoch != engine.Epoch)
        {
            return;
        }

        // A heartbeat has no commit if this replica has heard the newest. A commit of an earlier epoch may not cover all that was acknowledged.
        LogPosition known = heartbeat.Commit?.Frontier ?? engine.Log.Tail;
        if (known.Epoch == engine.Epoch || engine.Configurations.Newest.Quorums.IsAssigned)
        {
            _target = LogIndex.Min(known.Index, _target ?? known.Index);
        }
    }

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (HasCaughtUp || engine.Halt is not null)
        {
            return;
        }

        // A primary below min-in-sync may be unable to commit anything of its own epoch.
        LogIndex applied = engine.Boundaries.Applied;
        HasCaughtUp = engine.IsQuiescent || (engine.Role == LineRole.Leader
            ? engine.Log.EpochAt(applied) == engine.Epoch || (engine.Stepper.Obstacle is not null && applied == engine.Boundaries.Committed)
            : _target is { } target && applied >= target);
    }
}
