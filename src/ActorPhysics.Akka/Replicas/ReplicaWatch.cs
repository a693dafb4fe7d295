using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Replicas.Halting;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using Akka.Event;

namespace ActorPhysics.Akka.Replicas;

/// <summary>Follows one replica for its node, and tells the system's event stream of its roles.</summary>
internal sealed class ReplicaWatch(HostedReplica hosted, NodeServices node, EventStream events, ILoggingAdapter log) : IReplicaObserver, IHaltObserver
{
    public void RoleChanged(GroupConfiguration configuration, RoleChanged change)
    {
        NodeId leader = configuration.Find(change.Leader)?.Node ?? default;
        events.Publish(new ReplicaRoleChanged(node.Settings.Node, hosted.Group, change.Role, change.Epoch, leader, change.Reason));
        node.Follower.RoleChanged(hosted);
        if (change.Role == LineRole.Retired)
        {
            hosted.RetiredBecause = change.Reason;
            node.Follower.Retired(hosted, change.Reason);
        }
    }

    public void ConfigurationChanged(GroupConfiguration configuration) => node.Follower.ConfigurationChanged(hosted);

    public void Applied(int entries, int commands)
    {
        hosted.Commands += commands;
        node.Follower.Applied(hosted);
    }

    public void PeerRejected(NodeId peer, string reason) => log.Error("Group '{0}' ignores the replica on {1}: {2}", hosted.Plan.Name, peer, reason);

    public string QuarantineCommand(LogIndex entry) => $"ActorPhysics.Get(system).QuarantineAsync(new GroupId({hosted.Group.Value}), new LogIndex({entry.Value}))";

    public void Halted(string reason)
    {
        log.Error("{0}: the replica of {1} {2}", node.Settings.Node, hosted.Plan.Name, reason);
        events.Publish(new ReplicaEnded(node.Settings.Node, hosted.Group, reason, MayReturn: false));
    }

    public void Resumed() => log.Info("{0}: the halted replica of {1} applies its log again", node.Settings.Node, hosted.Plan.Name);

    public void SnapshotFailed(Exception fault) =>
        log.Warning(fault, "{0} of {1}: a snapshot could not be written, read or deleted; it is tried again when one is due", hosted.Plan.Replica, hosted.Plan.Name);
}
