using System.ComponentModel;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Effects;
using ActorPhysics.Simulation.Levels;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Network;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.Traces;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Runs;

/// <summary>
/// One run of a plan: the shipped replica actors on simulated machines, clients, faults, and monitors that look after every step. First
/// everything that the plan says goes wrong; then a core of a quorum is healed and must come back to life (after FoundationDB's and TigerBeetle's
/// simulators).
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SimulationRun : IProcessWorld, IClientWorld
{
    // A run has some ten thousand.
    private const long MostEvents = 3_000_000;

    /// <summary>By so much the time in which all must be well may grow while there is progress.</summary>
    private const int MostPatience = 10;
    private readonly SimulatedProcess[] _processes;
    private readonly SimulatedClient[] _clients;
    private readonly SimulatedNetwork _network;
    private readonly ClientNetwork _clientNetwork;
    private readonly WireTrip? _wire;
    private readonly SeededRandom _random;
    private readonly FaultDriver _faults;
    private readonly IWorkload _workload;
    private readonly LevelWorld? _levels;

    /// <summary>Who carries the effects of commands out; null where they have none.</summary>
    private readonly OutsideWorld? _outside;
    private ulong _operations;
    private ulong _operatorRequests;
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

        History = new ClientHistory(Observatory.Trunk.Entries);
        var settings = new ReplicaSettings(
            default, EmittingMachine.Around(workload.Machine, plan.EffectsPercent), SessionLimits.Default, plan.Options, IntakeBounds.Default with { MaximumBatchBytes = plan.MaximumIntakeBatchBytes }, KeptSnapshots: 2);
        _wire = plan.Network.Encodes ? new WireTrip() : null;
        _network = new SimulatedNetwork(Events, plan.Network, _random.Fork(), plan.Group.AllNodes, _wire is null ? null : Carry, (from, to, message) => _processes![to].Deliver(message, _processes[from].Node)) { Carried = trace is null ? null : trace.Carried };
        var group = new SimulatedGroup(Configuration, settings, Observatory)
        {
            LogCacheBytes = plan.LogCacheBytes,
            Admits = workload is IAdmittedWorkload,
            DifferingBuild = plan.DifferencesPercent == 0 ? null : new DifferingBuild(plan, isMended: () => _healedAt != WorldTime.Never),
        };
        _outside = plan.EffectsPercent == 0 ? null : new OutsideWorld(Events, SeededRandom.For(plan.Seed, 10), _ => Observatory);
        SeededRandom effects = SeededRandom.For(plan.Seed, 11);
        _processes =
        [
            .. Enumerable.Range(0, plan.Group.AllNodes).Select(index =>
                new SimulatedProcess(this, group, index, plan.Clocks[index], _random.Fork()) { Outside = _outside, Effects = effects.Fork() }),
        ];
        _clientNetwork = new ClientNetwork(Events, _network, plan.Network, _processes, _random) { Trace = trace };
        _clients = [.. Enumerable.Range(0, plan.Clients.Count).Select(index => new SimulatedClient(index, plan.Clients, workload, this, _random.Fork()))];
        _levels = plan.Clients.Sessions == 0 ? null
            : new LevelWorld(this, plan, _network, workload as KeyValueWorkload ?? throw new ArgumentException("Causal sessions need the key-value workload.", nameof(workload)));
        _faults = new FaultDriver(this, _processes, _network);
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
    EventQueue IProcessWorld.Events => Events;
    DiskWeather IProcessWorld.Disk => Plan.Disk;
    ClientNetwork IProcessWorld.Clients => _clientNetwork;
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
    internal static SimulationResult Watch(SimulationPlan plan, IWorkload workload, OperatorView view)
    {
        var run = new SimulationRun(plan, workload, trace: null);
        run.Observatory.OutsideVerdict = () => view.IsDone || run.Events.Happened >= MostEvents;
        run._outside?.Accepted = view.Record;
        view.Poll(run, run._processes, () => run._healedAt == WorldTime.Never ? null : run._faults.Core);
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

        return Conclude();
    }

    private void Play()
    {
        foreach (SimulatedProcess process in _processes.Take(Plan.Group.Nodes))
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

    private LineMessage Carry(int to, LineMessage message) =>
        _wire!.Carry(message, _processes[to].Actor?.Configurations ?? ConfigurationTrail.Of(Configuration));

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
        _outside?.IsHealed = true;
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
        if (Events.Now >= deadline && !(life.IsServed && life.IsSettled) && !Observatory.HasEvidence && (_workload as IAdmittedWorkload)?.WaitsForRaise(History) != true)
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
            _outside?.Judge();
        }
    }

    /// <summary>Whoever leads owes nothing to the outside world.</summary>
    private bool AreEffectsDone => _outside is null || _faults.Core.Any(subject => subject.Actor is { Role: LineRole.Leader, Outbox.Pending.IsEmpty: true });

    private SimulationResult Conclude()
    {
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
                _network.Sent,
                _network.Dropped,
                _network.Duplicated,
                History.Trunk.Count,
                elections,
                History.Operations.Count(operation => operation.Outcome == OperationOutcome.Ok),
                History.Operations.Count(operation => operation.Outcome == OperationOutcome.Fail),
                History.Operations.Count(operation => operation.Outcome == OperationOutcome.Unknown),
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

    bool IProcessWorld.IsConnected(int from, NodeId to) => !_network.IsCut(from, (int)to.Value - 1);

    void IProcessWorld.Send(SimulatedNode from, NodeId to, LineMessage message)
    {
        _wire?.AddsLaterField = from.Version == ProcessVersion.Later;
        _network.Send(from.Index, (int)to.Value - 1, message, from.Stall);
    }

    void IProcessWorld.ProcessEnded(SimulatedNode node) => _faults.Ended(node);

    void IProcessWorld.ProcessGaveUp(SimulatedNode node) => _faults.GaveUp(_processes[node.Index]);

    /// <summary>A name for something that an operator asks for.</summary>
    internal RequestToken NextOperatorRequest() => new(ProcessPorts.OperatorSource, ++_operatorRequests);

    ulong IClientWorld.NextOperationNumber() => ++_operations;

    bool IClientWorld.MayBegin => !_draining;

    bool IClientWorld.MayWrite => Events.Now >= LullUntil;

    PartAnchor IClientWorld.TargetOf(DrawnOperation operation) => new("", Configuration.Group, default);
}
