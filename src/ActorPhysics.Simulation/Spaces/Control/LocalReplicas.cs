using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>A node's replicas for the shipped <see cref="ReplicaReplacer"/>. Only those of primary-backup groups are ever lost.</summary>
internal sealed class LocalReplicas(ControlledNode node) : ILocalReplicas
{
    public IEnumerable<ReplicaActor> Actors =>
        node.Replicas.Where(replica => replica.Group.Founding.Quorums.IsAssigned).Select(replica => replica.Actor).OfType<ReplicaActor>();

    public ReplicaActor? ActorOf(GroupId group) => node.Find(group)?.Actor;

    public GroupCharter? CharterOf(GroupId group) => node.PageOf(group).Charter;

    public ReplicaId HighestOf(GroupId group) => node.PageOf(group).Highest;
}
