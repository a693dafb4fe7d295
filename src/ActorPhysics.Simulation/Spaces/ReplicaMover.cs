using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// Changes the members of groups that no config group looks after: a replica gives its place to a new one on another node, by joint consensus. Whoever leads is
/// asked, again and again, until it is so.
/// </summary>
internal sealed class ReplicaMover(SpaceRun run, SeededRandom random)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(60);
    private readonly List<Move> _moves = [];

    public bool IsIdle => _moves.TrueForAll(move => move.IsOver);

    /// <summary>How many changes came to their end.</summary>
    public int Moved => _moves.Count(move => move.IsOver);

    /// <summary>What is under way, for people; null when nothing is.</summary>
    public string? Describe() => _moves.Find(move => !move.IsOver) is { } open ? $"{open.Group} on its way from {open.Leaving} to {open.Coming}" : null;

    /// <summary>Begins a change, unless one of the group is under way or there is no node for it.</summary>
    /// <param name="leaving">The node that gives up its place; <c>default</c> for any.</param>
    public void Begin(GroupId group, NodeId leaving = default)
    {
        GroupConfiguration current = run.Find(group)!.Observatory.Book.NewestOnTrunk.Configuration;
        SimulatedNode[] outside = [.. run.InService.Where(node => current.Members.All(member => member.Node != node.Node))];
        SimulatedNode[] unused = Array.FindAll(outside, node => node.Known.All(known => known.Stream.Group != group));

        // A node that must leave may find only former members to take its place.
        SimulatedNode[] free = unused.Length == 0 && leaving != default ? outside : unused;
        if (_moves.Exists(move => !move.IsOver && move.Group == group) || free.Length == 0 || current.Stage != MembershipStage.Settled)
        {
            return;
        }

        NodeId to = random.Pick(free).Node;
        var coming = new Member(ReplicaIds.Next(to, new ReplicaId(current.HighestReplica.Value + NodeOrders.IdStride)), to, MemberRole.Voter);
        var move = new Move(group, leaving == default ? current.Members[random.Below(current.Members.Length)].Node : leaving, coming);
        run.Trace?.Note($"-- {group}: {move.Leaving} gives its place to {coming}");
        run.Directory.Host(group, coming);
        _moves.Add(move);
        GoOn(move);
    }

    private void GoOn(Move move)
    {
        GroupConfiguration current = run.Find(move.Group)!.Observatory.Book.NewestOnTrunk.Configuration;
        if (current.Stage == MembershipStage.Settled && current.Members.All(member => member.Node != move.Leaving))
        {
            move.IsOver = true;
            return;
        }

        if (current.Stage == MembershipStage.Settled && run.LeaderOf(move.Group) is { } leader && run.Cluster[move.Coming.Node].Find(move.Group)?.Subject.Id == move.Coming.Replica)
        {
            ImmutableArray<Member> members = [.. current.Members.Where(member => member.Node != move.Leaving), move.Coming];
            leader.Node.ChangeMembers(move.Group, current.Epoch, new MembershipTarget(members, new MajorityRule([.. members.Select(member => member.Replica)])));
        }

        run.Events.Plan(run.Events.Now + Pause + random.Exponential(Pause), () => GoOn(move));
    }

    private sealed record Move(GroupId Group, NodeId Leaving, Member Coming)
    {
        public bool IsOver { get; set; }
    }
}
