using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces.Entities.LongCalls;

/// <summary>When machines or links were impaired. It asks the world and not the nodes, so a moved leader or a split is no fault.</summary>
internal sealed class FaultRecord(SpaceRun run)
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(47);

    private readonly List<WorldTime> _impairedAt = [];
    private readonly Dictionary<SimulatedNode, WorldTime> _lastLinkedAt = [];

    public void Start()
    {
        if (run.InService.Any(IsImpaired) || run.Living.Any(LacksNode))
        {
            _impairedAt.Add(run.Events.Now);
        }

        foreach (SimulatedNode node in run.Nodes.Where(HasLink))
        {
            _lastLinkedAt[node] = run.Events.Now;
        }

        run.After(Period, Start);
    }

    /// <summary>When the node could last send to another one.</summary>
    public WorldTime LastLinked(SimulatedNode node) => _lastLinkedAt.GetValueOrDefault(node);

    public TimeSpan ImpairedBetween(WorldTime from, WorldTime until) => Period * _impairedAt.Count(time => time >= from && time <= until);

    private bool IsImpaired(SimulatedNode node) =>
        !node.IsRunning || node.IsPaused || node.Condition is { IsFull: true } or { Slowness: > 1 } or { Reads.Hangs: true }
        || run.InService.Any(other => run.Cluster.Network.IsImpaired(node.Index, other.Index));

    private bool HasLink(SimulatedNode node) => run.Nodes.Any(other => other != node && !run.Cluster.Network.IsCut(node.Index, other.Index));

    private bool LacksNode(SimulatedGroup group) =>
        group.Observatory.Book.NewestOnTrunk.Configuration.Members.Any(member => !run.Cluster[member.Node].IsRunning);
}
