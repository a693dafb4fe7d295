using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Founds groups and retires them.</summary>
internal sealed class GroupPursuit(ControlDesk desk)
{
    // Founding replicas of serving groups that their nodes are not known to hold, and since when. Soft: whole reports tell of them again.
    private readonly SortedDictionary<(GroupId Group, NodeId Node), MonotonicTime> _missing = [];

    // Replicas of groups that are forgotten, which their nodes are not known to have ended. Soft as well.
    private readonly SortedDictionary<(GroupId Group, NodeId Node), GroupIncarnation> _leftovers = [];

    // Groups of deleted spaces in which no transaction is open any more, and since when the others have not said that one is.
    private readonly SortedSet<GroupId> _closed = [];
    private readonly SortedDictionary<GroupId, MonotonicTime> _closing = [];

    public void Clear()
    {
        _closed.Clear();
        _closing.Clear();
        _missing.Clear();
        _leftovers.Clear();
    }

    /// <summary>The group serves before all of its founding replicas are hosted, since a majority is enough; the orders for the others go on.</summary>
    public void GoOnFounding(GroupRecord group)
    {
        foreach (Member member in group.Charter.Founding.Members)
        {
            _missing.TryAdd((group.Group, member.Node), default);
        }

        Complete();
    }

    /// <summary>A group is forgotten although nodes that were absent were not told; they are told when they are there again.</summary>
    public void GoOnRetiring(GroupRecord gone)
    {
        _closed.Remove(gone.Group);
        _closing.Remove(gone.Group);
        foreach (NodeId node in HomesOf(gone))
        {
            if (!desk.Orders.IsDone(node, RetirementOf(gone)))
            {
                _leftovers[(gone.Group, node)] = gone.Charter.Incarnation;
            }
        }
    }

    /// <summary>Orders what is missing until it is there, and away what is left over until it is gone, or nobody counts on it any more.</summary>
    public void Complete()
    {
        foreach (((GroupId id, NodeId node), MonotonicTime since) in _missing.ToArray())
        {
            bool isOver = !desk.State.Groups.TryGetValue(id, out GroupRecord? group)
                || group.Stage != GroupStage.Serving
                || FounderOn(group, node) is not { } founder
                || IsLeftToLeader(group)
                || desk.Sight.Nodes.GetValueOrDefault(node)?.Hosted.GetValueOrDefault(id).Replica == founder.Replica
                || (desk.IsPresent(node) && MayKeepId(group) && HasSource(group, since)
                    && desk.Order(node, new HostOrder(group.Charter, founder.Replica, group.Configuration.Incarnation)));
            if (isOver)
            {
                _missing.Remove((id, node));
            }
        }

        foreach (((GroupId group, NodeId node), GroupIncarnation incarnation) in _leftovers.ToArray())
        {
            bool isOver = !desk.State.Nodes.ContainsKey(node)
                || (desk.IsPresent(node) && desk.Order(node, new RetireOrder(group, incarnation, "the config group has forgotten it")));
            if (isOver)
            {
                _leftovers.Remove((group, node));
            }
        }
    }

    /// <summary>
    /// Has the founding replicas hosted; the group serves when it has a leader. One that lost its quorum before that and began anew has no founding replicas any
    /// more: the planner brings it to its size.
    /// </summary>
    public void Found(GroupRecord group)
    {
        foreach (Member member in group.BeganAnew ? [] : group.Charter.Founding.Members)
        {
            desk.Order(member.Node, new HostOrder(group.Charter, member.Replica, group.Charter.Incarnation));
        }

        if (desk.SightOf(group.Group) is not null)
        {
            desk.Propose(new NoteServing(group.Group), group.Group.Value);
        }
    }

    /// <summary>
    /// Ends a group's replicas. A node that is absent cannot be told, and need not be waited for: when it reports what lives there it is told then.
    /// </summary>
    public void Retire(GroupRecord group)
    {
        if (desk.State.Find(group.Charter.Keys!.Space) is { Stage: SpaceStage.Deleting } && !IsClosed(group.Group))
        {
            return;
        }

        bool isOver = true;
        foreach (NodeId node in HomesOf(group))
        {
            if (desk.State.Nodes.ContainsKey(node))
            {
                isOver &= desk.Order(node, RetirementOf(group)) || !desk.IsPresent(node);
            }
        }

        if (isOver)
        {
            desk.Propose(new ForgetGroup(group.Group), group.Group.Value);
        }
    }

    /// <summary>
    /// Whether the group may go as far as transactions with other spaces are concerned, which may have yet to hear from it how they ended. One that nobody has led for long
    /// is not waited for.
    /// </summary>
    private bool IsClosed(GroupId group)
    {
        if (_closed.Contains(group))
        {
            return true;
        }

        var order = new CloseOrder(group);
        NodeId leader = desk.SightOf(group)?.Leader ?? default;
        bool isOver = leader != default && desk.Order(leader, order);
        bool isOpen = !isOver && leader != default && desk.Orders.Look(leader, order).Last?.End == OrderEnd.Conflict;
        if (isOpen || !_closing.ContainsKey(group))
        {
            _closing[group] = desk.Now;
        }

        return (isOver || desk.Now - _closing[group] > desk.Policy.GiveUpAfter) && _closed.Add(group);
    }

