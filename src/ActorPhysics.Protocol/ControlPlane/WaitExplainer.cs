using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Says what joins, drains, repairs, moves and handoffs wait for. It changes nothing.</summary>
internal sealed class WaitExplainer(ControlDesk desk, PlacementPursuit placement, MovePursuit moves, HandoffPursuit handoffs)
{
    private const int MaxReasonsPerChange = 5;
    private const string NoSpareNode = "no other node can take a replica; add a node";

    private ConfigState State => desk.State;

    public IEnumerable<ControlWait> All() =>
    [
        .. Joins(),
        .. State.Nodes.Values.Where(node => !node.TakesReplicas).SelectMany(OfNode),
        .. State.Groups.Values.Where(LacksMembers).GroupBy(group => group.Charter.Keys!.Space).SelectMany(space => Summarize(
            WaitSubject.Space, space.Key.Value, $"the repair of '{State.Find(space.Key)!.Description.Name}'", space.Select(group => (group.Charter.Name, OfPlacement(group, from: null))))),
        .. State.InMotion.Select(id => State.Groups[id]).Where(group => group.Move is not null)
            .Select(group => new ControlWait(WaitSubject.Group, group.Group.Value, $"move {group.Move!.Id} of {group.Charter.Name}", OfMove(group))),
        .. State.Handoffs.Values.Select(handoff =>
            new ControlWait(WaitSubject.Handoff, handoff.Id.Value, $"{KindOf(handoff)} {handoff.Id} of {State.Groups[handoff.Giver].Charter.Name}", OfHandoff(handoff))),
    ];

    private static string KindOf(Handoff handoff) => handoff.IsMerge ? "merge" : "split";

    private static bool IsOn(GroupRecord group, NodeId node) => group.Configuration.Members.Any(member => member.Node == node);

    /// <summary>Groups with the same reason share a line.</summary>
    private static IEnumerable<ControlWait> Summarize(WaitSubject subject, ulong id, string change, IEnumerable<(string Name, string Reason)> groups) => groups
        .GroupBy(group => group.Reason, group => group.Name, StringComparer.Ordinal).Take(MaxReasonsPerChange)
        .Select(same => new ControlWait(subject, id, change, $"{same.First()}{(same.Count() is > 1 and var count ? $" and {count - 1} more" : "")}: {same.Key}"));

    private bool LacksMembers(GroupRecord group) => group.Stage == GroupStage.Serving
        && State.Find(group.Charter.Keys!.Space)?.Description.Settings is { } space && group.Configuration.Quorums.Members.Length < space.Replicas + space.Witnesses;

    private IEnumerable<ControlWait> Joins() =>
        from heard in desk.Sight.Nodes
        where desk.Now - heard.Value.LastHeard <= desk.Policy.AbsentAfter && State.Nodes.GetValueOrDefault(heard.Key) is null or { IsRemoved: true }
        from other in State.Nodes.Values
        where other.Name == heard.Value.Claim.Name || other.Address == heard.Value.Claim.Address
        select new ControlWait(WaitSubject.Node, heard.Key.Value, $"the join of {heard.Key}", $"{other.Node} has its name or address; use others, or remove {other.Node}");

    private IEnumerable<ControlWait> OfNode(NodeRecord node) => Summarize(WaitSubject.Node, node.Node.Value, $"the {(node.Draining ? "drain" : "repair")} of {node.Name}",
    [
        .. State.CausalSpaces.Values.Where(space => space.Members.Contains(node.Node)).Select(space => (space.Name, OfCausal(space, node))),
        .. State.Groups.Values.Where(group => IsOn(group, node.Node)).Select(group => (group.Charter.Name, OfPlacement(group, node))),
    ]);

    private static string OfCausal(CausalSpaceRecord space, NodeRecord node) =>
        node.AbsentSince is not null ? $"{node.Node} may have writes that no other member has; start it, or give them up with 'nodes remove {node.Name} --force'"
        : space.IsServedBy(node.Node) ? NoSpareNode
        : $"{node.Node} is passing its writes on";

