using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Nodes.Replicas.ControlPlane;

/// <summary>What the config actor's mailbox holds.</summary>
internal abstract class ConfigMail;

/// <summary>A node reported.</summary>
internal sealed class ReportMail(HostingReport report) : ConfigMail
{
    public HostingReport Report { get; } = report;
}

/// <summary>The host takes a node for gone.</summary>
internal sealed class DoubtMail(NodeId node) : ConfigMail
{
    public NodeId Node { get; } = node;
}

/// <summary>The replica beside the actor applied something, or its role changed.</summary>
internal sealed class ReplicaMovedMail : ConfigMail
{
    public static ReplicaMovedMail Instance { get; } = new();
}

/// <summary>An order was answered.</summary>
internal sealed class OrderAnsweredMail(OrderNumber number, NodeOrder order, PeerAnswer answer) : ConfigMail
{
    public OrderNumber Number { get; } = number;
    public NodeOrder Order { get; } = order;
    public PeerAnswer Answer { get; } = answer;
}

/// <summary>The time that the controller asked for has come.</summary>
internal sealed class TimeMail : ConfigMail
{
    public static TimeMail Instance { get; } = new();
}
