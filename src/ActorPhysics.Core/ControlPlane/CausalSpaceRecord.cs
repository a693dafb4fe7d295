using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Core.ControlPlane;

/// <summary>A causal space as the config group has decided it. Every node stores a copy. A deleted space stays on record without members.</summary>
/// <param name="Replicas">The number of members that it was created with.</param>
/// <param name="Version">Rises with every change.</param>
/// <param name="Leaving">The members that serve no clients, and are removed once they have passed their events on.</param>
/// <param name="IsRestored">Its replicas start from the backup that the cluster was restored from.</param>
internal sealed record CausalSpaceRecord(
    SpaceId Space, string Name, int Replicas, ulong Version, ImmutableArray<NodeId> Members, ImmutableArray<NodeId> Leaving, bool IsRestored = false)
{
    private const int GroupBit = 62;

    /// <summary>Names the space in journals, snapshots, backups and tokens.</summary>
    public GroupId Group => new((1UL << GroupBit) | Space.Value);

    public bool IsDeleted => Members.IsEmpty;

    public SpaceSummary Summary => new(Space, SpaceSettings.Causal(Name, Members.Length), SpaceStage.Serving, new ShardMapVersion(Version), Shards: 1);

    public static bool IsCausal(GroupId group) => group.Value >> 32 == 1UL << (GroupBit - 32);

    /// <summary>The reason for refusing whatever needs a total order.</summary>
    internal static string LacksOrder(string name) =>
        $"'{name}' is a causal space: it has no total order, and so no strong reads or writes, compare-and-set, transactions or shards";

    internal bool IsServedBy(NodeId node) => Members.Contains(node) && !Leaving.Contains(node);

    internal string WhyNotServedBy(NodeId node) => IsDeleted ? $"'{Name}' was deleted"
        : Leaving.Contains(node) ? $"{node} is being removed from '{Name}'"
        : $"{node} was removed from '{Name}' or never was a member; the members are {string.Join(", ", Members)}";
}

internal enum CausalMemberChange
{
    Add = 0,

    /// <summary>Remove the member once it has passed its events on.</summary>
    Leave = 1,

    /// <summary>Remove the member at once.</summary>
    Remove = 2,
}

/// <param name="IfVersion">The version of the record to which the change applies; 0 for any.</param>
internal sealed record ChangeCausalMember(string Space, NodeId Node, CausalMemberChange Change, ulong IfVersion = 0) : ConfigCommand;
