using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Processes;

/// <summary>A replica in a simulated process. It shows the monitors whatever crosses the replica's ports.</summary>
internal sealed class WatchedGroup(NodeProcess process, GroupOrigin origin, ReplicaSettings settings)
    : HostedGroup(process.Core, origin, settings), ITransport<LineMessage>, IRequestReplies
{
    private (RecoveredState State, ReplicaStorage Storage)? _loaded;

    private SimulatedReplica Watched => field ??= process.Node.ReplicaOf(Origin, Replica);
    private Subject Subject => Watched.Subject;
    private Observatory Observatory => Watched.Group.Observatory;
    private SimulatedCluster Cluster => process.Node.Cluster;

    public override void Load()
    {
        if (Watched.Disk.HasTornTail)
        {
            Observatory.Marks.Mark(CoverageMark.TornTail);
        }

        Node.Importer.ImportIfNew(this);
        ReplicaStorage storage = process.Open(Stream);
        if (Origin.IsCrashStop)
        {
            // Its memory dies with the process, so the mark must precede its first message.
            process.Node.Disk.WriteAnyway(Node.Registry, new BirthItem(Stream));
        }

        _loaded = (Recover(storage, process.Node.Edits.TakeFounding(Origin.Founding, new Member(Replica, Node.Id, MemberRole.Voter))), storage);
    }

    public override void Open()
    {
        (RecoveredState state, ReplicaStorage storage) = _loaded!.Value;
        _loaded = null;
        process.Node.Enter(Watched);
        ReplicaActor actor = Attach(state, process.Loop, storage.Journal, storage.Snapshots, this, this);
        actor.Engine.WatchOutcomes = NoteExecuted;
        Subject.Started(actor, state.Replica);
    }

    public override void Stop()
    {
        Actor?.Stop();
        process.Close(Stream);
        process.Node.Leave(Watched);
    }

    public override void ActorFailed(ActorFailure failure)
    {
        if (failure.Fault is JournalFaultException)
        {
            process.Node.JournalFailed();
            return;
        }

        Observatory.ProductFault(Subject, failure.Fault);
        StoppedBecause = failure.Fault.Message;
    }

    public override void OnStopped(string reason)
    {
        if (Actor?.Engine.Halt is { Difference: null, Fault: { } fault })
        {
            Observatory.ProductFault(Subject, fault);
        }

        base.OnStopped(reason);
    }

    public override void OnRoleChanged(GroupConfiguration configuration, RoleChanged change)
    {
        process.Births.Record(Node, Stream);
        Subject.RoleChanged(change);
        if (change.Role == LineRole.Retired && Subject.IsRolledBack && Actor!.IsLost)
        {
            Observatory.Marks.Mark(CoverageMark.RollbackDetected);
        }
    }

    public override void OnConfigurationChanged(GroupConfiguration configuration) => Subject.GoesBy(configuration);

    public override void OnApplied(int entries)
    {
        Subject.AppliedEntries(entries);
        Cluster.Outside.Note(Watched);
        Cluster.Run.Applied(Watched);
    }

    public override string QuarantineCommand(LogIndex entry) => $"quarantine {Id.Value} {entry.Value}";

    public override string AcceptCommand(LogIndex entry) => $"accept {Id.Value} {entry.Value}";

    bool ITransport<LineMessage>.IsConnected(NodeId node) => process.Network.IsConnected(node);

    /// <summary>A link that was reported down may still carry messages, as one way of a half-dead link does.</summary>
    bool ITransport<LineMessage>.TrySend(NodeId node, LineMessage message)
    {
        Subject.Sends(message);
        if (!process.Network.Knows(node))
        {
            return false;
        }

        Cluster.Send(process.Node, node, message);
        return true;
    }

    void IRequestReplies.Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        Observatory.Told(Subject, frontier, readLevel: null);
        if (outcome.Repeated)
        {
            Observatory.Marks.Mark(CoverageMark.Repeated);
        }

        if (outcome.Status == CommandStatus.Applied)
        {
            Cluster.Results[(outcome.Place.Coordinate.Group, outcome.Place.Coordinate.Index, outcome.Place.Ordinal)] = outcome.Result.ToArray();
        }

        Local.Applied(request, outcome, frontier, proof);
    }

    void IRequestReplies.Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
    {
        Observatory.Told(Subject, frontier, level);
        Local.Served(request, outcome, answer, level, frontier, knownLagEntries, proof);
    }

    void IRequestReplies.Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail)
    {
        Observatory.Marks.Refused(refusal);
        Local.Refused(request, refusal, leader, detail);
    }

    void IRequestReplies.MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration) =>
        Local.MembershipChanged(request, coordinate, configuration);

    void IRequestReplies.TransferCompleted(RequestToken request, LeaderHint leader) => Local.TransferCompleted(request, leader);

    private void NoteExecuted(AppliedBatch outcomes)
    {
        for (var ordinal = EntryOrdinal.First; ordinal.Value < outcomes.Count; ordinal = ordinal.Next)
        {
            if (outcomes[ordinal] is { Status: CommandStatus.Applied, Repeated: false, Place: var place })
            {
                Observatory.Executed.Add((place.Coordinate.Index, place.Ordinal));
            }
        }
    }

    /// <summary>An operator whose edit is refused undoes it.</summary>
    private RecoveredState Recover(ReplicaStorage storage, GroupConfiguration? edited)
    {
        try
        {
            return ReplicaRecovery.Recover(Settings, edited ?? Origin.Founding, storage.Journal, storage.Snapshots, storage.HasRun);
        }
        catch (UnrecoverableReplicaException refusal) when (refusal.IsCausedBySettings && edited is not null)
        {
            Observatory.Marks.Mark(CoverageMark.SettingsRefused);
            Observatory.Trace?.Happened(Subject, $"refuses to start: {refusal.Message}");
            return Recover(storage, edited: null);
        }
    }
}
