using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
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
    public string? Describe() => _moves.Find(move => !move.IsOver) is { } open ? $"{open.Group} on its way to {string.Join(", ", open.Target.Members)}" : null;

    /// <summary>Begins a change, unless one of the group is under way or there is no node for it.</summary>
    public void Begin(GroupId group)
    {
        GroupConfiguration current = run.Find(group)!.Observatory.Book.NewestOnTrunk.Configuration;
        int[] free = [.. Enumerable.Range(0, run.Plan.Nodes).Where(node => !run.Nodes[node].Known.Any(known => known.Stream.Group == group) && current.Members.All(member => member.Node != run.Nodes[node].Node))];
        if (_moves.Exists(move => !move.IsOver && move.Group == group) || free.Length == 0 || current.Stage != MembershipStage.Settled)
        {
            return;
        }

        Member leaving = current.Members[random.Below(current.Members.Length)];
        SimulatedNode seat = run.Nodes[free[random.Below(free.Length)]];
        var coming = new Member(new ReplicaId(current.HighestReplica.Value + 1), seat.Node, MemberRole.Voter);
        ImmutableArray<Member> members = [.. current.Members.Where(member => member.Replica != leaving.Replica), coming];
        var target = new MembershipTarget(members, new MajorityRule([.. members.Select(member => member.Replica)]));
        run.Trace?.Note($"-- {group}: {leaving.Replica} gives its place to {coming.Replica} on {seat.Node}");
        run.Directory.Host(group, coming);
        var move = new Move(group, target);
        _moves.Add(move);
        GoOn(move);
    }

    private void GoOn(Move move)
    {
        GroupConfiguration current = run.Find(move.Group)!.Observatory.Book.NewestOnTrunk.Configuration;
        if (current.Stage == MembershipStage.Settled && current.Members.SequenceEqual(move.Target.Members))
        {
            move.IsOver = true;
            return;
        }

        if (current.Stage == MembershipStage.Settled && run.LeaderOf(move.Group) is { } leader)
        {
            leader.Node.ChangeMembers(move.Group, current.Epoch, move.Target);
        }

        run.Events.Plan(run.Events.Now + Pause + random.Exponential(Pause), () => GoOn(move));
    }

    private sealed class Move(GroupId group, MembershipTarget target)
    {
        public GroupId Group { get; } = group;
        public MembershipTarget Target { get; } = target;
        public bool IsOver { get; set; }
    }
}
