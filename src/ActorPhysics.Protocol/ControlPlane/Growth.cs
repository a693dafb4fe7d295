using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>
/// Gives the config group and the growing spaces three copies once three nodes are fit. It never aims at two: a group of two stops with either node.
/// See docs/design/space-runtime.md.
/// </summary>
internal sealed class Growth(ControlDesk desk, ReplicaCountGate gate)
{
    /// <summary>The fewest copies that serve without any one node.</summary>
    public const int Copies = 3;

    // A node has refused the ids of config replicas up to this one.
    private ReplicaId _floor;

    public void Pursue(OwnGroup own)
    {
        GrowSpaces(own.Configuration);
        if (desk.Policy.GrowsConfigGroup && own is { IsCommitted: true, Configuration.FailureModel: CrashRecovery })
        {
            GrowConfigGroup(own.Leader, own.Configuration);
        }
    }

    private static MembershipTarget MajorityOf(ImmutableArray<Member> voters) =>
        new(voters, new MajorityRule([.. voters.Select(member => member.Replica).Order()]));

    private void GrowSpaces(GroupConfiguration own)
    {
        foreach (string name in desk.Policy.GrowingSpaces)
        {
            var command = new SetReplicas(name, Copies);
            if (desk.State.Spaces.GetValueOrDefault(name) is { Stage: SpaceStage.Serving, Description.Settings.Replicas: < Copies } space
                && desk.State.Nodes.Values.Count(IsFit) >= Copies
                && gate.ObjectionTo(command, own) is null
                && SpaceRules.SetReplicas(desk.State, command) is (_, { Outcome: ConfigOutcome.Done }))
            {
                desk.Propose(command, space.Space.Value);
            }
        }
    }

    private void GrowConfigGroup(NodeId leader, GroupConfiguration now)
    {
        ImmutableArray<Member> voters = now.Members.RemoveAll(member => member.Role != MemberRole.Voter);
        if (voters.Length >= Copies || now.Quorums.Rule is not MajorityRule)
        {
            return;
        }

        // Learners and witnesses of a settled group are an operator's choice.
        if (now.Stage == MembershipStage.Settled && voters.Length == now.Members.Length && HostNewcomers(now) is { } newcomers)
        {
            desk.Order(leader, new ChangeMembersOrder(now.Group, now.Epoch, MajorityOf(voters.AddRange(newcomers))));
        }
        else if (IsStuckGrowing(now))
        {
            desk.Order(leader, new ChangeMembersOrder(now.Group, now.Epoch, MajorityOf(voters)));
        }
    }

    /// <summary>The change waits for an absent learner, although another node may be able to take its place.</summary>
    private bool IsStuckGrowing(GroupConfiguration now) =>
        now is { Stage: MembershipStage.Learning, Members.Length: Copies, Target.Members: { Length: Copies } target }
        && target.All(member => member.Role == MemberRole.Voter)
        && now.Members.Any(member => member.Role == MemberRole.Learner && desk.State.Nodes.GetValueOrDefault(member.Node)?.AbsentSince is not null);

    /// <summary>Orders a replica to each newcomer. Null until all of them host theirs, so that they join in one change.</summary>
    private List<Member>? HostNewcomers(GroupConfiguration now)
    {
        if (ChooseNewcomers(now) is not { } nodes)
        {
            return null;
        }

        List<Member> hosted = [];
        foreach (NodeId node in nodes)
        {
            var order = new JoinOrder(now.Group, desk.Sight.NewcomerOn(node, now, _floor), now.Incarnation);
            if (desk.Order(node, order))
            {
                hosted.Add(new Member(order.Replica, node, MemberRole.Voter));
            }
            else if (desk.Orders.Look(node, order).Last is { End: OrderEnd.Refused })
            {
                _floor = order.Replica;
            }
        }

        return hosted.Count == nodes.Length ? hosted : null;
    }

    /// <summary>Fit nodes that reach all other members, from the zones with the fewest members. Null if there are too few.</summary>
    private NodeId[]? ChooseNewcomers(GroupConfiguration now)
    {
        NodeRecord[] fit = [.. desk.State.Nodes.Values.Where(IsFit)];
        List<NodeId> chosen = [.. now.Members.Select(member => member.Node)];

        // A member on a drained node keeps its seat, and its group still needs more voters.
        if (!chosen.TrueForAll(member => desk.IsFit(member) && (desk.Sight.IsWeightless(member) || desk.IsPresent(member))))
        {
            return null;
        }

        while (chosen.Count < Copies)
        {
            NodeRecord? next = fit.Where(node => chosen.TrueForAll(other => other != node.Node && !desk.Sight.IsLinkDown(node.Node, other)))
                .MinBy(node => fit.Count(other => chosen.Contains(other.Node) && other.Domain == node.Domain));
            if (next is null)
            {
                return null;
            }

            chosen.Add(next.Node);
        }

        return [.. chosen.Skip(now.Members.Length)];
    }

    private bool IsFit(NodeRecord node) => node.TakesReplicas && !desk.Sight.IsWeightless(node.Node) && desk.IsFit(node.Node);
}
