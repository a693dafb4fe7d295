using System.Collections.Immutable;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Control;

/// <summary>What an operator replaces.</summary>
internal enum Replacement
{
    /// <summary>A node starts again on an empty disk.</summary>
    Disk,

    /// <summary>A new node joins, and an old one is drained and then turned off for good.</summary>
    DrainedNode,

    /// <summary>A node dies for good, and a new one joins.</summary>
    DeadNode,
}

/// <summary>An operator who replaces disks and nodes, one after the other, each time that the manual allows it (docs/operations/settings.md).</summary>
internal sealed class Replacements(SpaceRun run, ConfigDriver driver, SeededRandom random) : IWorldPart
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Queue<Replacement> _left = new(run.Plan.Replacements);
    private readonly Tally _tally = new();
    private SimulatedNode? _leaving;
    private int _turn = random.Below(run.Plan.Nodes);

    public IEnumerable<KeyValuePair<string, int>> Counts => _tally.Counts;

    /// <summary>While set, no further replacement begins.</summary>
    public bool IsHeld { get; set; }

    public (Symptom Symptom, string What)? Unfinished => UnderWay is { } what ? (Symptom.ChangeUnfinished, what)
        : _left.TryPeek(out Replacement next) ? (Symptom.ChangeUnfinished, $"the operator cannot go on with {next}: {ObstacleTo(Next) ?? "not yet"}")
        : null;

    /// <summary>The replacement that has begun and is not complete; null if there is none.</summary>
    public string? UnderWay => LostMember is { } lost ? $"{lost.Subject.Id} of {lost.Stream.Group} lost its disk on {lost.Node.Node}, and is still a member"
        : _leaving is { } node ? $"{node.Node} is to leave, and is a member of {string.Join(", ", GroupsOn(node).Select(group => group.Founding.Group))}"
        : null;

    /// <summary>Only running peers remember what a lost replica had, so none may restart until it is replaced.</summary>
    public SimulatedReplica? LostMember => run.Nodes.SelectMany(node => node.Known).FirstOrDefault(replica =>
        replica.Subject.IsRolledBack && driver.IsLiving(replica.Stream.Group) && ConfigurationOf(replica.Group).Find(replica.Subject.Id) is not null);

    /// <summary>In turn, so that every founder's disk is replaced before the first one's is replaced again.</summary>
    private SimulatedNode Next => run.InService[_turn % run.InService.Count];

    public static ImmutableArray<Replacement> Draw(SeededRandom random) => random.Below(8) switch
    {
        0 => [.. Enumerable.Repeat(Replacement.Disk, 4 + random.Below(2))],
        1 or 2 or 3 => [.. Enumerable.Range(0, 1 + random.Below(2)).Select(_ => random.Pick(Enum.GetValues<Replacement>()))],
        _ => [],
    };

    public void Start() => run.After(Pause, Act);

    private static GroupConfiguration ConfigurationOf(SimulatedGroup group) => group.Observatory.Book.NewestOnTrunk.Configuration;

    private IEnumerable<SimulatedGroup> Living => run.Groups.Where(group => driver.IsLiving(group.Founding.Group));

    private IEnumerable<SimulatedGroup> GroupsOn(SimulatedNode node) => Living.Where(group => ConfigurationOf(group).Members.Any(member => member.Node == node.Node));

    private void Act()
    {
        if (_leaving is { } leaving)
        {
            SeeOff(leaving);
        }
        else if (!IsHeld && _left.Count > 0 && LostMember is null && ObstacleTo(Next) is null)
        {
            Replace(_left.Dequeue(), Next);
            _turn++;
        }
        else if (run.Cluster.Network.IsHealed && driver.Mover.IsIdle && LostMember is null && Living.Any(group => HoldsStray(Next, group)))
        {
            _turn++;
        }

        if (_leaving is not null || _left.Count > 0)
        {
            Start();
        }
    }

    /// <summary>Why the cluster is not sound enough to lose the node's data; null if it is.</summary>
    private string? ObstacleTo(SimulatedNode node) =>
        run.InService.FirstOrDefault(each => !each.IsRunning || each.Condition.FailsNextSync) is { } down ? $"{down.Node} is down"
        : driver.State.Groups.Values.FirstOrDefault(group => group.Stage == GroupStage.Founding) is { } young ? $"{young.Group} is being founded"
        : driver.Map is null || !driver.AreAllInSync || !driver.Mover.IsIdle ? driver.Describe()
        : Living.FirstOrDefault(group => !IsSound(group, node)) is { } unsound ? $"{unsound.Founding.Group} is not sound: {ConfigurationOf(unsound)}"
        : null;

    /// <summary>Every member runs and has begun, no change is under way, and the loss of the one on the node would be noticed.</summary>
    private bool IsSound(SimulatedGroup group, SimulatedNode node)
    {
        GroupConfiguration configuration = ConfigurationOf(group);
        SimulatedReplica[] replicas = [.. run.ReplicasOf(configuration.Group)];
        SimulatedReplica[] members = Array.FindAll(replicas, replica => configuration.Find(replica.Subject.Id) is not null);
        SimulatedReplica? own = node.Find(configuration.Group);
        return configuration.Stage == MembershipStage.Settled && members.Length == configuration.Members.Length && members.Length > 2
            && driver.State.Groups.GetValueOrDefault(configuration.Group) is null or { Move: null, Stage: GroupStage.Serving }
            && members.All(member => member.Actor is { NeverBegan: false } actor && !member.Subject.IsHidden && actor.Configurations.Newest.Epoch == configuration.Epoch)
            && (own is null || (members.Contains(own) ? IsRemembered(own, members) : own.Actor is not { NeverBegan: true }));
    }

    /// <summary>A replica that waits to join stays for good if its move was given up. Its node's turn is skipped.</summary>
    private static bool HoldsStray(SimulatedNode node, SimulatedGroup group) =>
        ConfigurationOf(group) is { Stage: MembershipStage.Settled } configuration
        && node.Find(configuration.Group) is { Actor.NeverBegan: true } own && configuration.Find(own.Subject.Id) is null;

    /// <summary>Only a peer that has heard a replica can show it what it lost. One is enough while all can reach each other.</summary>
    private bool IsRemembered(SimulatedReplica replica, SimulatedReplica[] members)
    {
        int peers = members.Count(member => member != replica && member.Subject.HasHeard(replica.Subject));
        return peers == members.Length - 1 || (peers > 0 && run.Cluster.Network.IsHealed);
    }

    private void Replace(Replacement what, SimulatedNode node)
    {
        run.Trace?.Note($"-- the operator replaces {node.Node}: {what}");
        _tally.Add($"Replaced{what}");
        if (what == Replacement.Disk)
        {
            node.Crash();
            node.Restore(new NodeDisk(node.Condition));
            run.Faults.Restart(node, random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(1)), ProcessVersion.Same);
            return;
        }

        (_leaving, driver.Leaving) = (node, node.Node);
        run.Join(run.Nodes.First(spare => spare.Run == 0));
        if (what == Replacement.DeadNode)
        {
            run.Remove(node);
        }
    }

    /// <summary>The config group moves the replicas of spaces. Its own members are the operator's to move.</summary>
    private void SeeOff(SimulatedNode node)
    {
        SimulatedGroup[] groups = [.. GroupsOn(node)];
        bool owesEvents = node.IsRunning && driver.State.CausalSpaces.Values.Any(space => space.Members.Contains(node.Node));
        if (groups.Length == 0 && !owesEvents && driver.Mover.IsIdle
            && driver.State.Groups.Values.All(group => group.Move is null && group.Configuration.Members.All(member => member.Node != node.Node)))
        {
            run.Remove(node);
            _leaving = null;
            return;
        }

        if (node.IsRunning && driver.State.Nodes.GetValueOrDefault(node.Node) is { Draining: false })
        {
            driver.AskIfIdle(new DrainNode(node.Node, Drain: true));
        }

        if (Array.Exists(groups, group => group.Founding.Group == SpaceRun.ConfigGroup))
        {
            driver.Mover.Begin(SpaceRun.ConfigGroup, node.Node);
        }
    }
}
