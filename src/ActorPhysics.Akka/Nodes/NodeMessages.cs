using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Has the own node's actor ask another one, which answers the asker.</summary>
internal sealed record AskNode(NodeId Node, IPhysicsMessage Question) : INoSerializationVerificationNeeded;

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

internal sealed record AskCore(Action<NodeCore> Run) : INoSerializationVerificationNeeded;
