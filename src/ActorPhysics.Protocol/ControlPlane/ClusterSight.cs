using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Membership;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>What was heard of a node during this stay in office.</summary>
internal sealed class NodeSight
{
    public MonotonicTime LastHeard { get; set; }

    /// <summary>The name and address in its last report.</summary>
    public (string Name, string Address) Claim { get; set; }

    /// <summary>Whether the host has taken it for gone since it was heard last.</summary>
    public bool IsDoubted { get; set; }

    /// <summary>Whether it told everything once.</summary>
    public bool IsWhole { get; set; }

    /// <summary>Whether what it told was compared with what shall live there.</summary>
    public bool WasCompared { get; set; }

    /// <summary>The nodes to which it had no connection at its last report.</summary>
    public ImmutableArray<NodeId> Unlinked { get; set; } = [];

    public bool DeclinesLeaders { get; set; }

    /// <inheritdoc cref="HostingReport.DiskRoomBytes"/>
    public long? DiskRoomBytes { get; set; }

    /// <inheritdoc cref="HostingReport.HasWrongClock"/>
    public bool HasWrongClock { get; set; }

    /// <inheritdoc cref="HostingReport.IsOnProbation"/>
    public bool IsOnProbation { get; set; }

    /// <inheritdoc cref="HostingReport.KnowsSetReplicas"/>
    public bool KnowsSetReplicas { get; set; }

    /// <inheritdoc cref="HostingReport.DeclinedGroups"/>
    public SortedSet<GroupId> DeclinedGroups { get; set; } = [];

    /// <summary>The replicas that live there, by the last whole report, and by the reports and finished orders since.</summary>
    public SortedDictionary<GroupId, ReplicaOnNode> Hosted { get; } = [];
}

/// <summary>What was heard of an incarnation of a group: its newest leader's last word.</summary>
internal sealed record GroupSight(NodeId Leader, GroupReport Report, ulong Sequence);

/// <summary>What the reports of nodes amount to. Soft: it is lost with the office and heard again.</summary>
internal sealed class ClusterSight
{
    private readonly SortedDictionary<NodeId, NodeSight> _nodes = [];

    // Members of the config group that take no replicas. They are not registered, and only growth needs to know of them.
    private readonly SortedDictionary<NodeId, NodeSight> _weightless = [];

    // By incarnation: the members of one that was given up may still have a leader among themselves, and who leads says what changed only once.
    private readonly SortedDictionary<GroupId, List<GroupSight>> _groups = [];

    // Where this office ordered replicas to, whatever became of the order.
    private readonly SortedDictionary<GroupId, SortedSet<NodeId>> _ordered = [];

    public IReadOnlyDictionary<NodeId, NodeSight> Nodes => _nodes;

    /// <summary>What was heard of a node, whether it takes replicas or not; null if nothing.</summary>
    public NodeSight? Of(NodeId node) => _weightless.GetValueOrDefault(node) ?? _nodes.GetValueOrDefault(node);

    /// <summary>Whether the node's last report said that it takes no replicas.</summary>
    public bool IsWeightless(NodeId node) => _weightless.ContainsKey(node);

    /// <summary>The nodes to which a replica of the group was ordered.</summary>
    public IEnumerable<NodeId> OrderedTo(GroupId group) => _ordered.TryGetValue(group, out SortedSet<NodeId>? nodes) ? nodes : [];

    /// <summary>A replica was ordered to a node: from now on it may live there.</summary>
    public void NoteOrdered(GroupId group, NodeId node)
    {
        if (!_ordered.TryGetValue(group, out SortedSet<NodeId>? nodes))
        {
            _ordered.Add(group, nodes = []);
        }

        nodes.Add(node);
    }

    /// <summary>A node said that it hosts what it was ordered to.</summary>
    public void NoteHosted(NodeId node, ReplicaOnNode replica)
    {
        if (_nodes.TryGetValue(node, out NodeSight? sight))
        {
            sight.Hosted[replica.Group] = replica;
        }
    }

