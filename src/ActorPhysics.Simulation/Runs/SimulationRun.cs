using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Effects;
using ActorPhysics.Simulation.Levels;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Traces;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Runs;

/// <summary>
/// One run of a plan: the shipped replica actors on simulated machines, clients, faults, and monitors that look after every step. First
/// everything that the plan says goes wrong; then a core of a quorum is healed and must come back to life (after FoundationDB's and TigerBeetle's
/// simulators).
/// </summary>
internal sealed class SimulationRun : IClusterRun, IClientWorld
{
    // A run has some ten thousand.
    private const long MostEvents = 3_000_000;

    /// <summary>By so much the time in which all must be well may grow while there is progress.</summary>
    private const int MostPatience = 10;
    private readonly SimulatedCluster _cluster;
    private readonly SimulatedGroup _group;
    private readonly StateMachineRegistry _machines;
    private readonly SimulatedClient[] _clients;
    private readonly ClientNetwork _clientNetwork;
    private readonly SeededRandom _random;
    private readonly FaultDriver _faults;
    private readonly IWorkload _workload;
    private readonly LevelWorld? _levels;
    private ulong _operations;
    private bool _draining;
    private WorldTime _healedAt = WorldTime.Never;

    private SimulationRun(SimulationPlan plan, IWorkload workload, ITraceWriter? trace)
    {
        Plan = plan;
        _workload = workload;
        _random = SeededRandom.For(plan.Seed, 2);
        Configuration = plan.Group.Configuration();
        Observatory = new Observatory(Events, Configuration) { Trace = trace };
        if (trace is TextTrace text)
        {
            text.Now = () => Events.Now;
        }

        History = new ClientHistory(Observatory.Trunk.Entries) { Executed = Observatory.Executed };
        _machines = new StateMachineRegistry().Add(EmittingMachine.Around(workload.Machine, plan.EffectsPercent));
        _group = new SimulatedGroup(Configuration, Observatory)
        {
            DifferingBuild = plan.DifferencesPercent == 0 ? null : new DifferingBuild(plan, isMended: () => _healedAt != WorldTime.Never),
        };
        _cluster = new SimulatedCluster(this, Events, plan, _random, trace, _ => _group);
        _clientNetwork = new ClientNetwork(_cluster, _random);
        _clients = [.. Enumerable.Range(0, plan.Clients.Count).Select(index => new SimulatedClient(index, plan.Clients, workload, this, _random.Fork()))];
        _levels = plan.Clients.Sessions == 0 ? null
            : new LevelWorld(this, plan, workload as KeyValueWorkload ?? throw new ArgumentException("Causal sessions need the key-value workload.", nameof(workload)));
        _faults = new FaultDriver(this, _cluster);
        Observatory.RoleTaken = (subject, role) =>
        {
            if (role == LineRole.Candidate)
            {
                _faults.StoodForElection(subject);
            }
        };
        if (plan.Group.Learners + plan.Group.Witnesses > 0)
        {
            Observatory.Marks.Mark(CoverageMark.NonVoter);
        }
    }

    internal EventQueue Events { get; } = new();
    internal SimulationPlan Plan { get; }
    internal GroupConfiguration Configuration { get; }
    internal Observatory Observatory { get; }
    internal ClientHistory History { get; }

    /// <summary>Until then clients only read.</summary>
    internal WorldTime LullUntil { get; set; }
    StateMachineRegistry IClusterRun.Machines => _machines;
    ClientNetwork IClientWorld.Clients => _clientNetwork;
    ClientHistory IClientWorld.History => History;
    IEnumerable<KeyValuePair<GroupId, Observatory>> IClientWorld.Observatories => [new(Configuration.Group, Observatory)];

    /// <summary>Runs the plan to its end, or to the first thing that goes wrong.</summary>
    public static SimulationResult Execute(SimulationPlan plan, IWorkload workload) => Execute(plan, workload, trace: null);

    /// <summary>As <see cref="Execute(SimulationPlan, IWorkload)"/>, and writes down what happens, for people.</summary>
    public static SimulationResult Execute(SimulationPlan plan, IWorkload workload, TextWriter log)
    {
        var trace = new TextTrace(log);
        return Execute(plan, workload, trace);
    }

    internal static SimulationResult Execute(SimulationPlan plan, IWorkload workload, ITraceWriter? trace)
    {
        ArgumentNullException.ThrowIfNull(plan);
        ArgumentNullException.ThrowIfNull(workload);
        var run = new SimulationRun(plan, workload, trace);
        return run.Execute();
    }

    /// <summary>Runs the plan until <paramref name="view"/> has seen enough, whatever the monitors find.</summary>
    [Experimental("APINTERNAL")]
    public static SimulationResult Watch(SimulationPlan plan, IWorkload workload, OperatorView view)
    {
        var run = new SimulationRun(plan, workload, trace: null);
        run.Observatory.OutsideVerdict = () => view.IsDone || run.Events.Happened >= MostEvents;
        run._cluster.Outside.Accepted = view.Record;
        view.Poll(run._cluster, () => run._healedAt == WorldTime.Never ? null : run._faults.Core);
        return run.Execute();
    }

    private SimulationResult Execute()
    {
        try
        {
            Events.RunIsolated(Play);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            // A user's state machine that cannot restore itself, say: as much a finding as what the monitors see.
            Observatory.Thrown(fault);
        }

        _cluster.Dispose();
        return Conclude();
    }

