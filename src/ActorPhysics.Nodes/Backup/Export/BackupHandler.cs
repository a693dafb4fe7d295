using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Backup.Export;

/// <summary>Answers a node's backup requests, and drops the captures of clients that went silent. On the loop.</summary>
internal sealed class BackupHandler(NodeCore node) : ITimerTarget, IDisposable
{
    public const int MaxCuts = 8;
    private const int MemberChunkBytes = 256 * 1024;

    private readonly Dictionary<ulong, (NodeCut Cut, TimerHandle Expiry)> _cuts = [];
    private readonly Dictionary<ulong, (MemberCapture Capture, TimerHandle Expiry)> _members = [];

    /// <summary>Null if no backup has been completed since the node started.</summary>
    public Core.Time.LogTime? LastCompleted { get; private set; }

    /// <summary>As much of a member's state as one answer holds.</summary>
    public static ReadOnlySpan<byte> ChunkOf(NodeCore node, ReadOnlySpan<byte> rest) => rest[..Math.Min(rest.Length, Math.Min(MemberChunkBytes, node.Options.Limits.MaxCommandBytes))];

    public void Accept(IOrderAsker asker, in ClientRequest request)
    {
        switch (BackupRequest.Decode(request.Operation))
        {
            case null:
                asker.Answer(ResponseOutcome.BadRequest, "the backup request is malformed, or of a later version");
                break;
            case { ByzantineGroup.Value: not 0 } step when node.AllReplicas(step.ByzantineGroup).FirstOrDefault()?.Backup is BackupSource.Attested member:
                member.Captures.Accept(asker, step);
                break;
            case { ByzantineGroup.Value: not 0 }:
                asker.Answer(ResponseOutcome.Unavailable, $"no member runs on {node.Id}");
                break;
            case { Step: BackupStep.Describe } describe:
                Describe(asker, describe.Spaces);
                break;
            case { Step: BackupStep.ReadLog } read:
                new LogExport(node, asker, read.After, read.Through).Answer();
                break;
            case { Step: BackupStep.Archived } notice:
                node.Archive?.Hear(notice);
                asker.Answer([]);
                break;
            case var known when _cuts.ContainsKey(known.Cut):
                Continue(asker, request.Group, known);
                break;
            case { Step: BackupStep.Capture } when _cuts.Count >= MaxCuts:
                asker.Answer(ResponseOutcome.Unavailable, $"{MaxCuts} backups are running already");
                break;
            case { Step: BackupStep.Capture } capture:
                var cut = new NodeCut(node, capture.Spaces, capture.PositionsOnly);
                Keep(capture.Cut, cut);
                cut.Capture(asker, Leaders(capture.Spaces), TimeSpan.FromMilliseconds(capture.PauseMs));
                break;
            default:
                asker.Answer(ResponseOutcome.Unavailable, "the node has dropped this backup: it restarted, or the client was silent for too long");
                break;
        }
    }

    /// <summary>Answers with a chunk of a <see cref="BackupSource.Member"/>. The first read captures the state, and the empty last one frees it.</summary>
    public void ReadMember(IOrderAsker asker, Nodes.Groups.HostedReplica replica, ulong id, int offsetBytes)
    {
        MemberCapture? capture = TakeMember(id) ?? (offsetBytes == 0 ? (replica.Backup as BackupSource.Member)?.Capture() : null);
        if (capture is null || (uint)offsetBytes > capture.State.Length)
        {
            asker.Answer(ResponseOutcome.Unavailable, "the export is gone");
            return;
        }

        int length = ChunkOf(node, capture.State.AsSpan(offsetBytes)).Length;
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

    private void Describe(IOrderAsker asker, SpaceSelection spaces) =>
        asker.Answer(LedGroup.ManifestOf(node, [.. Leaders(spaces).Select(replica => new LedGroup(replica))], spaces).Encode());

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

    // A shard is named SPACE/SHARD.
    private IEnumerable<ReplicaActor> Leaders(SpaceSelection spaces) => node.AllReplicas()
        .Where(replica => replica is not HostedGroup { Origin.Charter: { } shard } || spaces.Takes(shard.Name.Split('/')[0]))
        .Select(replica => replica.Backup).OfType<BackupSource.Cut>().Select(source => source.Leader);
}
