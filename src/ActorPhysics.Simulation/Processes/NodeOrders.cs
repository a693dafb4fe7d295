using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Processes;

/// <summary>An operator's requests to one node. There is no answer if its process is down, or dies first.</summary>
internal static class NodeOrders
{
    /// <summary>Nodes name the successors of lost replicas just above a group's highest id. An operator stays this far above it.</summary>
    public const ulong IdStride = 10_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Hands the process a request with a node's rights.</summary>
    public static void Order(this SimulatedNode node, GroupId group, RequestKind kind, byte[] operation, Action<PeerAnswer>? answered = null) =>
        node.Act(() => node.Process!.Core.Requests.Ask(node.Node, group, kind, operation, Timeout, answered ?? (answer => Note(node, kind, answer))));

    public static void ChangeMembers(this SimulatedNode node, GroupId group, ConfigEpoch expected, MembershipTarget target) =>
        node.Order(group, RequestKind.ChangeMembership, ProtoEncoding.ToArray<ChangeMembershipOperation.Encoder, ChangeMembershipOperation>(new(expected, target)));

    public static void TransferLeadership(this SimulatedNode node, GroupId group, NodeId to) =>
        node.Order(group, RequestKind.TransferLeadership, ProtoEncoding.ToArray<TransferOperation.Encoder, TransferOperation>(new(to)));

    public static void Host(this SimulatedNode node, GroupId group, HostReplicaOperation order) =>
        node.Order(group, RequestKind.HostReplica, ProtoEncoding.ToArray<HostReplicaOperation.Encoder, HostReplicaOperation>(order));

    private static void Note(SimulatedNode node, RequestKind kind, PeerAnswer answer) => node.Cluster.Trace?.Note($"{node.Node} answers the operator's {kind}: {answer.Outcome} {answer.Detail}");
}
