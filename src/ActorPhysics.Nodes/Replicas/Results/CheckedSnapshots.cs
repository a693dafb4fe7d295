using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Nodes.Replicas.Results;

/// <summary>
/// Holds a capture back until the log has confirmed its entries. So a build that differs replaces no good snapshot and trims no log, and can be rolled back.
/// </summary>
internal sealed class CheckedSnapshots(ReplicaActor replica, IReplicaSnapshots snapshots, WakeTimer timer) : IReplicaSnapshots
{
    // The digests may never come: the leader may have begun at a later snapshot, be of an earlier release, or have a full disk.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private (ReplicatedStateCapture Capture, CaptureSnapshot Order, MonotonicTime Until)? _held;
    private bool _isHastened;

    private ReplicaEngine Engine => replica.Engine;

    private MonotonicTime NewDeadline => Engine.Ports.Clock.Now + Engine.Results!.Check.Settings.Delay + Patience;

    /// <summary>A pre-candidate still names the leader that it has lost.</summary>
    private bool HasLeader => !Engine.Leader.IsNone && Engine.Role != LineRole.PreCandidate;

    /// <summary>Without a leader no digest can arrive, and the log does not grow. Only a stop or a full disk needs the snapshot then.</summary>
    private bool CanWaitForLeader => !HasLeader && !Engine.IsStopping && Engine.Ports.Log.AcceptsCommands;

    public void Save(ReplicatedStateCapture capture, CaptureSnapshot order)
    {
        if (IsConfirmed(order))
        {
            snapshots.Save(capture, order);
        }
        else
        {
            (_held, _isHastened) = ((capture, order, NewDeadline), false);
        }
    }

    public void Hasten()
    {
        _isHastened = true;
        snapshots.Hasten();
    }

    public void Read(ReadSnapshotChunk order) => snapshots.Read(order);

    public void Store(StoreSnapshotChunk order) => snapshots.Store(order);

    public void Discard(DiscardSnapshots order) => snapshots.Discard(order);

    /// <summary>Call at the end of each batch.</summary>
    public void Review()
    {
        if (_held is not var (capture, order, until))
        {
            return;
        }

        if (CanWaitForLeader)
        {
            until = NewDeadline;
            _held = (capture, order, until);
        }

        MonotonicTime now = Engine.Ports.Clock.Now;
        bool isOverdue = !IsConfirmed(order) && now >= until && Engine.Boundaries.Applied == Engine.Boundaries.Committed;
        bool isInDoubt = isOverdue && Engine.Results!.Check.MayDifferFromTail(Engine.Log, Engine.Boundaries.Applied);
        if (Engine.Halt is not null || Engine.Boundaries.SnapshotThrough > order.Position.Index || (isInDoubt && Engine.IsStopping))
        {
            Drop();
            Engine.Step(new SnapshotCaptureFailed(now));
        }
        else if (IsConfirmed(order) || (isOverdue && !isInDoubt))
        {
            _held = null;
            snapshots.Save(capture, order);
            if (_isHastened)
            {
                snapshots.Hasten();
            }
        }
        else
        {
            timer.Start(Patience / 4);
        }
    }

    public void Drop()
    {
        ReplicatedStateCapture? capture = _held?.Capture;
        _held = null;
        try
        {
            capture?.Dispose();
        }
        catch (Exception fault) when (fault is not Core.InvariantViolationException)
        {
            Engine.Ports.Observer.SnapshotFailed(fault);
        }
    }

    private bool IsConfirmed(CaptureSnapshot order) => Engine.Results!.IsReference || !(Engine.Results.Check.OldestUnchecked <= order.Position.Index);
}
