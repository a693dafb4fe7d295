using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Runs;

/// <summary>A cluster without line groups, for the runs of one causal space or one Byzantine group. They draw their own faults.</summary>
internal sealed class BareCluster : IClusterRun
{
    private static readonly TimeSpan MeanDownTime = TimeSpan.FromMilliseconds(200);

    private readonly Tally _tally = new();
    private readonly List<Evidence> _evidence = [];
    private readonly string _invariant;
    private readonly SeededRandom _random;
    private readonly Func<NodeOptions, NodeOptions> _configure;

    /// <param name="invariant">Names the evidence.</param>
    public BareCluster(string invariant, SimulationPlan plan, SeededRandom random, Func<NodeOptions, NodeOptions> configure)
    {
        (_invariant, _random, _configure) = (invariant, random, configure);
        Cluster = new SimulatedCluster(this, Events, plan with { Clocks = [.. Enumerable.Repeat(new ClockPlan(default, 0, default), plan.Group.AllNodes)] }, random, trace: null, static _ => null);
        Clients = new ClientNetwork(Cluster, random) { IsReliable = true, Misdirects = false };
    }

    public EventQueue Events { get; } = new();
    public SimulatedCluster Cluster { get; }
    public ClientNetwork Clients { get; }
    public StateMachineRegistry Machines { get; } = new StateMachineRegistry().Add(KvMachine.Definition);
    public bool IsClean => _evidence.Count == 0;

    /// <summary>At each start, a node's wall clock is ahead by up to this.</summary>
    public required TimeSpan ClockSpread { get; init; }

    public required TimeSpan LongestFault { get; init; }

    public void After(TimeSpan delay, Action happen) => Events.Plan(Events.Now + delay, happen);

    public void Count(string what) => _tally.Add(what);

    public void Report(Symptom symptom, string detail) => _evidence.Add(new Evidence(symptom, _invariant, detail, Events.Now.SinceBeginning));

    public void Faulted(Exception fault) => Report(Symptom.InvariantThrown, fault.ToString());

    public void Start(SimulatedNode node)
    {
        if (!node.IsRunning)
        {
            node.Clock.WallOffset = _random.Between(TimeSpan.Zero, ClockSpread);
            node.Start(ProcessVersion.Same);
        }
    }

    public void Restart(SimulatedNode node, Action? whileDown = null)
    {
        node.Crash();
        whileDown?.Invoke();
        After(_random.Exponential(MeanDownTime), () => Start(node));
    }

    public (int From, int To)[] LinksOf(SimulatedNode node) => [.. Cluster.Nodes.SelectMany(other => new[] { (node.Index, other.Index), (other.Index, node.Index) })];

    public void Cut((int From, int To)[] links) => Array.ForEach(links, link => Cluster.Network.Cut(link.From, link.To));

    public void CutForAWhile((int From, int To)[] links)
    {
        Cut(links);
        After(_random.Between(TimeSpan.Zero, LongestFault), () => Cluster.Links.Mend(links));
    }

    public void ForAWhile(Action<bool> set)
    {
        set(true);
        After(_random.Between(TimeSpan.Zero, LongestFault), () => set(false));
    }

    /// <summary>Plans so many faults, of the first kind and of about two in three of the others.</summary>
    public void PlanFaults<TSite>(IEnumerable<(string Name, Action<TSite> Inject)> kinds, TSite[] sites, int count, TimeSpan within)
    {
        (string Name, Action<TSite> Inject)[] drawn = [.. kinds.Where((_, index) => index == 0 || !_random.OneIn(3))];
        for (; count > 0; count--)
        {
            (string name, Action<TSite> inject) = _random.Pick(drawn);
            Count(name);
            After(_random.Between(TimeSpan.Zero, within), () => inject(_random.Pick(sites)));
        }
    }

    public void Heal()
    {
        Cluster.Network.Heal();
        Cluster.Links.Healed();
    }

    /// <summary>Lets the world go on until the condition holds at the end of a step, or something has gone wrong.</summary>
    public void RunUntil(Func<bool> isOver, TimeSpan step)
    {
        while (IsClean && !isOver())
        {
            for (WorldTime end = Events.Now + step; IsClean && Events.TryNext(end, out WorldEvent? next);)
            {
                next!.Happen();
            }
        }
    }

    public void Play(Action play)
    {
        try
        {
            Events.RunIsolated(play);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            Faulted(fault);
        }

        Cluster.Dispose();
    }

    public SimulationResult Conclude(ulong hash, int messages, int committed, int elections, (int Ok, int Failed, int Unknown) calls) => new()
    {
        Plan = Cluster.Plan,
        TraceHash = hash,
        Diagnosis = Diagnosis.Of(_evidence),
        SimulatedTime = Events.Now.SinceBeginning,
        Marks = new CoverageMarks(),
        History = new ClientHistory([]),
        Counts = new SimulationCounts(
            Events.Happened, messages, Cluster.Network.Dropped, MessagesDuplicated: 0, committed, elections, calls.Ok, calls.Failed, calls.Unknown, _tally.Counts),
    };

    NodeOptions IClusterRun.SettingsOf(SimulatedNode node) => _configure(SimulatedSettings.Of(Cluster.Plan, node.Node, Cluster.Nodes.Select(each => each.Node).Distinct()));

    SimulatedGroup IClusterRun.GroupOf(GroupOrigin origin) => throw new InvalidOperationException($"{origin.Id} is a line group");

    void IClusterRun.Applied(SimulatedReplica replica)
    {
        // Only line replicas call this.
    }

    void IClusterRun.GaveUp(SimulatedNode node) => Restart(node);
}
