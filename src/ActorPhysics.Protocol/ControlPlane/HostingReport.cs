using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>
/// What a node tells the config actor: that it lives, and about the groups that it leads. Reports decide nothing; they say where to look.
/// </summary>
/// <param name="Node">Who reports.</param>
/// <param name="Name">For people; unique in the cluster.</param>
/// <param name="Address">Where peers and clients reach it, as host:port.</param>
/// <param name="IsWhole">Whether <paramref name="Led"/> holds every group that the node leads, and <paramref name="Hosted"/> every replica that lives there; else only what changed.</param>
/// <param name="Led">Groups that this node leads.</param>
/// <param name="Hosted">Replicas that live on the node, retired ones not among them.</param>
[Experimental("APINTERNAL")]
public sealed record HostingReport(
    NodeId Node,
    string Name,
    string Address,
    ZoneName Zone,
    int Weight,
    bool IsWhole,
    ImmutableArray<GroupReport> Led,
    ImmutableArray<ReplicaOnNode> Hosted)
{
    /// <summary>The weight in the report of a config member that takes no replicas. No release registers a node of this weight.</summary>
    internal const int NoWeight = 0;

    /// <summary>The known nodes to which it has no connection.</summary>
    internal ImmutableArray<NodeId> Unlinked { get; init; } = [];

    /// <summary>Counts the reports of the node's process. One that timed out may arrive after its successors.</summary>
    internal ulong Sequence { get; init; }

    /// <summary>Whether the answer shall list the shards that have a member on the node.</summary>
    internal bool WantsShards { get; init; }

    /// <summary>Whether the node is stopping, or has just started and is still catching up.</summary>
    internal bool DeclinesLeaders { get; init; }

    /// <summary>Whether a majority contradicts its clock. It then declines leaders, and still holds copies as well as any node.</summary>
    internal bool HasWrongClock { get; init; }

    /// <summary>It is or was slow or stalled, and gets no leaders. That may last, so it holds up no split and no growth.</summary>
    internal bool IsOnProbation { get; init; }

    /// <summary>The groups whose replicas there are unfit to lead. Empty while it declines all leaders.</summary>
    internal ImmutableArray<GroupId> DeclinedGroups { get; init; } = [];

    /// <summary>Whether its release can apply <see cref="SetReplicas"/>.</summary>
    internal bool KnowsSetReplicas { get; init; }

    /// <summary>What it may still write until its disk quota; null if that is unknown.</summary>
    internal long? DiskRoomBytes { get; init; }
}

/// <summary>A replica that lives on a node.</summary>
[Experimental("APINTERNAL")]
public readonly record struct ReplicaOnNode(GroupId Group, GroupIncarnation Incarnation, ReplicaId Replica);

/// <summary>A group as its leader knows it.</summary>
/// <param name="Epoch">Under which it leads.</param>
/// <param name="Configuration">Its newest configuration.</param>
/// <param name="IsCommitted">Whether that configuration is on the trunk.</param>
/// <param name="Keys">What it owns by its applied state; null for a group outside of spaces.</param>
/// <param name="Size">Of its applied state, roughly.</param>
/// <param name="Load">What leading it costs, in any unit that all nodes share; at least 1.</param>
[Experimental("APINTERNAL")]
public sealed record GroupReport(
    LeaderEpoch Epoch, GroupConfiguration Configuration, bool IsCommitted, KeysReport? Keys, ByteSize Size, int Load)
{
    public GroupId Group => Configuration.Group;

    /// <summary>The size of the state alone, without the log. Release 0.3.0 and earlier report none.</summary>
    internal ByteSize StateSize { get; init; }

    /// <summary>About how much of the state is timers, messages and calls that are due, and so will leave it.</summary>
    internal ByteSize BacklogSize { get; init; }

    internal long DataBytes => Math.Max(0, StateSize.Bytes - BacklogSize.Bytes);
}

/// <summary>What a group owns by its applied state.</summary>
/// <param name="Version">The shard map version since when.</param>
/// <param name="Range">Null: nothing.</param>
/// <param name="Outgoing">The handoff whose parcel it still keeps; none otherwise.</param>
/// <param name="Incoming">The handoff whose parcel it is taking in; none otherwise.</param>
/// <param name="Divides">Whether its machine can divide its state by keys.</param>
[Experimental("APINTERNAL")]
public sealed record KeysReport(ShardMapVersion Version, KeyRange? Range, HandoffId Outgoing, HandoffId Incoming, bool Divides)
{
    /// <summary>Whether its rows can be copied while it serves them, so that a handoff's pause does not depend on its size.</summary>
    internal bool CopiesAhead { get; init; }

    /// <summary>Whether it takes part in such a copy, or still deletes what one has left. Its size includes those rows.</summary>
    internal bool IsInTransit { get; init; }
}
