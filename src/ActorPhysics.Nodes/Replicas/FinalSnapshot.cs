using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>The node stops in order, and asks a replica for a last snapshot.</summary>
/// <param name="timeout">Canceled when the node waits no longer.</param>
internal sealed class StopMail(CancellationToken timeout) : ReplicaMail
{
    public CancellationToken Timeout { get; } = timeout;

    /// <summary>Completed with why the next start has commands to replay, or with null if it has none.</summary>
    public TaskCompletionSource<string?> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>
/// Leaves a stopping replica nothing to replay, because the next start may run other code: it applies what is in flight, takes a snapshot, and waits until
/// the journal has recorded it. See docs/design/deployments.md.
/// </summary>
internal sealed class FinalSnapshot
{
    // How long entries that wait for other members are given to commit. Those members may have stopped already.
    private static readonly TimeSpan CommitPatience = TimeSpan.FromSeconds(2);

    private readonly ReplicaActor _replica;
    private readonly JournalRecordLog _journal;
    private readonly IEventLoop _loop;
    private readonly StopMail _order;
    private readonly WakeTimer _timer;
    private readonly MonotonicTime _patienceEnds;
    private readonly LogIndex _appended;
    private LeaderEpoch? _epoch;
    private LogIndex? _target;
    private bool _isRequested;
    private (string? Obstacle, JournalSequence Record)? _outcome;

    public FinalSnapshot(ReplicaActor replica, JournalRecordLog journal, IEventLoop loop, StopMail order)
    {
        (_replica, _journal, _loop, _order, _timer) = (replica, journal, loop, order, new WakeTimer(replica, loop));
        (_patienceEnds, _appended, _epoch) = (loop.Now + CommitPatience, replica.Boundaries.Appended, replica.Epoch);

        // A built-in machine's checkpoint only shortens the next start. It serves on, since members that stop with this one may still write.
        Engine.IsStopping = Engine.State.Definition is not { IsBuiltIn: true, Disk: not null };
        _target = Engine.IsStopping ? null : replica.Boundaries.Applied;
        replica.Snapshots.HurryUntil(order.Timeout);
    }

    private ReplicaEngine Engine => _replica.Engine;

    /// <summary>Why the state must not or cannot be written; null if it may.</summary>
    private string? Obstacle =>
        Engine.Halt is not null ? "the replica is halted"
        : Engine.Admission.IsRollingOut ? "its machine version is being rolled out, and the earlier build could not read a snapshot"
        : _isRequested ? "its snapshot failed"
        : Engine.State.ReasonToReplay();

    /// <summary>Call at the end of each batch, when its records are in the journal.</summary>
    public void Review()
    {
        if (_order.Timeout.IsCancellationRequested)
        {
            return;
        }

        if (Engine.IsStopping)
        {
            PassOnLeadership();
        }

        if (_outcome is null)
        {
            Advance();
        }

        if (_outcome is { } outcome && _journal.IsDurable(outcome.Record))
        {
            _order.Outcome.TrySetResult(outcome.Obstacle);
        }
        else if (_journal.IsDiskFull)
        {
            _order.Outcome.TrySetResult("the disk is full");
        }
    }

    public void OnStopped() => _order.Outcome.TrySetResult("the replica has stopped");

    private void Advance()
    {
        if (_target is null && Engine.Results is { HasUnlogged: true } && Engine.Halt is null)
        {
            // The followers' snapshots wait for these digests.
            LogIndex end = Engine.Boundaries.Appended;
            Engine.Propose(CommandKind.NoteTime, []);
            if (Engine.Boundaries.Appended > end)
            {
                _replica.Wake();
            }
        }

        if (_target is null && IsDraining())
        {
            return;
        }

        _target ??= Engine.Boundaries.Applied;
        if (Engine.Halt is null && Engine.Boundaries.SnapshotThrough >= LogIndex.Min(_target.Value, Engine.LastCommandEntry))
        {
            _outcome = (null, _journal.Last);
        }
        else if (Engine.Halt is null && Engine.Stepper.IsCapturing)
        {
            // Its end wakes the replica. One that began before the stop may be too old, and is followed by another.
        }
        else if (Obstacle is { } obstacle)
        {
            _outcome = (obstacle, _journal.Last);
        }
        else
        {
            _isRequested = true;
            Engine.Step(new SnapshotRequested(_loop.Now, isUrgent: true));
            _replica.Wake();
        }
    }

    /// <summary>A leader takes no commands any more, so its log ends. A follower's may grow for ever, and counts as far as it went at the stop.</summary>
    private bool IsDraining()
    {
        LogIndex end = Engine.Role == LineRole.Leader ? Engine.Boundaries.Appended : LogIndex.Min(_appended, Engine.Boundaries.Appended);
        if (Engine.Boundaries.Applied >= end || Engine.Halt is not null || Engine.Role is LineRole.Starting or LineRole.Retired)
        {
            return false;
        }

        if (_loop.Now < _patienceEnds)
        {
            _timer.Start(_patienceEnds.Since(_loop.Now));
            return true;
        }

        return Engine.HasToApply || Engine.Boundaries.Durable < end;
    }

    /// <summary>A replica that is made leader while it stops would keep its group from writing. It tries once, because the others may be stopping too.</summary>
    private void PassOnLeadership()
    {
        if (Engine.Role == LineRole.Leader && _epoch is { } epoch && epoch != Engine.Epoch && Engine.Configurations.Newest.Members.Length > 1)
        {
            _epoch = null;
            Engine.Step(new TransferRequested(_loop.Now, EffectInterpreter.Unanswered, default));
            _replica.Wake();
        }
    }
}
