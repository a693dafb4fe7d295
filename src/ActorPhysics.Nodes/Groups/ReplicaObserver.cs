using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Groups;

/// <summary>Passes what a replica does on to the log, the metrics, the config group and the outbox.</summary>
internal sealed class ReplicaObserver(NodeCore node, HostedGroup group) : IReplicaObserver, IHaltObserver, IAssignmentObserver
{
    // With more groups than this, role changes are logged at debug level.
    private const int MaxGroupsLogged = 100;

    private static readonly TimeSpan RejoinPatience = TimeSpan.FromMinutes(1);

    private ReplicaActor Actor => group.Actor!;

    public void RoleChanged(GroupConfiguration configuration, RoleChanged change)
    {
        group.OnRoleChanged(configuration, change);
        node.Metrics.RoleEntered(group.Name, change.Role);
        node.Control?.RoleChanged(Actor);
        UpdateLeaderTasks();
        if (node.Replicas.All.Count <= MaxGroupsLogged)
        {
            NodeLog.Role(node.Logger, group.Name, change.Role.ToString(), change.Epoch.Value, change.Leader.ToString(), change.Reason);
        }
        else if (node.Logger.IsEnabled(LogLevel.Debug))
        {
            NodeLog.RoleOfMany(node.Logger, group.Name, change.Role.ToString(), change.Epoch.Value, change.Leader.ToString(), change.Reason);
        }

        if (change.Role == LineRole.Retired)
        {
            OnRetired(change.Reason);
        }
    }

    public void ConfigurationChanged(GroupConfiguration configuration)
    {
        group.OnConfigurationChanged(configuration);
        NodeLog.Configuration(node.Logger, group.Name, configuration.ToString());
        node.Control?.ConfigurationChanged(Actor);
    }

    public void Applied(int entries, int commands)
    {
        group.OnApplied(entries);
        group.Commands += commands;
        node.Metrics.Applied(group.Name, entries, commands);
        node.Control?.Applied(Actor);

        // A transfer or an election can still reach a stopping node. By its first commit the new leader knows who could succeed it.
        node.Handover?.PassOn(Actor);
        if (commands > 0)
        {
            node.Levels.OnCommandsApplied(Actor);
            group.Warnings.LogNew(Actor);
        }

        UpdateLeaderTasks();
    }

    void IReplicaObserver.PeerRejected(NodeId peer, string reason)
    {
        NodeLog.PeerRejected(node.Logger, group.Name, peer.ToString(), reason);
        if (reason == LineageRules.FoundedSeparately)
        {
            node.FoundingWatch.OnRejected(group.Id, peer);
        }
    }

    void IReplicaObserver.HandoffRefused(string reason) => NodeLog.HandoffRefused(node.Logger, group.Name, reason);

    public void Ask(AskConfigGroup request) => node.Assignments.Ask(Actor, request);

    public string QuarantineCommand(LogIndex entry) => group.QuarantineCommand(entry);

    public string AcceptCommand(LogIndex entry) => group.AcceptCommand(entry);

    public void KeptDifference(string description) => NodeLog.KeptDifference(node.Logger, group.Name, description);

    public void Halted(string reason) => group.OnStopped(reason);

    public void Resumed()
    {
        group.StoppedBecause = null;
        NodeLog.GroupResumed(node.Logger, group.Name);
    }

    public void SnapshotFailed(Exception fault)
    {
        // A stopping node reports the snapshots that it gives up. A state that was closed meanwhile needs none.
        if (fault is not (OperationCanceledException { CancellationToken.IsCancellationRequested: true } or ObjectDisposedException))
        {
            NodeLog.SnapshotFailed(node.Logger, fault, group.Name);
            group.Warnings.OnSnapshotFailed(fault);
        }
    }

    private void UpdateLeaderTasks()
    {
        if (Actor.Engine.State.Queues.BelongToMachine)
        {
            node.Entities?.OnReplicaMoved(Actor);
        }
        else
        {
            group.Outbox = node.Outboxes.Moved(Actor, group.Outbox);
        }

        if (Actor.Transactions is not null)
        {
            node.Replicas.WithTransactions.Add(group.Id);
        }
    }

    private void OnRetired(string reason)
    {
        group.RetiredBecause = reason;

        // An empty disk starts the founder that the settings name, even if a successor ran here since.
        bool isFromEmptyDisk = group.IsResident && group.Origin.FounderOn(node.Id) == group.Replica && Actor.Boundaries.Appended == LogIndex.Zero;
        group.RejoinsUntil = Actor.IsLost || isFromEmptyDisk ? node.Loop.Now + RejoinPatience : null;
        if (Actor.IsLost)
        {
            NodeLog.ReplicaLost(node.Logger, group.Name, group.Replica.ToString(), reason);
        }

        // A replica that lost its storage stays in the registry: the right disk may come back before it is replaced.
        if (Actor.Configurations.Newest.HasRemoved(group.Replica) || (Actor.Status.Damage is null && !group.Origin.IsCrashStop))
        {
            node.Replicas.RecordRetirement(group.Stream, reason);
        }
    }
}
