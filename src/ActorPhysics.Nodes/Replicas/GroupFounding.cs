using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>What a group begins from that settings name. Every node derives the same from the same settings, whatever hosts it.</summary>
internal static class GroupFounding
{
    /// <summary>The replica of the founding that lives on a node. Replicas that come later have higher ids than all of these.</summary>
    public static ReplicaId ReplicaOn(NodeId node) => new(node.Value);

    /// <summary>The number that stands for a name; never 0.</summary>
    public static ulong NumberOf(string name) => NameHash.Of(name);

    /// <param name="cluster">Its name: groups of other clusters are other groups.</param>
    /// <param name="nodes">Each holds the replica of its own number.</param>
    /// <param name="quorums">Of those replicas.</param>
    /// <param name="complaint">Why it cannot be.</param>
    public static GroupConfiguration? TryFound(
        string cluster, GroupId group, string name, IEnumerable<NodeId> nodes, QuorumSystem quorums, FailureModel model, out string? complaint)
    {
        ImmutableArray<Member> members = [.. nodes.Order().Select(node => new Member(ReplicaOn(node), node, MemberRole.Voter))];
        var incarnation = new GroupIncarnation(NumberOf($"group:{cluster}/{group.Value}/{name}"));
        return GroupConfiguration.TryCreate(group, incarnation, ConfigEpoch.Founding, members, quorums, model, out complaint);
    }
}
