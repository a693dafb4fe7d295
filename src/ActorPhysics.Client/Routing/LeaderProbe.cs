using ActorPhysics.Client.Connections;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Routing;

/// <summary>What came of asking one node who leads a group.</summary>
internal readonly record struct LeaderProbe(NodeLink Link)
{
    public bool Answered { get; init; }
    public bool IsLossy { get; init; }
    public bool Hosts { get; init; }
    public bool Leads { get; init; }
    public bool Follows { get; init; }

    /// <summary>It hosts a replica but does not say who leads.</summary>
    public bool MayLead { get; init; }
    public LeaderEpoch Epoch { get; init; }

    /// <summary>Who may know more, when it does not lead itself.</summary>
    public IReadOnlyList<NodeLink> Others { get; init; } = [];
    public string Trouble { get; init; } = string.Empty;
}

/// <summary>Turns a node's status into a <see cref="LeaderProbe"/>.</summary>
internal sealed class ProbeReader(ClientCore core, GroupRoute route)
{
    public LeaderProbe Read(NodeConnection connection, NodeStatus status)
    {
        NodeLink link = connection.Link;
        connection.Node = status.Node;
        core.Fallbacks.Learn(status);
        GroupStatus? group = status.Groups.FirstOrDefault(group => group.Group == route.Group);
        if (group is null)
        {
            // Of the cluster's other nodes one may host it.
            return new LeaderProbe(link) { Answered = true, Others = LinksTo(status.Nodes.Where(node => node.Node != status.Node)) };
        }

        ReplicaStatus[] here = [.. group.Replicas.Where(replica => replica.IsLocal)];
        bool hosts = here.Length == 0 || !here.All(replica => replica.Role == ReplicaRole.Retired);
        bool leads = hosts && group.LeaderNode == status.Node && group.LeaderNode != default;
        return new LeaderProbe(link)
        {
            Answered = true,
            IsLossy = connection.IsLossy,
            Hosts = hosts,
            Leads = leads,
            Trouble = group.Obstacle.Length > 0 ? $"{link.Address}: {group.Obstacle}." : string.Empty,
            Follows = hosts && !leads && group.LeaderNode != default,
            Epoch = group.LeaderEpoch,
            Others = leads ? [] : OthersOf(group, status, hosts),
        };
    }

    /// <summary>
    /// Whom a node that does not lead takes for the leader, and else for members. One that is no member any more names them all, for what it knows is of the
    /// past: the leader that it had may be gone too, and the group may have moved away from every node that this client was told of.
    /// </summary>
    private List<NodeLink> OthersOf(GroupStatus group, NodeStatus status, bool hosts)
    {
        if (!hosts)
        {
            return LinksTo(status.Nodes.Where(node => node.Node != status.Node));
        }

        if (Find(group.LeaderNode, group.LeaderAddress) is { } leader)
        {
            return [leader];
        }

        IEnumerable<ClusterNodeStatus> nodes = status.Nodes.Where(node => node.Node != status.Node);
        if (group.Configuration is { } configuration)
        {
            nodes = nodes.Where(node => configuration.Members.Any(member => member.Node == node.Node));
        }

        return LinksTo(nodes);
    }

    private List<NodeLink> LinksTo(IEnumerable<ClusterNodeStatus> nodes) => [.. nodes.Select(node => Find(node.Node, node.Address)).OfType<NodeLink>()];

    /// <summary>A lossy connection stays open when its node moves, so there only the address counts.</summary>
    private NodeLink? Find(NodeId node, string address)
    {
        lock (core.Gate)
        {
            return core.Links.FirstOrDefault(link => node != default && link.Connection is { IsLossy: false } connected && connected.Node == node)
                ?? (NodeAddress.TryParse(address, out NodeAddress? parsed) ? core.LinkTo(parsed.Value) : null);
        }
    }
}
