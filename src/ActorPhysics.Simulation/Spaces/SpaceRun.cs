using System.ComponentModel;
using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Actors.StateMachines.Streams;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Linearizability;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Effects;
using ActorPhysics.Simulation.Levels;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Spaces.Transactions;
using ActorPhysics.Simulation.Traces;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// One run of a sharded space: many groups of the shipped replica actors on shared nodes, clients that route by key, shards that are split, merged and moved
/// under faults. Every group has the monitors of a run of one group; what goes beyond one group is judged by <see cref="SpaceJudge"/> over all their logs.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SpaceRun : IClusterRun, IClientWorld
{
    private const long MostEvents = 5_000_000;
    private readonly SimulatedClient[] _clients;
    private readonly NodeId[] _configSeats = [];
    private readonly StateMachineRegistry _machines;
    private readonly SeededRandom _random;
    private readonly SpaceFaults _faults;
    private readonly SpaceGroups _groups;
    private readonly LevelWorld? _levels;
    private ulong _operations;
    private bool _draining;

    private SpaceRun(SpacePlan plan, ITraceWriter? trace)
    {
        Plan = plan;
        Trace = trace;
        if (trace is TextTrace text)
        {
            text.Now = () => Events.Now;
        }

        SimulationPlan world = plan.World;
        _random = SeededRandom.For(world.Seed, 7);
        _groups = new SpaceGroups(this, _random);
        _machines = new StateMachineRegistry().Add(ConfigMachine.Definition).Add(Machine);
        Cluster = new SimulatedCluster(this, Events, world, _random, trace, _groups.Find);
        if (plan.Control is null)
        {
            Map = _groups.FoundSpace();
        }
        else
        {
            _configSeats = [.. _groups.DrawSeats(plan.Control.Voters).Select(seat => Nodes[seat].Node)];
            NodeOptions options = SettingsOf(Nodes[0]);
            _groups.Of(GroupPlan.FoundingOf(options, options.Groups[0]), keys: null);
        }

        Clients = new ClientNetwork(Cluster, _random)
        {
            ConfigGroup = Map is null ? ConfigGroup : new GroupId(uint.MaxValue),
            StandInConfig = Map is null ? null : () => new SpaceAnswer(new SpaceSummary(Space, SpaceSettings, SpaceStage.Serving, Map.Version, Map.Shards.Length), Map),
        };
        _clients = [.. Enumerable.Range(0, world.Clients.Count).Select(index => new SimulatedClient(index, world.Clients, KeyValueWorkload.Sharded, this, _random.Fork()))];
        Transactions = plan.Transactions is { } transactions ? new SpaceTransactions(this, transactions, SeededRandom.For(world.Seed, 13)) : null;
        Streams = plan.StreamEntities > 0 ? new StreamWorkload(this, SeededRandom.For(world.Seed, 24)) : null;
        _levels = world.Clients.Sessions == 0 ? null : new LevelWorld(this, world, KeyValueWorkload.Sharded) { Space = () => Driver!.Map?.Space };
        _faults = new SpaceFaults(this);
        Driver = plan.Control is { } driven ? new ConfigDriver(this, driven, _random.Fork()) : new ShardMover(this, _random.Fork());
    }

    /// <summary>The space that all clients use.</summary>
    internal const string SpaceName = "space";

    internal static SpaceId Space => new(5);

    /// <summary>The group that runs the space, where one does.</summary>
    internal static GroupId ConfigGroup => new(1);

    internal EventQueue Events { get; } = new();
    internal SpacePlan Plan { get; }
    internal ITraceWriter? Trace { get; }
    internal ClientHistory History { get; } = new([]);
    internal SimulatedCluster Cluster { get; }
    internal IReadOnlyList<SimulatedNode> Nodes => Cluster.Nodes;
    internal SpaceGroups Directory => _groups;

    /// <summary>All groups, in the order of their names.</summary>
    internal IEnumerable<SimulatedGroup> Groups => _groups.All;

    internal ISpaceDriver Driver { get; }

    /// <summary>The transactions of the run; null where there are none.</summary>
    internal SpaceTransactions? Transactions { get; }

    /// <summary>The clients of a space of streams; null in a key-value space.</summary>
    internal StreamWorkload? Streams { get; }

    /// <summary>The state machine of the space.</summary>
    internal StateMachineDefinition Machine =>
        Plan.StreamEntities > 0 ? StreamMachine.Definition : EmittingMachine.Around(KeyValueWorkload.Sharded.Machine, Plan.Control is null ? 0 : Plan.World.EffectsPercent);

    /// <summary>The newest shard map that was published where anybody can look it up; null where the config group must be asked.</summary>
    internal ShardMap? Map { get; private set; }

    /// <summary>What the config group is asked to create.</summary>
    internal SpaceSettings SpaceSettings => new()
    {
        Name = SpaceName,
        Specification = "kv",
        Sharding = Plan.Kind,
        InitialShards = Plan.Shards,
        InitialSplits = Plan.Kind == ShardingKind.Hash ? [] : [.. SpaceGroups.SplitsOf(Plan)],
        Replicas = Plan.Replicas,
        Quorums = Plan.MinInSync > 0 ? new Core.Quorums.AssignedShape(Plan.MinInSync) : Core.Quorums.MajorityShape.Instance,
    };

    /// <summary>The second space of transactions, which nobody but them uses.</summary>
    internal SpaceSettings LedgerSpace => new() { Name = SpaceTransactions.Ledger, Specification = "kv", InitialShards = 2, Replicas = Plan.Replicas };

    /// <summary>What the settings of nodes ask for, so that no operator has to.</summary>
    internal IEnumerable<SpaceSettings> SpacesOfPolicy
    {
        get
        {
            if (Plan.Control!.IsOfPolicy)
            {
                yield return SpaceSettings;
            }

            if (Plan.Transactions is not null)
            {
                yield return LedgerSpace;
            }
        }
    }

    /// <summary>Another space, which comes and goes.</summary>
    internal SpaceSettings OtherSpace => new() { Name = "other", Specification = "kv", InitialShards = 2, Replicas = Plan.Replicas };

    /// <summary>Whether a client may ask for something new.</summary>
    internal bool MayBegin => !_draining;

    internal ClientNetwork Clients { get; }
    ClientNetwork IClientWorld.Clients => Clients;
    ClientHistory IClientWorld.History => History;
    bool IClientWorld.MayBegin => MayBegin;
    IEnumerable<KeyValuePair<GroupId, Observatory>> IClientWorld.Observatories => Groups.Select(group => KeyValuePair.Create(group.Founding.Group, group.Observatory));
    private int Redirected => _clients.Sum(client => client.Redirected);
    private int SessionsShared => _clients.Sum(client => client.SessionsShared);
    internal CoverageMarks Marks { get; } = new();
    StateMachineRegistry IClusterRun.Machines => _machines;

    private bool HasEvidence => _groups.All.Any(group => group.Observatory.HasEvidence);

    /// <summary>Runs the plan to its end, or to the first thing that goes wrong.</summary>
    public static SpaceResult Execute(SpacePlan plan) => Execute(plan, trace: null);

    /// <summary>As the other, and writes down what happens, for people.</summary>
    public static SpaceResult Execute(SpacePlan plan, TextWriter log) => Execute(plan, new TextTrace(log));

    private static SpaceResult Execute(SpacePlan plan, ITraceWriter? trace)
    {
        ArgumentNullException.ThrowIfNull(plan);
        var run = new SpaceRun(plan, trace);
        try
        {
            run.Events.RunIsolated(run.Play);
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            run.First.Observatory.Thrown(fault);
        }

        run.Cluster.Dispose();
        return run.Conclude();
    }

    internal SimulatedGroup? Find(GroupId group) => _groups.Find(group);

    internal IEnumerable<SimulatedReplica> ReplicasOf(GroupId group) => Nodes.Select(node => node.Find(group)).OfType<SimulatedReplica>();

    /// <summary>Of those that lead, the one of the highest epoch.</summary>
    internal SimulatedReplica? LeaderOf(GroupId group) =>
        ReplicasOf(group).Where(replica => replica is { Actor.IsStopped: false, Subject.Role: LineRole.Leader }).MaxBy(replica => replica.Actor!.Epoch);

    internal void Publish(ShardMap map) => Map = map;

    internal ulong NextOperationNumber() => ++_operations;

    internal void After(TimeSpan delay, Action happen) => Events.Plan(Events.Now + delay, happen);

    ulong IClientWorld.NextOperationNumber() => NextOperationNumber();

    PartAnchor IClientWorld.TargetOf(DrawnOperation operation) => new(SpaceName, default, SpaceKey.OfText(((KeyValueSpecification.KeyOperation)operation.Operation).Key));

    NodeOptions IClusterRun.SettingsOf(SimulatedNode node) => SettingsOf(node);

    SimulatedGroup IClusterRun.GroupOf(GroupOrigin origin) => _groups.Of(origin.Founding, origin.Charter?.Keys);

    void IClusterRun.Applied(SimulatedReplica replica) => Transactions?.Look(replica);

    void IClusterRun.Faulted(Exception fault) => First.Observatory.Thrown(fault);

    void IClusterRun.GaveUp(SimulatedNode node) => _faults.GaveUp(node);

    private SimulatedGroup First => _groups.All.First();

    private NodeOptions SettingsOf(SimulatedNode node)
    {
        NodeOptions options = SimulatedSettings.Of(Plan.World, node.Node, Nodes.Select(each => each.Node));
        return Plan.Control is not { } control ? options : options with
        {
            Groups = [SimulatedSettings.Group(ConfigGroup, ConfigMachine.Name, ConfigMachine.Name, _configSeats)],
            Config = options.Config with { Group = ConfigGroup, ReportInterval = control.ReportInterval },
            ConfigPolicy = control.Policy with { Spaces = [.. SpacesOfPolicy] },
            Handoffs = new HandoffSettings { PieceBytes = Plan.PieceBytes, MaxBytesPerSecond = control.CourierBytesPerSecond, MaxParcels = 2 },
            Transactions = Plan.Transactions is { } transactions ? new TransactionSettings { InDoubtAfter = transactions.InDoubtAfter } : options.Transactions,
        };
    }

    private void Play()
    {
        foreach (SimulatedNode node in Nodes)
        {
            node.Start(ProcessVersion.Same);
        }

        foreach (SimulatedClient client in _clients)
        {
            Events.Plan(Events.Now + _random.Exponential(Plan.World.Clients.ThinkTime), client.Begin);
        }

        _faults.PlanAll();
        Driver.PlanAll();
        Transactions?.PlanAll();
        Streams?.Start();
        Advance(new WorldTime((long)Plan.World.FaultPhase.TotalMicroseconds));
        if (!HasEvidence)
        {
            RequireLife();
        }
    }

    /// <summary>Lets the world go on until a moment, or until something went wrong.</summary>
    private void Advance(WorldTime until)
    {
        while (!HasEvidence && Events.TryNext(until, out WorldEvent? next))
        {
            next!.Happen();
            Driver.Watch();
            if (Events.Happened == MostEvents)
            {
                First.Observatory.Report(Symptom.NoCommits, InvariantNames.Liveness, $"{MostEvents} events in {Events.Now} s: the space is busy with itself");
            }
        }
    }

    private void RequireLife()
    {
        Driver.Rest();
        _faults.Heal();
        WorldTime deadline = Events.Now + Plan.World.LivenessLimit;
        var life = new SpaceLife(this, _clients, Driver, Events.Now);
        while (!life.IsServed && !HasEvidence && Events.Now < deadline)
        {
            Advance(Events.Now + TimeSpan.FromMilliseconds(50));
        }

        _draining = true;
        while (!(life.IsSettled && _levels is not { IsIdle: false }) && !HasEvidence && Events.Now < deadline)
        {
            Advance(Events.Now + TimeSpan.FromMilliseconds(50));
        }

        if (Events.Now >= deadline && !(life.IsServed && life.IsSettled) && !HasEvidence)
        {
            life.Accuse();
            return;
        }

        Advance(Events.Now + Plan.World.CalmPhase);
        if (!HasEvidence)
        {
            life.RequireEqualStates();
            Cluster.Outside.Judge();
        }
    }

    private SpaceResult Conclude()
    {
        (Driver as ConfigDriver)?.Judge();
        _levels?.RecordForwardedWrites();
        List<Evidence> evidence = [.. _groups.All.SelectMany(group => group.Observatory.Evidence)];
        string? undecided = null;
        try
        {
            evidence.AddRange(Streams is null ? new SpaceJudge(this).Judge() : []);
            evidence.AddRange(_levels is null ? [] : new LevelJudge(_levels).Judge(isSharded: true));
            Judgement order = OrderJudge.Judge(KeyValueWorkload.Sharded, History, SearchOptions.Default);
            evidence.AddRange(order.Evidence);
            undecided = order.Undecided;
            if (Transactions?.Judge() is { } isolation)
            {
                evidence.AddRange(isolation.Evidence);
                undecided ??= isolation.Undecided;
            }
        }
        catch (Exception fault) when (fault is not OutOfMemoryException)
        {
            First.Observatory.Thrown(fault);
            evidence.AddRange(First.Observatory.Evidence);
        }

        ulong hash = 0;
        foreach (SimulatedGroup group in _groups.All)
        {
            hash = ulong.RotateLeft(hash, 1) ^ group.Observatory.Hash.Value;
            Marks.Add(group.Observatory.Marks);
        }

        return new SpaceResult
        {
            Plan = Plan,
            Outcome = new SimulationResult
            {
                Plan = Plan.World,
                TraceHash = hash,
                Diagnosis = Diagnosis.Of(evidence),
                Undecided = undecided,
                SimulatedTime = Events.Now.SinceBeginning,
                Marks = Marks,
                History = History,
                Counts = new SimulationCounts(
                    Events.Happened,
                    Cluster.Network.Sent,
                    Cluster.Network.Dropped,
                    Cluster.Network.Duplicated,
                    _groups.All.Sum(group => group.Observatory.Trunk.Entries.Count),
                    _groups.All.Sum(group => group.Observatory.Elections),
                    History.Operations.Count(operation => operation.Outcome == OperationOutcome.Ok),
                    History.Operations.Count(operation => operation.Outcome == OperationOutcome.Fail),
                    History.Operations.Count(operation => operation.Outcome == OperationOutcome.Unknown),
                    _faults.Counts.AddRange(Driver.Counts).AddRange(Transactions?.Counts ?? Streams?.Counts ?? []).Add("Redirection", Redirected).Add("SharedSession", SessionsShared)),
            },
            Groups = _groups.All.Count(),
            Handoffs = Driver.HandoffsDone,
            ReplicasMoved = Driver.ReplicasMoved,
            Redirected = Redirected,
            SessionsShared = SessionsShared,
        };
    }
}
