using System.Collections.Immutable;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Causal;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>What a node knows of a replica beyond its settings.</summary>
internal enum HostingState : byte
{
    /// <summary>It lives here: it was ordered.</summary>
    Hosted = 1,

    /// <summary>It lived here and never will again; its data is kept.</summary>
    Retired = 2,

    /// <summary>As retired, and its data is gone.</summary>
    Discarded = 3,
}

/// <summary>One fact in the registry.</summary>
internal abstract record RegistryItem(GroupId Group);

/// <summary>What became of a replica.</summary>
/// <param name="Reason">Why it is retired; empty while it is hosted.</param>
internal sealed record HostingEntry(JournalStreamId Replica, HostingState State, string Reason) : RegistryItem(Replica.Group);

/// <summary>The replica has a record in its journal. It takes the place of the standalone host's folder <c>births</c> on Akka.NET, and for Byzantine members.</summary>
internal sealed record BirthItem(JournalStreamId Replica) : RegistryItem(Replica.Group);

/// <summary>Describes a group that the settings do not name.</summary>
internal sealed record CharterItem(GroupCharter Charter) : RegistryItem(Charter.Group);

/// <summary>A group is over: no replica of it may ever live here again.</summary>
internal sealed record GroupEnd(GroupId Group, GroupIncarnation Incarnation, string Reason) : RegistryItem(Group);

/// <summary>The group lost its quorum and was recovered by force. Its earlier incarnation has ended.</summary>
internal sealed record RecoveryItem(GroupRecovery Recovery) : RegistryItem(Recovery.Group);

/// <summary>A founding that has stopped for an older one, or that of the config group on a node without a replica of it.</summary>
internal sealed record FoundingItem(FoundingStatus Founding) : RegistryItem(Founding.Group);

/// <summary>A node of the cluster, as the config group last said.</summary>
internal sealed record NodeItem(ClusterNodeStatus Node) : RegistryItem(default(GroupId))
{
    public bool IsRemoved => NodeTombstone.IsAddress(Node.Address);
}

/// <summary>A causal space, as the config group last described it.</summary>
/// <param name="Copy">This node's copy of the data; <c>default</c> if it has none.</param>
/// <param name="SnapshotStore">The <see cref="IReplicaFactory.SnapshotStore"/> with which the copy was last used.</param>
internal sealed record CausalItem(CausalSpaceRecord Space, CausalCopy Copy, uint SnapshotStore = 0) : RegistryItem(Space.Group)
{
    public bool HasCopy => Copy.Member != 0;

    public JournalStreamId StreamOn(NodeId node) => new(Group, new ReplicaId(node.Value));
}

/// <summary>The registry's facts about one group.</summary>
/// <param name="Entries">By ascending replica id.</param>
internal sealed record GroupPage(ImmutableArray<HostingEntry> Entries, GroupCharter? Charter, GroupRecovery? Recovery, GroupEnd? End)
{
    public static GroupPage Empty { get; } = new([], null, null, null);

    /// <summary>Of the group's last replica that began here.</summary>
    public BirthItem? Birth { get; init; }

    /// <inheritdoc cref="FoundingItem"/>
    public FoundingStatus? Founding { get; init; }

    /// <summary>The replica that was ordered here and lives; null when none does.</summary>
    public HostingEntry? Resident => Entries.FirstOrDefault(entry => entry.State == HostingState.Hosted);

    public HostingEntry? Find(ReplicaId replica) => Entries.FirstOrDefault(entry => entry.Replica.Replica == replica);

    public GroupPage With(RegistryItem item) => item switch
    {
        HostingEntry entry => (this with
        {
            Entries = [.. Entries.Where(known => known.Replica != entry.Replica).Append(entry).OrderBy(known => known.Replica.Replica)],
        }).WithoutLeftovers(),
        BirthItem birth => (this with { Birth = birth }).WithoutLeftovers(),
        FoundingItem founding => this with { Founding = founding.Founding },
        CharterItem charter => this with { Charter = charter.Charter },
        RecoveryItem recovery => this with { Recovery = recovery.Recovery },
        GroupEnd end => (this with { End = end }).WithoutLeftovers(),
        _ => throw new ArgumentException($"no page for {item.GetType().Name}", nameof(item)),
    };

    /// <summary>What the page is made of, in an order in which it can be read again.</summary>
    public IEnumerable<RegistryItem> Items()
    {
        if (Charter is not null)
        {
            yield return new CharterItem(Charter);
        }

        if (Recovery is not null)
        {
            yield return new RecoveryItem(Recovery);
        }

        foreach (HostingEntry entry in Entries)
        {
            yield return entry;
        }

        if (Birth is not null)
        {
            yield return Birth;
        }

        if (Founding is not null)
        {
            yield return new FoundingItem(Founding);
        }

        if (End is not null)
        {
            yield return End;
        }
    }

    // Once the data of an ended group is gone, only its end is kept.
    private GroupPage WithoutLeftovers() =>
        End is not null && Entries.All(entry => entry.State == HostingState.Discarded) ? new GroupPage([], null, null, End) : this;
}
