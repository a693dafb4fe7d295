using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Backup.Export;

internal enum CutStage
{
    Capturing,
    Captured,
    Confirming,
    Confirmed,
}

/// <summary>One node's share of a backup: the captures of the groups that it leads. See docs/design/backup.md. On the loop.</summary>
/// <param name="positionsOnly">For a restore point, whose entries are read from the logs.</param>
internal sealed class NodeCut(NodeCore node, SpaceSelection spaces, bool positionsOnly) : ITimerTarget, IDisposable
{
    private const ulong PollTag = 0;
    private const ulong PauseEndTag = 1;
    private const int MaxReadsInFlight = 64;
    private const int MaxChunkBytes = 64 * 1024;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    // Only the read's certificate matters, so its query is empty.
    private static readonly byte[] StrongRead =
        ProtoEncoding.ToArray<ReadOperation.Encoder, ReadOperation>(new ReadOperation { Level = ConsistencyLevel.StrongRead });

    private readonly SortedDictionary<GroupId, ReplicaActor> _paused = [];
    private readonly SortedDictionary<GroupId, Captured> _captured = [];
    private Queue<Captured> _unconfirmed = [];
    private IOrderAsker? _waiting;
    private int _readsInFlight;

    public CutStage Stage { get; private set; }

    public void Capture(IOrderAsker asker, IEnumerable<ReplicaActor> leaders, TimeSpan maxPause)
    {
        _waiting = asker;
        foreach (ReplicaActor replica in leaders)
        {
            replica.PauseCommands();
            _paused.Add(replica.Group, replica);
        }

        node.Loop.SetTimer(node.Loop.Now + maxPause, this, PauseEndTag);
        CaptureDrained();
    }

    public void Confirm(IOrderAsker asker)
    {
        (_waiting, Stage) = (asker, CutStage.Confirming);

        if (positionsOnly)
        {
            // A leader that has appended nothing since its capture was still there at the cut. The read only has to show that it led then.
            foreach (Captured moved in _captured.Values.Where(each => each.Group.Replica.Boundaries.Appended != each.At.Index).ToArray())
            {
                _captured.Remove(moved.Group.Replica.Group);
            }

            ResumeAll();
        }

        // Busy groups go first, so that their pause is short however many idle ones there are.
        _unconfirmed = new Queue<Captured>(_captured.Values.OrderBy(captured => captured.Group.Replica.IsQuiescent));
        ConfirmNext();
    }

    public void Read(IOrderAsker asker, GroupId group, long offsetBytes)
    {
        if (_captured.GetValueOrDefault(group)?.Export is { } export)
        {
            export.Read(asker, offsetBytes);
        }
        else
        {
            asker.Answer(ResponseOutcome.BadRequest, $"this node has no capture of {group}");
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (tag == PauseEndTag)
        {
            ResumeAll();
        }
        else
        {
            CaptureDrained();
        }
    }

    /// <summary>Frees the captures. It touches no replica, so it also works after the loop has ended.</summary>
    public void Dispose()
    {
        foreach (Captured captured in _captured.Values)
        {
            captured.Export?.Dispose();
        }

        _captured.Clear();
        _unconfirmed.Clear();
    }

    private void CaptureDrained()
    {
        bool isDraining = false;
        foreach (ReplicaActor replica in _paused.Values.Where(replica => replica.Role == LineRole.Leader && !_captured.ContainsKey(replica.Group)))
        {
            Coordinate applied = replica.Progress.Applied;
            if (applied.Index == replica.Boundaries.Appended)
            {
                int chunkBytes = Math.Min(MaxChunkBytes, node.Options.Transport.MaxFrameBytes / 2);
                StateExport? export = positionsOnly ? null : new StateExport(replica, node.Ports, node.ClientPressure, chunkBytes);
                _captured.Add(replica.Group, new Captured(new LedGroup(replica), applied, export));
            }
            else
            {
                isDraining = true;
            }
        }

        if (isDraining)
        {
            node.Loop.SetTimer(node.Loop.Now + PollInterval, this, PollTag);
        }
        else
        {
            Reach(CutStage.Captured);
        }
    }

    private void ConfirmNext()
    {
        while (_readsInFlight < MaxReadsInFlight && _unconfirmed.TryDequeue(out Captured? next))
        {
            _readsInFlight++;
            node.Requests.Ask(node.Id, next.Group.Replica.Group, RequestKind.Read, StrongRead, ReadTimeout, answer => OnRead(next, answer));
        }

        if (_readsInFlight == 0)
        {
            ResumeAll();
            Reach(CutStage.Confirmed);
        }
    }

    private void OnRead(Captured captured, PeerAnswer answer)
    {
        // A read has a proof exactly when it was served, whatever the machine made of the query.
        ReplicaActor replica = captured.Group.Replica;
        bool isUnchanged = positionsOnly ? answer.Frontier.LeaderEpoch == captured.At.LeaderEpoch : answer.Frontier.Index == captured.At.Index;
        if (answer.Proof.IsEmpty || !isUnchanged)
        {
            _captured.Remove(replica.Group);
            captured.Export?.Dispose();
        }

        Resume(replica.Group);
        _readsInFlight--;
        ConfirmNext();
    }

    private void Reach(CutStage stage)
    {
        Stage = stage;
        _waiting!.Answer(LedGroup.ManifestOf(node, [.. _captured.Values.Select(captured => captured.Group)], spaces).Encode());
    }

    public void Resume(GroupId group)
    {
        if (_paused.Remove(group, out ReplicaActor? replica))
        {
            replica.ResumeCommands();
        }
    }

    public void ResumeAll()
    {
        foreach (ReplicaActor replica in _paused.Values)
        {
            replica.ResumeCommands();
        }

        _paused.Clear();
    }

    private sealed record Captured(LedGroup Group, Coordinate At, StateExport? Export);
}
