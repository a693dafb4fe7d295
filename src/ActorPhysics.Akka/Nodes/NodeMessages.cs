using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Replicas;
using ActorPhysics.Akka.Spaces;
using ActorPhysics.Core.Coordinates;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Asks the node's actor for a group's, which takes <see cref="GroupOperation"/>s; answered with an <see cref="IActorRef"/>.</summary>
internal sealed record FindGroup(GroupId Group) : INoSerializationVerificationNeeded;

/// <summary>Asks the node's actor for a space's, which takes <see cref="SpaceOperation"/>s; answered with an <see cref="IActorRef"/>.</summary>
internal sealed record FindSpace(ShardMapView View) : INoSerializationVerificationNeeded;

/// <summary>Has the own node's actor ask another one, which answers the asker.</summary>
internal sealed record AskNode(NodeId Node, IPhysicsMessage Question) : INoSerializationVerificationNeeded;

/// <summary>Asks for the nodes that this one knows; answered with the <see cref="NodeRoster"/>, which is for actors on the system's physics thread.</summary>
internal sealed class AskRoster : INoSerializationVerificationNeeded
{
    public static AskRoster Instance { get; } = new();
}

/// <summary>A node has answered that was believed to be out of reach.</summary>
internal sealed record SignOfLife(NodeId Node) : INoSerializationVerificationNeeded;

/// <summary>The sender wants to be told of connections, as <see cref="LinkNews"/>.</summary>
internal sealed class HearOfLinks : INoSerializationVerificationNeeded
{
    public static HearOfLinks Instance { get; } = new();
}

/// <summary>Hands leadership over; answered with <see cref="global::Akka.Done"/> when all groups have answered.</summary>
internal sealed class LeaveOffice : INoSerializationVerificationNeeded
{
    public static LeaveOffice Instance { get; } = new();
}
