using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Backup;

/// <summary>Answers a node's backup requests, and drops the captures of clients that went silent. On the loop.</summary>
internal sealed class BackupHandler(NodeCore node) : ITimerTarget, IDisposable
{
    private const int MaxCuts = 8;
    private const int MemberChunkBytes = 256 * 1024;

    private readonly Dictionary<ulong, (NodeCut Cut, TimerHandle Expiry)> _cuts = [];
    private readonly Dictionary<ulong, (MemberCapture Capture, TimerHandle Expiry)> _members = [];

    /// <summary>Null if no backup has been completed since the node started.</summary>
    public Core.Time.LogTime? LastCompleted { get; private set; }

    public void Accept(IOrderAsker asker, in ClientRequest request)
    {
        switch (BackupRequest.Decode(request.Operation))
        {
            case null:
                asker.Answer(ResponseOutcome.BadRequest, "the backup request is malformed, or of a later version");
                break;
            case { Step: BackupStep.Describe or BackupStep.Capture } when Sources<BackupSource.Refused>().FirstOrDefault() is { } refused:
                asker.Answer(ResponseOutcome.Refused, refused.Reason);
                break;
            case { Step: BackupStep.Describe }:
                asker.Answer(LedGroup.ManifestOf(node, [.. Leaders().Select(replica => new LedGroup(replica))]).Encode());
                break;
            case var known when _cuts.ContainsKey(known.Cut):
                Continue(asker, request.Group, known);
                break;
            case { Step: BackupStep.Capture } when _cuts.Count >= MaxCuts:
                asker.Answer(ResponseOutcome.Unavailable, $"{MaxCuts} backups are running already");
                break;
            case { Step: BackupStep.Capture } capture:
                var cut = new NodeCut(node);
                Keep(capture.Cut, cut);
                cut.Capture(asker, Leaders(), TimeSpan.FromMilliseconds(capture.PauseMs));
                break;
            default:
                asker.Answer(ResponseOutcome.Unavailable, "the node has dropped this backup: it restarted, or the client was silent for too long");
                break;
        }
    }

    /// <summary>Answers with a chunk of a <see cref="BackupSource.Member"/>. The first read captures the state, and the empty last one frees it.</summary>
    public void ReadMember(IOrderAsker asker, Nodes.HostedReplica replica, ulong id, int offsetBytes)
    {
        MemberCapture? capture = TakeMember(id) ?? (offsetBytes == 0 ? (replica.Backup as BackupSource.Member)?.Capture() : null);
        if (capture is null || (uint)offsetBytes > capture.State.Length)
        {
            asker.Answer(ResponseOutcome.Unavailable, "the export is gone");
            return;
        }

        int length = Math.Min(capture.State.Length - offsetBytes, Math.Min(MemberChunkBytes, node.Options.Limits.MaxCommandBytes));
        if (length > 0)
        {
            _members[id] = (capture, ExpireLater(id));
        }

        if (capture.IsDurable())
        {
            asker.Answer(capture.State.AsSpan(offsetBytes, length));
        }
        else
        {
            asker.Answer(ResponseOutcome.Overloaded, "the state is not durable yet");
        }
    }

    /// <summary>A primary-backup group cannot finish its writes, and so cannot be captured, while the config group holds its request up.</summary>
    public void MakeWayFor(ConfigCommand command)
    {
        if (command is ClaimPrimary or ChangeInSync)
        {
            foreach ((NodeCut cut, _) in _cuts.Values)
            {
                cut.Resume(node.Options.Config.Group);
            }
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (_members.GetValueOrDefault(tag).Expiry == timer)
        {
            _members.Remove(tag);
        }
        else
        {
            Drop(tag);
        }
    }

    /// <summary>Call when the loop has ended.</summary>
    public void Dispose()
    {
        foreach ((NodeCut cut, _) in _cuts.Values)
        {
            cut.Dispose();
        }
    }

    private void Continue(IOrderAsker asker, GroupId group, BackupRequest request)
    {
        (NodeCut cut, TimerHandle expiry) = _cuts[request.Cut];
        node.Loop.CancelTimer(expiry);
        Keep(request.Cut, cut);
        switch (request.Step)
        {
            case BackupStep.Confirm when cut.Stage == CutStage.Captured:
                cut.Confirm(asker);
                break;
            case BackupStep.Read when cut.Stage == CutStage.Confirmed:
                cut.Read(asker, group, request.OffsetBytes);
                break;
            case BackupStep.KeepAlive:
                asker.Answer([]);
                break;
            case BackupStep.Completed:
                LastCompleted = node.Clock.WallTime;
                asker.Answer([]);
                break;
            case BackupStep.Release:
                Drop(request.Cut);
                asker.Answer([]);
                break;
            default:
                asker.Answer(ResponseOutcome.BadRequest, $"{request.Step} does not follow {cut.Stage}");
                break;
        }
    }

    private void Keep(ulong id, NodeCut cut) => _cuts[id] = (cut, ExpireLater(id));

    private TimerHandle ExpireLater(ulong id) => node.Loop.SetTimer(node.Loop.Now + BackupRequest.IdleTimeout, this, id);

    private MemberCapture? TakeMember(ulong id)
    {
        _members.Remove(id, out (MemberCapture Capture, TimerHandle Expiry) kept);
        node.Loop.CancelTimer(kept.Expiry);
        return kept.Capture;
    }

    private void Drop(ulong id)
    {
        _cuts.Remove(id, out (NodeCut Cut, TimerHandle Expiry) dropped);
        node.Loop.CancelTimer(dropped.Expiry);
        dropped.Cut.ResumeAll();
        dropped.Cut.Dispose();
    }

    private IEnumerable<ReplicaActor> Leaders() => Sources<BackupSource.Cut>().Select(source => source.Leader);

    private IEnumerable<TSource> Sources<TSource>() => node.AllReplicas().Select(replica => replica.Backup).OfType<TSource>();
}