    private void Play()
    {
        foreach (SimulatedNode process in _cluster.Nodes.Take(Plan.Group.Nodes))
        {
            process.Start(ProcessVersion.Same);
        }

        foreach (SimulatedClient client in _clients)
        {
            Events.Plan(Events.Now + _random.Exponential(Plan.Clients.ThinkTime), client.Begin);
        }

        _faults.PlanAll();
        Advance(new WorldTime((long)Plan.FaultPhase.TotalMicroseconds));
        if (!Observatory.HasEvidence)
        {
            RequireLife();
        }
    }

    /// <summary>Lets the world go on until a moment, or until something went wrong.</summary>
    private void Advance(WorldTime until)
    {
        while (!Observatory.HasEvidence && Events.TryNext(until, out WorldEvent? next))
        {
            next!.Happen();
            if (Events.Happened == MostEvents)
            {
                Observatory.Report(Symptom.NoCommits, InvariantNames.Liveness, $"{MostEvents} events in {Events.Now} s: the group is busy with itself");
            }
        }
    }

    private void RequireLife()
    {
        _faults.Heal();
        LullUntil = default;
        _healedAt = Events.Now;
        LogIndex before = Observatory.Trunk.End.Index;
        WorldTime deadline = Events.Now + Plan.LivenessLimit;
        var life = new LivenessJudge(Observatory, _faults.Core, _clients, History, _healedAt, before);
        while (!life.IsServed && !Observatory.HasEvidence && Events.Now < deadline)
        {
            Advance(Events.Now + TimeSpan.FromMilliseconds(50));
        }

        _draining = true;

        // What is owed from here on can only become less.
        _ = life.HasProgressed();
        while (!(life.IsSettled && AreEffectsDone && _levels is not { IsIdle: false }) && !Observatory.HasEvidence && Events.Now < deadline)
        {
            Advance(Events.Now + TimeSpan.FromMilliseconds(50));
            if (Events.Now >= deadline && Events.Now < _healedAt + (Plan.LivenessLimit * MostPatience) && life.HasProgressed())
            {
                deadline = Events.Now + TimeSpan.FromSeconds(1);
            }
        }

        // Life may come back in the very last step: then there is nobody to accuse.
        if (Events.Now >= deadline && !(life.IsServed && life.IsSettled) && !Observatory.HasEvidence && (_workload as IVersionedWorkload)?.WaitsForRaise(History) != true)
        {
            life.Accuse();
            return;
        }

        if (!AreEffectsDone && !Observatory.HasEvidence)
        {
            Observatory.Report(Symptom.Unanswered, InvariantNames.Liveness, $"{(Events.Now - _healedAt).TotalSeconds:0.0} s after the healing there are still effects to be delivered");
            return;
        }

        Advance(Events.Now + Plan.CalmPhase);
        if (!Observatory.HasEvidence)
        {
            life.RequireEqualStates();
            _cluster.Outside.Judge();
        }
    }

    /// <summary>Whoever leads owes nothing to the outside world.</summary>
    private bool AreEffectsDone => _faults.Core.Any(subject => subject.Actor is { Role: LineRole.Leader, Outbox.Pending.IsEmpty: true });

    private SimulationResult Conclude()
    {
        _levels?.RecordForwardedWrites();
        Judgement judged = Judge();
        Evidence[] evidence = [.. Observatory.Evidence, .. judged.Evidence, .. _levels is null ? [] : new LevelJudge(_levels).Judge(isSharded: false)];
        int elections = Observatory.Elections;
        return new SimulationResult
        {
            Plan = Plan,
            TraceHash = Observatory.Hash.Value,
            Diagnosis = Diagnosis.Of(evidence),
            Undecided = judged.Undecided,
            SimulatedTime = Events.Now.SinceBeginning,
            Marks = Observatory.Marks,
            History = History,
            Counts = new SimulationCounts(
                Events.Happened,
                _cluster.Network.Sent,
                _cluster.Network.Dropped,
                _cluster.Network.Duplicated,
                History.Trunk.Count,
                elections,
                History.Operations.Count(operation => operation.Outcome == RecordedOutcome.Ok),
                History.Operations.Count(operation => operation.Outcome == RecordedOutcome.Fail),
                History.Operations.Count(operation => operation.Outcome == RecordedOutcome.Unknown),
                _faults.Counts),
        };
    }

    private Judgement Judge()
    {
        try
        {
            return _workload.Judge(History);
        }
        catch (Exception fault)
        {
            // The command that stopped a replica stops a model as well.
            Observatory.Thrown(fault);
            return new Judgement([]);
        }
    }

    NodeOptions IClusterRun.SettingsOf(SimulatedNode node) => SimulatedSettings.Of(Plan, node.Node, _cluster.Nodes.Select(each => each.Node)) with
    {
        Groups = [SimulatedSettings.Group(Configuration.Group, "main", _workload.Machine.Name, Configuration.Members.Select(member => member.Node))],
    };

    // Settings cannot found a group with witnesses, learners or a joint configuration.
    void IClusterRun.Prepare(NodeCore node) => node.Origins.All.Single().Founding = Configuration;

    SimulatedGroup IClusterRun.GroupOf(GroupOrigin origin) => _group;

    void IClusterRun.Applied(SimulatedReplica replica)
    {
        // The monitors look at the end of the turn.
    }

    void IClusterRun.Faulted(Exception fault) => Observatory.Thrown(fault);

    void IClusterRun.GaveUp(SimulatedNode node) => _faults.GaveUp(node);

    ulong IClientWorld.NextOperationNumber() => ++_operations;

    bool IClientWorld.MayBegin => !_draining;

    bool IClientWorld.MayWrite => Events.Now >= LullUntil;

    PartAnchor IClientWorld.TargetOf(DrawnOperation operation) => new("", Configuration.Group, default);
}