    /// <param name="from">The node that a replica should leave; null if one is missing.</param>
    private string OfPlacement(GroupRecord group, NodeRecord? from) => group switch
    {
        { Stage: GroupStage.Retiring } => "the group is being deleted",
        { Move: not null } => OfMove(group),
        _ when OutageOf(group) is { } outage => outage,
        _ when !State.Nodes.Values.Any(node => node.TakesReplicas && !IsOn(group, node.Node)) => NoSpareNode,
        _ when !desk.Policy.Plans => "the planner is off; use 'move'",
        _ when from is not null && placement.TimeUntilRepair(from) is { Ticks: > 0 } left =>
            $"{from.Node} may return for {Math.Ceiling(left.TotalSeconds)} s more (config.repair-after); 'drain {from.Name}' starts now",
        _ when placement.Unheard.Any() => $"no report from {string.Join(", ", placement.Unheard)} yet",
        _ when State.HandoffOf(group.Group) is { } handoff => $"{KindOf(handoff)} {handoff.Id} comes first",
        _ when placement.IsResting(group.Group) => "the last move was given up, and will be tried again; the config leader's log says why",
        _ when !State.InMotion.IsEmpty => "other moves come first",
        _ => "the planner has not yet found a node that the zone and quorum rules allow",
    };

    private string OfMove(GroupRecord group)
    {
        if (OutageOf(group) is { } outage)
        {
            return outage;
        }

        (PlacementMove move, GroupConfiguration now) = (group.Move!.Move, desk.SightOf(group.Group)!.Report.Configuration);
        return move is TransferLeader transfer ? desk.Orders.FailureOf<TransferOrder>(group.Group) ?? $"{transfer.To} has not taken the lead yet"
            : now.Stage == MembershipStage.Learning ? $"the new replica on {string.Join(", ", now.Members.Where(member => !member.Votes).Select(member => member.Node))} is catching up"
            : moves.BrokenLinkAfter(move, now) ?? desk.Orders.FailureOf<ChangeMembersOrder>(group.Group) ?? desk.Orders.FailureOf<HostOrder>(group.Group)
                ?? "the group has not committed its new members yet";
    }

    private string OfHandoff(Handoff handoff)
    {
        (GroupRecord giver, GroupRecord taker) = (State.Groups[handoff.Giver], State.Groups[handoff.Taker]);
        return handoff.Stage switch
        {
            _ when OutageOf(giver) is { } outage => $"{giver.Charter.Name}: {outage}",
            _ when OutageOf(taker) is { } outage => $"{taker.Charter.Name}: {outage}",
            _ when handoffs.AwaitsCopies(handoff) => $"{taker.Charter.Name} has fewer copies than its space promises",
            HandoffStage.Founding when handoff.IsMerge => "the shards' leaders have yet to report",
            HandoffStage.Founding => $"{taker.Charter.Name} is starting",
            HandoffStage.Freezing => desk.Orders.FailureOf<OfferOrder>(giver.Group)
                ?? desk.Orders.FailureOf<CopyOrder>(taker.Group)
                ?? desk.Orders.FailureOf<HandOutOrder>(giver.Group)
                ?? $"{giver.Charter.Name} is getting the keys ready",
            HandoffStage.Carrying => $"{taker.Charter.Name} is copying {handoff.Freeze!.LengthBytes} bytes{(desk.Orders.FailureOf<FetchOrder>(taker.Group) is { } last ? $" ({last})" : "")}",
            _ => desk.Orders.FailureOf<ReleaseOrder>(giver.Group) ?? $"{giver.Charter.Name} is dropping the keys",
        };
    }

    /// <summary>Null if the group has a leader and a quorum, as far as reports tell.</summary>
    private string? OutageOf(GroupRecord group)
    {
        GroupSight? sight = desk.SightOf(group.Group);
        GroupConfiguration now = sight?.Report.Configuration ?? group.Configuration;
        ILookup<bool, Member> byPresence = now.Members.Where(member => member.Votes).ToLookup(member => desk.IsPresent(member.Node));
        string absent = string.Join(", ", byPresence[false].Select(member => member.Node));
        MemberSet present = now.Quorums.SetOf([.. byPresence[true].Select(member => member.Replica).Intersect(now.Quorums.Members)]);
        return !byPresence[true].Any(member => member.Role == MemberRole.Voter) ? $"every copy is on an absent node; start {absent}, or delete the space"
            : !now.Quorums.IsAssigned && !now.Quorums.IsCommitQuorum(present) ? $"the group has no quorum; start {absent}, or see 'recover'"
            : sight is not null && desk.IsPresent(sight.Leader) ? null
            : $"the group has no leader{(desk.Orders.FailureOf<HostOrder>(group.Group) is { } last ? $" ({last})" : "")}";
    }
}
