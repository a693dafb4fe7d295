using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Groups;

/// <summary>
/// The durable list of the replicas that were ordered to this node, their groups, and the replicas that must never run here again. Without it a restarted
/// node would run the founders of its settings, removed ones included, and nothing else. Readable from any thread.
/// </summary>
internal abstract class ReplicaRegistry
{
    private volatile Contents _contents = new(ImmutableSortedDictionary<GroupId, GroupPage>.Empty, ImmutableSortedDictionary<NodeId, ClusterNodeStatus>.Empty, LiveBytes: 0);

    public ImmutableSortedDictionary<GroupId, GroupPage> Pages => _contents.Pages;

    /// <summary>The nodes that the config group has announced.</summary>
    public ImmutableSortedDictionary<NodeId, ClusterNodeStatus> Nodes => _contents.Nodes;

    /// <summary>All causal spaces of the cluster, deleted ones included.</summary>
    public ImmutableSortedDictionary<GroupId, CausalItem> Causal => _contents.Causal;

    /// <summary>Ordered by group and replica id.</summary>
    public IEnumerable<HostingEntry> Entries => Pages.Values.SelectMany(page => page.Entries);

    /// <summary>About how much a rewrite would store.</summary>
    protected long LiveBytes => _contents.LiveBytes;

    public GroupPage Of(GroupId group) => Pages.GetValueOrDefault(group, GroupPage.Empty);

    public HostingEntry? Find(JournalStreamId replica) => Of(replica.Group).Find(replica.Replica);

    /// <summary>
    /// Applies the changes atomically and durably. Blocks; one caller at a time. If it throws, the registry is unchanged, though a crash before the next
    /// write may bring the changes back.
    /// </summary>
    public void Write(params IReadOnlyList<RegistryItem> changes)
    {
        Contents next = changes.Aggregate(_contents, Apply);
        Store(changes, next.Pages.Values.Select(page => page.Items()).Concat(next.Causal.Values.Chunk(1)).Prepend(next.Nodes.Values.Select(node => new NodeItem(node))));
        _contents = next;
    }

    /// <summary>Applies items that were read from storage.</summary>
    protected void Load(IEnumerable<RegistryItem> items) => _contents = items.Aggregate(_contents, Apply);

    /// <summary>Appends the changes, or replaces what is stored with <paramref name="all"/>. After a failure it must replace.</summary>
    /// <param name="all">The whole registry after the changes, in small parts.</param>
    protected abstract void Store(IReadOnlyList<RegistryItem> changes, IEnumerable<IEnumerable<RegistryItem>> all);

    private static Contents Apply(Contents contents, RegistryItem item)
    {
        if (item is NodeItem { Node: var node })
        {
            return contents with { Nodes = contents.Nodes.SetItem(node.Node, node) };
        }

        if (item is CausalItem causal)
        {
            const int ItemBytes = 96;
            return contents with { Causal = contents.Causal.SetItem(item.Group, causal), LiveBytes = contents.LiveBytes + (contents.Causal.ContainsKey(item.Group) ? 0 : ItemBytes) };
        }

        GroupPage before = contents.Pages.GetValueOrDefault(item.Group, GroupPage.Empty);
        GroupPage after = before.With(item);
        return contents with { Pages = contents.Pages.SetItem(item.Group, after), LiveBytes = contents.LiveBytes + RegistryCodec.SizeOf(after) - RegistryCodec.SizeOf(before) };
    }

    private sealed record Contents(ImmutableSortedDictionary<GroupId, GroupPage> Pages, ImmutableSortedDictionary<NodeId, ClusterNodeStatus> Nodes, long LiveBytes)
    {
        public ImmutableSortedDictionary<GroupId, CausalItem> Causal { get; init; } = ImmutableSortedDictionary<GroupId, CausalItem>.Empty;
    }
}
