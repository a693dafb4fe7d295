using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.ControlPlane;

/// <summary>Asks the planner what to move, and notes which nodes are there.</summary>
internal sealed class PlacementPursuit(ControlDesk desk)
{
    // Groups whose last move was given up: the planner would ask for it again at once.
    private readonly SortedDictionary<GroupId, MonotonicTime> _resting = [];
    private readonly SortedDictionary<NodeId, string> _reportedAddresses = [];
    private MonotonicTime _inOfficeSince;

    // Who is there has reported by then.
    private TimeSpan DoubtedPatience => 2 * desk.Policy.PlanEvery;

    /// <summary>The present nodes that have sent this leader no whole report yet.</summary>
    public IEnumerable<NodeId> Unheard =>
        desk.State.Nodes.Values.Where(node => node.AbsentSince is null && desk.Sight.Nodes.GetValueOrDefault(node.Node) is not { IsWhole: true }).Select(node => node.Node);

    public void TakeOffice()
    {
        _inOfficeSince = desk.Now;
        _resting.Clear();
        _reportedAddresses.Clear();
    }

    public void Rest(GroupId group) => _resting[group] = desk.Now + desk.Policy.PlanEvery * 10;

    /// <summary>Registers who reports, and notes who is back.</summary>
    public void Welcome(HostingReport report)
    {
        NodeRecord? known = desk.State.Nodes.GetValueOrDefault(report.Node);
        bool isNews = known is null || known.Name != report.Name || known.Address != report.Address || known.Zone != report.Zone || known.Weight != report.Weight;
        _reportedAddresses[report.Node] = report.Address;
        if (isNews)
        {
            // An address is registered for one node only. Nodes that exchange theirs would wait for each other, so one steps aside to a placeholder.
            bool isBlocked = known is not null && desk.State.Nodes.Values.Any(other =>
                other.Address == report.Address && _reportedAddresses.GetValueOrDefault(other.Node, other.Address) != other.Address);
            desk.Propose(new RegisterNode(report.Node, report.Name, isBlocked ? $"{report.Node}.invalid:0" : report.Address, report.Zone, report.Weight), report.Node.Value);
        }

        // Members of causal spaces are replaced only by commands about nodes, but one may also become free by leaving a space.
        if (known?.AbsentSince is not null || (known is { Draining: true } && CausalSpaceRules.CanReplaceDraining(desk.State)))
        {
            desk.Propose(new NoteNode(report.Node, AbsentSince: null), report.Node.Value, detail: 1);
        }
    }

    /// <summary>Notes who has been silent for too long. Nobody is before this office has waited that long itself.</summary>
    public void MissTheSilent()
    {
        foreach (NodeRecord node in desk.State.Nodes.Values)
        {
            NodeSight? sight = desk.Sight.Nodes.GetValueOrDefault(node.Node);
            TimeSpan silence = SilenceOf(sight);
            TimeSpan patience = sight is { IsDoubted: true } && DoubtedPatience < desk.Policy.AbsentAfter ? DoubtedPatience : desk.Policy.AbsentAfter;
            if (node.AbsentSince is null && silence > patience)
            {
                desk.Propose(new NoteNode(node.Node, WallTimeBefore(silence)), node.Node.Value);
            }
        }
    }

    /// <summary>Has the spaces of the settings created, once every group of theirs finds nodes.</summary>
    public void CreateSpaces()
    {
        for (int i = 0; i < desk.Policy.Spaces.Length; i++)
        {
            SpaceSettings space = desk.Policy.Spaces[i];
            int ready = desk.State.Nodes.Values.Count(node => node.TakesReplicas);
            if (!desk.State.Spaces.ContainsKey(space.Name) && desk.State.FindCausal(space.Name) is null && ready >= space.Replicas + space.Witnesses)
            {
                desk.Propose(new CreateSpace(space), (ulong)i);
            }
        }
    }

    /// <summary>Has the next moves begun. Before every present node has told everything, sizes and leaders would be guesses.</summary>
    public void Plan()
    {
        if (!desk.Policy.Plans || desk.State.Groups.IsEmpty || Unheard.Any() || View() is not { } view)
        {
            return;
        }

        foreach (PlacementMove move in PlacementPlanner.Plan(view, desk.Policy.Placement, desk.WallTime).Moves)
        {
            bool isInHandoff = desk.State.HandoffOf(move.Group) is not null;
            GroupRecord group = desk.State.Groups[move.Group];

            // The handoff itself may be waiting for the lost member to report its version.
            bool lacksCopies = !desk.State.HasPromisedCopies(group) || desk.State.MustGrowBeforeTaking(group);
            bool isNeededNow = move.Reason is PlacementReason.LostReplica
                || (move.Reason is PlacementReason.MissingReplica or PlacementReason.Drain && lacksCopies);
            if (!IsResting(move.Group) && (!isInHandoff || isNeededNow) && group.Stage == GroupStage.Serving && !PicksUnfitLeader(move, group))
            {
                desk.Propose(new BeginMove(move, ByOperator: false) { DuringHandoff = isInHandoff }, move.Group.Value);
            }
        }
    }