    /// <summary>Whether either node has reported that it has no connection to the other.</summary>
    public bool IsLinkDown(NodeId one, NodeId other) =>
        Of(one)?.Unlinked.Contains(other) == true || Of(other)?.Unlinked.Contains(one) == true;

    /// <summary>
    /// The replica that a change which came to nothing left on the node; null when there is none. It may have heard its group, in an entry that was
    /// pruned, and then nobody can prove to it that it does not belong. Its node holds no second one, so it is the one that joins now.
    /// </summary>
    /// <param name="floor">The node has refused the ids up to this one.</param>
    private ReplicaId? LeftOn(NodeId node, GroupConfiguration now, ReplicaId floor) =>
        _nodes.TryGetValue(node, out NodeSight? sight) && sight.Hosted.TryGetValue(now.Group, out ReplicaOnNode left)
        && left.Incarnation == now.Incarnation && left.Replica.CompareTo(now.HighestReplica) > 0 && left.Replica.CompareTo(floor) > 0
            ? left.Replica
            : null;

    /// <summary>The id under which the node joins the group.</summary>
    /// <inheritdoc cref="LeftOn"/>
    public ReplicaId NewcomerOn(NodeId node, GroupConfiguration now, ReplicaId floor) =>
        LeftOn(node, now, floor) ?? ReplicaIds.Next(node, new ReplicaId(Math.Max(now.HighestReplica.Value, floor.Value)));

    public GroupSight? Find(GroupId group, GroupIncarnation incarnation) =>
        _groups.TryGetValue(group, out List<GroupSight>? sights) ? sights.Find(sight => sight.Report.Configuration.Incarnation == incarnation) : null;

    public void Learn(MonotonicTime now, HostingReport report)
    {
        SortedDictionary<NodeId, NodeSight> known = _weightless;
        if (report.Weight != HostingReport.NoWeight)
        {
            _weightless.Remove(report.Node);
            known = _nodes;
        }

        if (!known.TryGetValue(report.Node, out NodeSight? sight))
        {
            known.Add(report.Node, sight = new NodeSight());
        }

        (sight.LastHeard, sight.IsDoubted, sight.Unlinked) = (now, false, report.Unlinked);
        sight.Claim = (report.Name, report.Address);
        sight.DeclinesLeaders = report.DeclinesLeaders;
        sight.DiskRoomBytes = report.DiskRoomBytes;
        sight.HasWrongClock = report.HasWrongClock;
        sight.IsOnProbation = report.IsOnProbation;
        sight.KnowsSetReplicas = report.KnowsSetReplicas;
        sight.DeclinedGroups = [.. report.DeclinedGroups];
        sight.IsWhole |= report.IsWhole;
        if (report.IsWhole)
        {
            sight.Hosted.Clear();
            sight.WasCompared = false;
        }

        foreach (ReplicaOnNode hosted in report.Hosted)
        {
            sight.Hosted[hosted.Group] = hosted;
        }

        foreach (GroupReport group in report.Led)
        {
            Learn(new GroupSight(report.Node, group, report.Sequence));
        }
    }

    public void Doubt(NodeId node)
    {
        if (_nodes.TryGetValue(node, out NodeSight? sight))
        {
            sight.IsDoubted = true;
        }
    }

    private void Learn(GroupSight news)
    {
        GroupReport report = news.Report;
        if (!_groups.TryGetValue(report.Group, out List<GroupSight>? sights))
        {
            _groups.Add(report.Group, sights = []);
        }

        // Two nodes may both believe that they lead; the later epoch is right. An epoch is led by one process, so its reports can be ordered.
        int place = sights.FindIndex(sight => sight.Report.Configuration.Incarnation == report.Configuration.Incarnation);
        if (place < 0)
        {
            sights.Add(news);
        }
        else if (report.Epoch > sights[place].Report.Epoch || (report.Epoch == sights[place].Report.Epoch && news.Sequence >= sights[place].Sequence))
        {
            sights[place] = news;
        }
    }

    public void Forget(GroupId group)
    {
        _groups.Remove(group);
        _ordered.Remove(group);
    }

    public void Clear()
    {
        _nodes.Clear();
        _weightless.Clear();
        _groups.Clear();
        _ordered.Clear();
    }
}