    /// <summary>Retires the reported replicas whose groups are forgotten.</summary>
    public void Compare(HostingReport report)
    {
        foreach ((GroupId group, GroupIncarnation incarnation, _) in report.Hosted)
        {
            // Only ids that were given: a state that is behind knows nothing of newer ones. An id is never given twice, so what is gone stays gone.
            bool isForgotten = group.CompareTo(GroupCharter.FirstMadeGroup) >= 0 && group.CompareTo(desk.State.LastGroup) <= 0 && !desk.State.Groups.ContainsKey(group);
            if (isForgotten)
            {
                _leftovers[(group, report.Node)] = incarnation;
            }
        }

        Complete();
    }

    /// <summary>Has the founding replicas of a serving group hosted that their node lacks although the group still counts on them.</summary>
    public void CompleteOn(NodeId node, NodeSight sight, GroupRecord group)
    {
        if (group.Stage != GroupStage.Serving || sight.Hosted.ContainsKey(group.Group))
        {
            return;
        }

        if (FounderOn(group, node) is not null)
        {
            _missing[(group.Group, node)] = desk.Now;
        }
    }

    /// <summary>
    /// A missing founder's node may have lost its disk. After a change of members, a founder that starts anew may know none of those that could show it that.
    /// A leader replaces it under a new id instead, if it can commit that.
    /// </summary>
    private bool IsLeftToLeader(GroupRecord group) => desk.SightOf(group.Group) is { } sight
        && (group.Configuration.Epoch != ConfigEpoch.Founding || sight.Report.Configuration.Epoch != ConfigEpoch.Founding)
        && !RestoredConfig.NeedsLateFounders(group.Charter, sight.Report.Configuration, MissingMembersOf(group));

    private IEnumerable<ReplicaId> MissingMembersOf(GroupRecord group) => group.Configuration.Members
        .Where(member => !desk.IsPresent(member.Node) || _missing.ContainsKey((group.Group, member.Node)))
        .Select(member => member.Replica);

    /// <summary>
    /// After a change of members or a restore, a group without a leader gets a founder back under its old id only if the founder knows every member, or one
    /// that runs: it asks those whether it lost its storage. A new office knows of no leader until the nodes have reported.
    /// </summary>
    private bool MayKeepId(GroupRecord group)
    {
        bool IsFounder(Member member) => group.Charter.Founding.Find(member.Replica) is not null;
        Member[] present = [.. group.Configuration.Members.Where(member => desk.IsPresent(member.Node))];
        return group.Configuration.Epoch == ConfigEpoch.Founding
            || (present.All(member => desk.Sight.Nodes.GetValueOrDefault(member.Node) is { IsWhole: true })
                && (group.Configuration.Members.All(IsFounder) || present.Any(member => IsFounder(member) && desk.Sight.Nodes[member.Node].Hosted.ContainsKey(group.Group))));
    }

    /// <summary>
    /// Whether a founder that starts now gets the group's data: from a backup, or from a member whose node has reported it since the founder was missed.
    /// Otherwise a group that has lost every copy would serve again, empty.
    /// </summary>
    private bool HasSource(GroupRecord group, MonotonicTime since) =>
        (desk.Policy.HasBackup && RestoredConfig.IsFromBackup(group))
        || group.Configuration.Members.Any(member => desk.Sight.Nodes.GetValueOrDefault(member.Node) is { } sight && sight.LastHeard > since && sight.Hosted.ContainsKey(group.Group));

    /// <summary>
    /// The member of a group on a node that was there at the founding; null when there is none. A later replica is hosted before it becomes a member; only a
    /// founding one can be missing because nobody could reach its node.
    /// </summary>
    private static Member? FounderOn(GroupRecord group, NodeId node)
    {
        foreach (Member member in group.Configuration.Members)
        {
            if (member.Node == node && group.Charter.Founding.Find(member.Replica) is not null)
            {
                return member;
            }
        }

        return null;
    }

    private static RetireOrder RetirementOf(GroupRecord group) => new(group.Group, group.Charter.Incarnation, $"{group.Charter.Name} is over");

    /// <summary>Every node on which a replica of the group may live.</summary>
    private SortedSet<NodeId> HomesOf(GroupRecord group)
    {
        var homes = new SortedSet<NodeId>(desk.Sight.OrderedTo(group.Group));
        foreach (Member member in group.Configuration.Members.AddRange(group.Charter.Founding.Members))
        {
            homes.Add(member.Node);
        }

        foreach ((NodeId node, NodeSight sight) in desk.Sight.Nodes)
        {
            if (sight.Hosted.ContainsKey(group.Group))
            {
                homes.Add(node);
            }
        }

        return homes;
    }
}
