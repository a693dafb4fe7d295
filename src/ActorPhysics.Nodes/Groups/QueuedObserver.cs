using ActorPhysics.Actors.Runtime;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Nodes.Groups;

/// <summary>Carries a replica's events from its group loop to the node, which handles them during a pause.</summary>
internal sealed class QueuedObserver(ReplicaObserver observer, HostedGroup group, GroupLoop loop) : IReplicaObserver, IHaltObserver, IAssignmentObserver, ISupervisionListener, ILoopWork
{
    // What was applied since the node last heard of it.
    private (int Entries, int Commands)? _applied;
    private OutboxState _outbox = OutboxState.Empty;
    private long _owedRevision;

    public void Applied(int entries, int commands)
    {
        ReplicaActor replica = group.Actor!;
        long owedRevision = replica.Engine.State.Queues.StoredRevision;
        if (replica.Role == LineRole.Leader && (!ReferenceEquals(replica.Outbox, _outbox) || owedRevision != _owedRevision))
        {
            // Only effects are worth a pause of their own.
            _outbox = replica.Outbox;
            _owedRevision = owedRevision;
            loop.RunOnNode(RunOnLoop);
        }
        else if (_applied is null)
        {
            loop.Output.Add(_ => group.Node.Loops!.Defer(this));
        }

        _applied = (entries + (_applied?.Entries ?? 0), commands + (_applied?.Commands ?? 0));
    }

    public void RunOnLoop()
    {
        if (_applied is { } applied)
        {
            _applied = null;
            observer.Applied(applied.Entries, applied.Commands);
        }
    }

    public void RoleChanged(GroupConfiguration configuration, RoleChanged change) => loop.RunOnNode(() => observer.RoleChanged(configuration, change));

    public void ConfigurationChanged(GroupConfiguration configuration) => loop.RunOnNode(() => observer.ConfigurationChanged(configuration));

    public void SnapshotFailed(Exception fault) => loop.RunOnNode(() => observer.SnapshotFailed(fault));

    public void PeerRejected(NodeId node, string reason) => loop.RunOnNode(() => ((IReplicaObserver)observer).PeerRejected(node, reason));

    void IReplicaObserver.HandoffRefused(string reason) => loop.RunOnNode(() => ((IReplicaObserver)observer).HandoffRefused(reason));

    public string QuarantineCommand(LogIndex entry) => observer.QuarantineCommand(entry);

    public string AcceptCommand(LogIndex entry) => observer.AcceptCommand(entry);

    public void KeptDifference(string description) => loop.RunOnNode(() => observer.KeptDifference(description));

    public void Ask(AskConfigGroup request) => loop.RunOnNode(() => observer.Ask(request));

    public void Halted(string reason) => loop.RunOnNode(() => observer.Halted(reason));

    public void Resumed() => loop.RunOnNode(observer.Resumed);

    public void ActorFailed(ActorFailure failure) => loop.RunOnNode(() => group.ActorFailed(failure));
}
