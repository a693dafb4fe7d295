using System.Collections.Immutable;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Control;

/// <summary>What is left to do before a node can be removed. The config group knows the spaces; only the nodes know the groups of the settings.</summary>
internal sealed class RemovalPlan
{
    private readonly NodeId _node;
    private readonly ImmutableArray<NodeAnswer> _nodes;

    public RemovalPlan(NodeId node, bool force, ImmutableArray<NodeAnswer> nodes, IReadOnlyCollection<NodeReport> reports)
    {
        (_node, _nodes) = (node, nodes);
        NodeStatus[] answers = [.. reports.Select(report => report.Status).OfType<NodeStatus>()];
        NodeAnswer? own = nodes.FirstOrDefault(answer => answer.Node.Node == node);
        (Record, Replicas) = (own?.Node, own?.Replicas ?? 0);
        IsRunning = Record is { AbsentSince: null, IsRemoved: false } || answers.Any(status => status.Node == node);
        Obstacle = answers.Length == 0 ? "no node tells its status" : null;
        Refusal = Record is null && !answers.Any(status => status.Nodes.Any(known => known.Node == node)) ? $"{node} is not a node of the cluster" : null;

        // Earlier releases name only the groups that they host.
        ILookup<GroupId, string> hosted = answers.SelectMany(status => status.Groups).ToLookup(group => group.Group, group => group.Name);
        foreach (GroupId group in answers.SelectMany(status => status.ConfiguredGroups).Union(hosted.Select(each => each.Key).Where(id => id.CompareTo(GroupCharter.FirstMadeGroup) < 0)).Order())
        {
            if (MembershipView.Of(group, reports) is { } view && view.Members.Any(member => member.Role is not (ReplicaRole.Unknown or ReplicaRole.Retired)))
            {
                Consider(view, hosted[group].First(), answers);
            }
            else if (!force)
            {
                Refusal ??= $"no replica of group {group.Value} answers, so {node} may have its only copy: start its nodes, or give it up with --force";
            }
        }
    }

    /// <summary>Null for a node that settings list, and that has never reported.</summary>
    public NodeRecord? Record { get; }

    /// <summary>Of spaces.</summary>
    public int Replicas { get; }

    public bool IsRunning { get; }

    /// <summary>Why the node cannot be removed until an operator acts.</summary>
    public string? Refusal { get; private set; }

    /// <summary>What may pass by itself.</summary>
    public string? Obstacle { get; private set; }

    public List<MemberChange> Changes { get; } = [];

    private void Consider(MembershipView view, string name, NodeStatus[] answers)
    {
        GroupConfiguration group = view.Configuration;
        MemberView? member = view.Members.FirstOrDefault(each => each.Member.Node == _node);
        if (group.FailureModel is Byzantine && member is not null)
        {
            Refusal ??= $"{_node} is a member of the Byzantine group '{name}', whose node ids never change: give its id to a new machine with 'keys replace'";
        }
        else if (member is null)
        {
            // An uncommitted configuration may be pruned, which would bring the member back.
            Obstacle ??= view.IsCommitted || view.Leader == default ? null : $"group '{name}' is changing its members";
        }
        else if (view.Leader == default || !view.IsCommitted || member.Becomes is null)
        {
            Obstacle ??= view.Leader == default ? $"group '{name}' has no leader; start its nodes, or see 'recover'" : $"group '{name}' is changing its members; see 'members {group.Group.Value} list'";
        }
        else if (member.Becomes == MemberRole.Learner)
        {
            Changes.Add(new MemberChange(group.Group, $"{_node} leaves group '{name}'", MembershipPlanner.Remove(_node)));
        }
        else if (SuccessorIn(group, answers) is { } successor)
        {
            Changes.Add(new MemberChange(group.Group, $"{successor.Node} replaces {_node} in group '{name}'", MembershipPlanner.Replace(_node, successor.Node)));
        }
        else
        {
            Refusal ??= $"no other node can take the place of {_node} in group '{name}': add a node, undo a drain, or shrink the group with 'members {group.Group.Value} remove {_node.Value}'";
        }
    }

    /// <summary>A running node in the zone with the fewest other members.</summary>
    private NodeRecord? SuccessorIn(GroupConfiguration group, NodeStatus[] answers)
    {
        ILookup<bool, NodeRecord> byMembership = _nodes.Select(answer => answer.Node).Where(node => node.Node != _node).ToLookup(node => group.Members.Any(member => member.Node == node.Node));
        return byMembership[false].Where(node => node.TakesReplicas && answers.Any(status => status.Node == node.Node))
            .MinBy(node => byMembership[true].Count(member => member.Domain == node.Domain));
    }

    public sealed record MemberChange(GroupId Group, string Text, MembershipPlanner Planner);
}
