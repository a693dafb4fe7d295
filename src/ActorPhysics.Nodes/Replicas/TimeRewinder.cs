using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Has the leader set the log's time back when a wrong clock has moved it ahead. See docs/design/time.md.</summary>
internal sealed class TimeRewinder(ReplicaEngine engine, WakeTimer timer)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    private (LeaderEpoch Epoch, LogIndex Index) _proposed;

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (engine.Role != LineRole.Leader || engine.Halt is not null || !(engine.IsLogTimeAhead || IsCommitStuck))
        {
            return;
        }

        // The group may be quiescent by the time that the clocks are confirmed.
        timer.Start(RetryPause);
        bool isUnderWay = _proposed.Epoch == engine.Epoch && _proposed.Index > engine.State.Applied.Index;
        if (!isUnderWay && MayPropose && engine.Ports.Clock.TryConfirm())
        {
            engine.Propose(CommandKind.RewindTime, []);
            _proposed = (engine.Epoch, engine.Boundaries.Appended);
        }
    }

    /// <summary>Another group's wrong time is the commit time of a part that is prepared here.</summary>
    private bool IsCommitStuck =>
        engine.State.RefusedCommitTime is { } commit && TransactionLimits.IsAhead(commit, engine.Ports.Clock.WallTime);

    /// <summary>A new leader knows the releases of its members only when they have answered it.</summary>
    private bool MayPropose => engine.Log.EpochAt(engine.Boundaries.Applied) == engine.Epoch && !engine.IsStopping
        && engine.Ports.Log.AcceptsCommands && !engine.Admission.MembersWithoutControls.Any();
}
