using ActorPhysics.Core.Coordinates;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>A replica found that another system is this node now. The others are told, and look whether they are fenced too: peers may not talk to them any more.</summary>
internal sealed class NodeTaken : INoSerializationVerificationNeeded
{
    public static NodeTaken Instance { get; } = new();
}

/// <summary>Published on the system's event stream whenever a replica of this node changes its role.</summary>
/// <param name="Leader">The node of the epoch's leader, as far as the replica knows; <c>default</c> when it does not.</param>
internal sealed record ReplicaRoleChanged(NodeId Node, GroupId Group, Protocol.Line.LineRole Role, LeaderEpoch Epoch, NodeId Leader, string Reason);

/// <summary>Published on the system's event stream when a replica of this node ends.</summary>
/// <param name="MayReturn">Whether the node recovers it again by itself.</param>
public sealed record ReplicaEnded(NodeId Node, GroupId Group, string Reason, bool MayReturn);
