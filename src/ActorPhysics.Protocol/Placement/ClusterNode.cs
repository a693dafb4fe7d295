using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Placement;

/// <summary>What is known of a node. Closed: <see cref="NodeAlive"/>, <see cref="NodeAbsent"/>, <see cref="NodeDraining"/>.</summary>
internal abstract record NodeCondition
{
    private protected NodeCondition()
    {
    }
}

/// <summary>It serves, and may be given replicas.</summary>
internal sealed record NodeAlive : NodeCondition
{
    public static NodeAlive Instance { get; } = new();
}

/// <summary>Nobody has heard of it since; whether it comes back is not known.</summary>
internal sealed record NodeAbsent(LogTime Since) : NodeCondition
{
    /// <summary>An operator wants it empty, so nobody waits for its return.</summary>
    internal bool IsDraining { get; init; }
}

/// <summary>It serves, and an operator wants it empty.</summary>
internal sealed record NodeDraining : NodeCondition
{
    public static NodeDraining Instance { get; } = new();
}

/// <summary>
/// A node as the planner sees it. Of two nodes, one of twice the <paramref name="Weight"/> is given twice the replicas; it is between 1 and
/// <see cref="HighestWeight"/>.
/// </summary>
internal sealed record ClusterNode(NodeId Node, FailureDomainId Zone, int Weight, NodeCondition Condition)
{
    /// <summary>Keeps shares exact in 64 bits.</summary>
    public const int HighestWeight = 1_000_000;
}

/// <summary>A number of bytes. <c>default</c> is none.</summary>
[Experimental("APINTERNAL")]
public readonly record struct ByteSize(long Bytes)
{
    public static ByteSize FromMebibytes(long mebibytes) => new(checked(mebibytes << 20));
    public override string ToString() => $"{Bytes} B";
}
