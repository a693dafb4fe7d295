using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Has the leader log its time when an <see cref="ITimedMachine"/> has work due, one entry at a time. It also wakes a quiescent group.</summary>
internal sealed class MachineTimer(ReplicaEngine engine, IReplicaClock clock, WakeTimer timer, JobPace? jobs)
{
    private const ulong ShortestWaitMs = 50;

    // The wall clock may jump.
    private const ulong LongestWaitMs = 1000;

    // Beside other commands, a job rests for so many times as long as its last step took. Timers that fall due wait for that too.
    private const int RestPerStep = 3;
    private static readonly TimeSpan LongestRest = TimeSpan.FromMilliseconds(200);

    private (LeaderEpoch Epoch, LogIndex Index) _proposed;

    // When the entry that is under way was proposed; null once it is applied.
    private MonotonicTime? _proposedAt;
    private bool _isStepOfJob;
    private MonotonicTime _restsForGroupUntil;
    private MonotonicTime _restsForNodeUntil;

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

        // A job is due at once, and would take every turn. Entries that are not its own show that calls are waiting.
        MonotonicTime restsUntil = engine.Boundaries.Appended > _proposed.Index
            ? MonotonicTime.Max(_restsForNodeUntil, _restsForGroupUntil)
            : _restsForNodeUntil;
        if (due == default && clock.Now < restsUntil)
        {
            timer.FireWithin(restsUntil - clock.Now);
            return;
        }

        ulong waitMs = due.MillisecondsSince(LogTime.Max(clock.WallTime, engine.State.Time));
        timer.FireWithin(TimeSpan.FromMilliseconds((long)Math.Clamp(waitMs, ShortestWaitMs, LongestWaitMs)));
        if (waitMs == 0 && engine.State.Outbox.TakesTimers && (_proposed.Epoch != engine.Epoch || _proposed.Index <= engine.State.Applied.Index))
        {
            engine.Propose(CommandKind.NoteTime, []);
            _proposed = (engine.Epoch, engine.Boundaries.Appended);
            (_proposedAt, _isStepOfJob) = (clock.Now, due == default);
        }
    }

    /// <param name="taken">For how long the replica has just applied entries.</param>
    public void OnApplied(TimeSpan taken)
    {
        if (_proposedAt is { } began && _proposed.Index <= engine.State.Applied.Index)
        {
            TimeSpan rest = (clock.Now - began) * RestPerStep;
            _restsForGroupUntil = clock.Now + (rest < LongestRest ? rest : LongestRest);
            _proposedAt = null;
            if (_isStepOfJob && jobs is not null)
            {
                // Every member takes the step, and this node takes those of the other leaders.
                _restsForNodeUntil = jobs.EndStep(taken * engine.Configurations.Newest.Members.Length, clock.Now);
            }
        }
    }
}
