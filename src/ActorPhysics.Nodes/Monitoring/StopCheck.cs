using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>Finds the groups and causal spaces that would not serve without a node, by what the nodes report now.</summary>
internal static class StopCheck
{
    // The nodes report at slightly different moments.
    private const ulong MaxLagEntries = 10_000;

    /// <summary>Empty if the node can be stopped.</summary>
    /// <param name="expectedGroups">Groups that are known to exist.</param>
    public static IEnumerable<string> Obstacles(NodeId node, IReadOnlyCollection<NodeStatus> answers, IEnumerable<GroupId> expectedGroups)
    {
        GroupView[] groups = GroupView.AllOf(answers);
        bool canReassign = Array.Exists(groups, group => group.Leader is { } leader && group.Id == leader.Node.ConfigGroup);
        IEnumerable<string> needing = groups.Where(group => Needs(group, node, canReassign)).Select(group => group.Leader is null
            ? $"group '{group.Name}' has no leader with a quorum, and {node} is one of its members"
            : $"group '{group.Name}' has no quorum without {node}{StallsBeside(node, group)}");

        IEnumerable<string> alone = answers.SelectMany(LocalReplica.OfAllKinds).Where(replica => !replica.NeedsLeader)
            .GroupBy(replica => replica.Group.Name)
            .Where(space => space.Any(replica => replica.Node.Node == node) && !space.Any(replica => IsOtherAndFit(replica, node)))
            .Select(space => $"space '{space.Key}' has no other replica that serves");

        // Only a node that answers shows which groups it does not hold.
        IEnumerable<GroupId> unseen = answers.Any(status => status.Node == node) ? [] : expectedGroups.Except(groups.Select(group => group.Id));
        return needing.Concat(alone).Concat(unseen.Select(group => $"no replica of group {group} answers, and {node} may hold one"));
    }

    private static bool IsOtherAndFit(LocalReplica replica, NodeId node) => replica.Node.Node != node
        && replica is { Outage: null, Group.Fitness: ReplicaFitness.Fit, Node: { DiskShortage.Length: 0, CannotStore: false } };

    private static string StallsBeside(NodeId node, GroupView view) => string.Concat(
        from replica in view.Replicas
        where replica.Node.Node != node && replica.Node.CannotStore
        select $", as {replica.Node.Node} waits for its disk");

    /// <param name="canReassign">Whether the config group works, which takes a stopped node out of a primary-backup group's in-sync set.</param>
    private static bool Needs(GroupView group, NodeId node, bool canReassign)
    {
        if (group.Newest.Group.Configuration is not { } configuration)
        {
            return group.Replicas.Any(replica => replica.Node.Node == node);
        }

        if (!configuration.Members.Any(member => member.Node == node && member.Votes))
        {
            return false;
        }

        if (group.Leader is not { } leader)
        {
            return true;
        }

        QuorumSystem quorums = configuration.Quorums;
        ReplicaId[] others =
        [
            .. group.Replicas.Where(replica => IsOtherAndFit(replica, node) && replica.Follows(leader))
                .Where(replica => replica.Status.Appended.Value + MaxLagEntries >= leader.Status.Committed.Value)
                .Select(replica => replica.Status.Replica).Intersect(quorums.Members),
        ];
        if (quorums.IsAssigned)
        {
            return !canReassign || others.Intersect(group.Assignment?.InSync ?? []).Count() < quorums.MinInSync;
        }

        MemberSet set = quorums.SetOf([.. others]);
        bool canLead = others.Any(replica => configuration.Find(replica)?.Role == MemberRole.Voter);
        return !(canLead && quorums.IsCommitQuorum(set) && quorums.IsElectionQuorum(set));
    }
}
