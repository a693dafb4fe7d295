using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Actors.Replicas;

/// <summary>Has the leader log its time when an <see cref="ITimedMachine"/> has work due, one entry at a time. It also wakes a quiescent group.</summary>
internal sealed class MachineTimer(ReplicaEngine engine, IReplicaClock clock, WakeTimer timer)
{
    private const ulong ShortestWaitMs = 50;

    // The wall clock may jump.
    private const ulong LongestWaitMs = 1000;

    private (LeaderEpoch Epoch, LogIndex Index) _proposed;

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (engine.Role != LineRole.Leader || engine.Halt is not null || engine.State.Machine is not ITimedMachine { NextDue: var due } || due == LogTime.Never)
        {
            return;
        }

        // An entry would run all work that is due by the log's wrong time.
        if (engine.IsLogTimeAhead)
        {
            timer.FireWithin(TimeSpan.FromMilliseconds((long)LongestWaitMs));
            return;
        }

        ulong waitMs = due.MillisecondsSince(LogTime.Max(clock.WallTime, engine.State.Time));
        timer.FireWithin(TimeSpan.FromMilliseconds((long)Math.Clamp(waitMs, ShortestWaitMs, LongestWaitMs)));
        if (waitMs == 0 && engine.State.Outbox.TakesTimers && (_proposed.Epoch != engine.Epoch || _proposed.Index <= engine.State.Applied.Index))
        {
            engine.Propose(CommandKind.NoteTime, []);
            _proposed = (engine.Epoch, engine.Boundaries.Appended);
        }
    }
}