    public bool IsResting(GroupId group) => _resting.TryGetValue(group, out MonotonicTime until) && desk.Now < until;

    /// <summary>How long the planner still waits for an absent node; not positive once it is given up.</summary>
    public TimeSpan TimeUntilRepair(NodeRecord node) => ConditionOf(node) is NodeAbsent { IsDraining: false } absent
        ? desk.Policy.Placement.RepairAfter - TimeSpan.FromMilliseconds((double)desk.WallTime.MillisecondsSince(absent.Since))
        : TimeSpan.Zero;

    /// <summary>Balance is no reason to give a group a leader that is stopping or must first apply a backlog, or that one of its members cannot reach.</summary>
    private bool PicksUnfitLeader(PlacementMove move, GroupRecord group) => move is TransferLeader { Reason: PlacementReason.LeaderBalance } transfer
        && (desk.Sight.Nodes.GetValueOrDefault(transfer.To) is { DeclinesLeaders: true }
            || group.Configuration.Members.Any(member => desk.IsPresent(member.Node) && desk.Sight.IsLinkDown(transfer.To, member.Node)));

    /// <summary>The planner must know of these. It would otherwise choose the same transfer each time, and none that can succeed.</summary>
    private bool IsUnfitLeader(GroupId group, NodeId node) =>
        IsResting(group) || (desk.Sight.Nodes.GetValueOrDefault(node) is { } sight && (sight.IsOnProbation || sight.DeclinedGroups.Contains(group)));

    private ClusterView? View()
    {
        var nodes = new SortedDictionary<NodeId, ClusterNode>();
        foreach (NodeRecord node in desk.State.Nodes.Values)
        {
            nodes.Add(node.Node, new ClusterNode(node.Node, node.Domain, node.Weight, ConditionOf(node)));
        }

        var groups = ImmutableArray.CreateBuilder<GroupPlacement>();
        var moves = ImmutableArray.CreateBuilder<PlacementMove>();
        foreach (GroupRecord group in desk.State.Groups.Values)
        {
            if (group.Stage == GroupStage.Retiring || desk.State.Find(group.Charter.Keys!.Space) is not { } space)
            {
                continue;
            }

            GroupSight? sight = desk.SightOf(group.Group);
            ImmutableArray<PlacedReplica> members = [.. group.Configuration.Members.Select(member => new PlacedReplica(member.Node, member.Role))];
            NodeId? leader = sight is not null && members.Any(member => member.Node == sight.Leader) ? sight.Leader : null;
            int load = Math.Max(1, sight?.Report.Load ?? 1);
            groups.Add(new GroupPlacement(group.Group, space.Description, members, leader, sight?.Report.Size ?? default, load)
            {
                UnfitLeaders = [.. members.Select(member => member.Node).Where(node => node != leader && IsUnfitLeader(group.Group, node))],
            });
            AddStrangers(nodes, members);
            if (group.Move is { } move && IsStillOpen(move.Move, group.Configuration))
            {
                moves.Add(move.Move);
            }
        }

        return ClusterView.TryCreate([.. nodes.Values], groups.ToImmutable(), moves.ToImmutable(), out _);
    }

    /// <summary>Somebody may have moved a replica to a node that was never registered: it is to be brought home.</summary>
    private static void AddStrangers(SortedDictionary<NodeId, ClusterNode> nodes, ImmutableArray<PlacedReplica> members)
    {
        foreach (PlacedReplica member in members)
        {
            if (!nodes.ContainsKey(member.Node))
            {
                nodes.Add(member.Node, new ClusterNode(member.Node, new FailureDomainId(member.Node.Value), Weight: 1, NodeDraining.Instance));
            }
        }
    }

    private static bool IsStillOpen(PlacementMove move, GroupConfiguration configuration) =>
        move is TransferLeader || !MoveTarget.IsReached(move, configuration.Members);

    private NodeCondition ConditionOf(NodeRecord node) =>
        node.AbsentSince is { } logged ? new NodeAbsent(AbsentSince(node.Node, logged)) { IsDraining = node.Draining } : node.Draining ? NodeDraining.Instance : NodeAlive.Instance;

    /// <summary>Wall clocks jump and differ, so the logged time counts only for the part of an absence that this leader has not measured itself.</summary>
    private LogTime AbsentSince(NodeId node, LogTime logged)
    {
        NodeSight? sight = desk.Sight.Nodes.GetValueOrDefault(node);
        LogTime measured = WallTimeBefore(SilenceOf(sight));
        return sight is null && logged < measured ? logged : measured;
    }

    private TimeSpan SilenceOf(NodeSight? sight) => desk.Now - (sight is null ? _inOfficeSince : MonotonicTime.Max(sight.LastHeard, _inOfficeSince));

    private LogTime WallTimeBefore(TimeSpan span) => new(desk.WallTime.UnixMilliseconds - Math.Min(desk.WallTime.UnixMilliseconds, (ulong)span.TotalMilliseconds));
}
