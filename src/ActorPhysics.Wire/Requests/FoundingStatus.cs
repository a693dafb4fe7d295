using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using Google.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>Says from which founding of a configured group a node has its data. See docs/design/identity.md.</summary>
/// <param name="Lineage">0 stands for the lineage of a node whose release does not report it, and which is known to differ.</param>
internal sealed record FoundingStatus(NodeId Node, GroupId Group, GroupIncarnation Incarnation, ulong Lineage)
{
    /// <summary>What a node without data names in its reports.</summary>
    public static FoundingStatus None { get; } = new(default, default, default, Lineage: 0);

    /// <summary>Empty, like the other lists, on a node that runs no replica of the group.</summary>
    public ImmutableArray<NodeId> Founders { get; init; } = [];

    /// <summary>The nodes that the replica knows to have had a member of this founding.</summary>
    public ImmutableArray<NodeId> Heard { get; init; } = [];

    /// <summary>For the config group, the nodes that have registered with it.</summary>
    public ImmutableArray<NodeId> Registered { get; init; } = [];

    /// <summary>The node that holds an older founding, for which this one has stopped; <c>default</c> while it runs.</summary>
    public NodeId Survivor { get; init; }

    public bool IsStopped => Survivor != default;

    /// <summary>The founders that have neither been heard nor registered.</summary>
    public IEnumerable<NodeId> AbsentFounders => Founders.Except(Heard).Except(Registered);

    /// <summary>What operators call the founding.</summary>
    public string Id => Lineage.ToString("x16", CultureInfo.InvariantCulture);

    public static FoundingStatus FromMessage(Protos.FoundingStatus message) =>
        new(new NodeId(message.Node), new GroupId(message.Group), new GroupIncarnation(message.Incarnation), message.Lineage)
        {
            Founders = [.. message.Founders.Select(node => new NodeId(node))],
            Heard = [.. message.Heard.Select(node => new NodeId(node))],
            Registered = [.. message.Registered.Select(node => new NodeId(node))],
            Survivor = new NodeId(message.Survivor),
        };

    /// <summary>The founding that an encoded report to the config group names; null from release 0.3.0 and earlier.</summary>
    public static FoundingStatus? InReport(ReadOnlySpan<byte> report) =>
        GeneratedMessages.TryParse(Protos.NodeReport.Parser, report, out Protos.NodeReport? message) && message.Founding is { } founding
            ? FromMessage(founding)
            : null;

    /// <summary>Protobuf reads two concatenated messages as one.</summary>
    public byte[] AddToReport(byte[] report) => [.. report, .. new Protos.NodeReport { Founding = WithoutLists().ToMessage() }.ToByteArray()];

    public FoundingStatus WithoutLists() => this with { Founders = [], Heard = [], Registered = [] };

    public bool IsSameAs(FoundingStatus other) => Group == other.Group && Incarnation == other.Incarnation && Lineage == other.Lineage;

    /// <summary>A restore and a forced recovery begin another incarnation, so their predecessors are no rivals.</summary>
    public bool IsRivalOf(FoundingStatus other) => Group == other.Group && Incarnation == other.Incarnation && Lineage != other.Lineage;

    public Protos.FoundingStatus ToMessage() => new()
    {
        Node = Node.Value,
        Group = Group.Value,
        Incarnation = Incarnation.Value,
        Lineage = Lineage,
        Founders = { Founders.Select(node => node.Value) },
        Heard = { Heard.Select(node => node.Value) },
        Registered = { Registered.Select(node => node.Value) },
        Survivor = Survivor.Value,
    };
}
