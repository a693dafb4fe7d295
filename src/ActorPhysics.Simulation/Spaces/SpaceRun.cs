using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Checking.Linearizability;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Specifications;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.StateMachines.Streams;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Bft;
using ActorPhysics.Simulation.Causal;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Simulation.Effects;
using ActorPhysics.Simulation.Levels;
using ActorPhysics.Simulation.Monitors;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Runs;
using ActorPhysics.Simulation.Spaces.Backups;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Spaces.Streams;
using ActorPhysics.Simulation.Spaces.Transactions;
using ActorPhysics.Simulation.Traces;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Simulation.Spaces;

/// <summary>
/// One run of a sharded space: many groups of the shipped replica actors on shared nodes, clients that route by key, shards that are split, merged and moved
/// under faults. Every group has the monitors of a run of one group; what goes beyond one group is judged by <see cref="SpaceJudge"/> over all their logs.
/// </summary>
internal sealed class SpaceRun : IClusterRun, IClientWorld
{
    private const long MostEvents = 5_000_000;

    // On a clock that drifts as far as a plan lets it.
    private static readonly TimeSpan SlowestMinute = TimeSpan.FromSeconds(90);

    private readonly SimulatedClient[] _clients;
    private readonly NodeId[] _configSeats = [];
    private readonly StateMachineRegistry _machines;
    private readonly SeededRandom _random;
    private readonly List<SimulatedNode> _inService;
    private readonly SpaceGroups _groups;
    private readonly LevelWorld? _levels;
    private readonly RollingDeployment? _deployment;
    private readonly ReplicaCounts? _counts;
    private readonly AutomaticGrowth? _growth;
    private ulong _operations;
    private bool _draining;

    internal SpaceRun(SpacePlan plan, ITraceWriter? trace)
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
        Entities = plan.Entities?.Invoke(this);
        _machines = Entities?.Machines ?? new StateMachineRegistry().Add(ConfigMachine.Definition).Add(Machine);
        if (plan.HasSecondStreamSpace && Entities is null)
        {
            _machines.Add(StreamMachine.Definition);
        }

        Cluster = new SimulatedCluster(this, Events, world, _random, trace, _groups.Find);
        _inService = [.. Nodes.Take(plan.Nodes)];
        if (plan.Control is null)
        {
            Map = _groups.FoundSpace();
        }
        else
        {
            _configSeats = [.. _groups.DrawSeats(plan.Control.Voters).Select(seat => Nodes[seat].Node)];
            NodeOptions options = SettingsOf(Nodes[0]);
            _groups.Of(GroupPlan.FoundingOf(options, options.Groups[0]), charter: null);
        }

        Clients = new ClientNetwork(Cluster, _random)
        {
            IsReliable = plan.HasReliableClients,
            Route = plan.Outage is null ? null : new SimulatedRoute(Events),
            ConfigGroup = Map is null ? ConfigGroup : new GroupId(uint.MaxValue),
            StandInConfig = Map is null ? null : () => new SpaceAnswer(new SpaceSummary(Space, SpaceSettings, SpaceStage.Serving, Map.Version, Map.Shards.Length), Map),
        };
        _clients = [.. Enumerable.Range(0, world.Clients.Count).Select(index => new SimulatedClient(index, world.Clients, KeyValueWorkload.Sharded, this, _random.Fork()))];
        Transactions = plan.Transactions is { } transactions ? new SpaceTransactions(this, transactions, SeededRandom.For(world.Seed, 13)) : null;
        _levels = world.Clients.Sessions == 0 ? null : new LevelWorld(this, world, KeyValueWorkload.Sharded) { Space = () => Driver!.Map?.Space };
        Faults = new SpaceFaults(this);
        Driver = plan.Control is { } driven ? new ConfigDriver(this, driven, _random.Fork()) : new ShardMover(this, _random.Fork());
        Replacements = plan.Replacements.IsEmpty ? null : new Replacements(this, (ConfigDriver)Driver, SeededRandom.For(world.Seed, 71));
        _deployment = plan.DeploymentAt is { } at ? new RollingDeployment(this, at, SeededRandom.For(world.Seed, 72)) : null;
        _counts = plan.ChangesReplicaCounts ? new ReplicaCounts(this, (ConfigDriver)Driver, SeededRandom.For(world.Seed, 154)) : null;
        _growth = plan.BeginsWithOneCopy ? new AutomaticGrowth(this, (ConfigDriver)Driver) : null;
        IWorldPart?[] parts =
        [
            Entities,
            Transactions,
            plan.StreamEntities > 0 || plan.HasSecondStreamSpace ? new StreamWorkload(this, SeededRandom.For(world.Seed, 24)) : null,
            plan.HasCausalSpace ? new CausalPart(this, SeededRandom.For(world.Seed, 81)) : null,
            plan.HasByzantineGroup ? new BftPart(this, SeededRandom.For(world.Seed, 82)) : null,
            Replacements,
            _deployment,
            _counts,
            _growth,
            plan.Backups > 0 ? new BackupOperator(this, (ConfigDriver)Driver, SeededRandom.For(world.Seed, 75)) : null,
            plan.HasArchive ? new ArchiveOperator(this, SeededRandom.For(world.Seed, 170)) : null,
            plan.HasSurge ? new Surge(this, SeededRandom.For(world.Seed, 192)) : null,
            new MistakenOrders(this, SeededRandom.For(world.Seed, 90)),
        ];
        Parts = [.. parts.OfType<IWorldPart>()];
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

    /// <summary>Null unless the space holds entities.</summary>
    internal EntityWorkload? Entities { get; }

    /// <summary>Null if the operator replaces nothing.</summary>
    internal Replacements? Replacements { get; }

    internal IReadOnlyList<IWorldPart> Parts { get; } = [];
    internal SpaceFaults Faults { get; }

    /// <summary>The nodes that have joined and are not turned off for good.</summary>
    internal IReadOnlyList<SimulatedNode> InService => _inService;

    /// <summary>The groups that are not over.</summary>
    internal IEnumerable<SimulatedGroup> Living => Groups.Where(group => Driver.IsLiving(group.Founding.Group));

    /// <summary>The state machine of the space.</summary>
    internal StateMachineDefinition Machine =>
        Plan.StreamEntities > 0 ? StreamMachine.Definition : EmittingMachine.Around(KeyValueWorkload.Sharded.Machine, Plan.Control is null ? 0 : Plan.World.EffectsPercent);

    /// <summary>The newest shard map that was published where anybody can look it up; null where the config group must be asked.</summary>
    internal ShardMap? Map { get; private set; }

    /// <summary>What the config group is asked to create.</summary>
    internal SpaceSettings SpaceSettings => new()
    {
        Name = Entities is null ? SpaceName : EntityEnvelope.Name,
        Specification = Entities is null ? "kv" : EntityEnvelope.Name,
        Storage = Plan.Storage,
        Sharding = Plan.Kind,
        InitialShards = Plan.Shards,
        InitialSplits = Plan.Kind == ShardingKind.Hash ? [] : [.. SpaceGroups.SplitsOf(Plan)],
        Replicas = Plan.Replicas,
        Quorums = Plan.MinInSync > 0 ? new Core.Quorums.AssignedShape(Plan.MinInSync) : Plan.Quorums,
        Witnesses = Plan.Witnesses,
    };

    /// <summary>What the settings of nodes ask for, so that no operator has to.</summary>
    internal IEnumerable<SpaceSettings> SpacesOfPolicy => Parts.SelectMany(part => part.Spaces).Prepend(SpaceSettings).Skip(Plan.Control!.IsOfPolicy ? 0 : 1);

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

    EntityWorkload? IClusterRun.Entities => Entities;

    private bool HasEvidence => _groups.HasEvidence;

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

    /// <summary>Starts a spare. Only its own settings name it.</summary>
    internal void Join(SimulatedNode spare)
    {
        _inService.Add(spare);
        spare.Start(ProcessVersion.Same);
    }

    /// <summary>Turns a node off for good.</summary>
    internal void Remove(SimulatedNode node)
    {
        _inService.Remove(node);
        node.Crash();
    }

    /// <summary>Reports what concerns no single group.</summary>
    internal void Report(Symptom symptom, string invariant, string detail) => First.Observatory.Report(symptom, invariant, detail);

    internal void Publish(ShardMap map) => Map = map;

    internal ulong NextOperationNumber() => ++_operations;

    internal void After(TimeSpan delay, Action happen) => Events.Plan(Events.Now + delay, happen);

    ulong IClientWorld.NextOperationNumber() => NextOperationNumber();

    PartAnchor IClientWorld.TargetOf(DrawnOperation operation) => new(SpaceName, default, SpaceKey.OfText(((KeyValueSpecification.KeyOperation)operation.Operation).Key));

    NodeOptions IClusterRun.SettingsOf(SimulatedNode node) => Parts.Aggregate(SettingsOf(node), (options, part) => part.Configure(options));

    SimulatedGroup IClusterRun.GroupOf(GroupOrigin origin) => _groups.Of(origin.Founding, origin.Charter);

    void IClusterRun.Applied(SimulatedReplica replica) => Transactions?.Look(replica);

    // After the event, when the config group's decisions have been read.
    void IClusterRun.Dropped(SimulatedReplica replica) => After(TimeSpan.Zero, () => HostingJudge.JudgeDropped(this, replica));

    void IClusterRun.Faulted(Exception fault) => First.Observatory.Thrown(fault);

    void IClusterRun.GaveUp(SimulatedNode node) => Faults.GaveUp(node);

    private SimulatedGroup First => _groups.All.First();

    /// <summary>Small steps make a copy of these small shards last long enough to meet faults.</summary>
    private int CopyStepRows => 16 << (2 * (int)(Plan.World.Seed % 4));

    private NodeOptions SettingsOf(SimulatedNode node)
    {
        NodeOptions options = SimulatedSettings.Of(Plan.World, node.Node, Nodes.Take(Plan.Nodes).Append(node).Distinct().Select(each => each.Node));
        return Plan.Control is not { } control ? options : options with
        {
            Node = options.Node with { JudgesFitness = Plan.JudgesFitness },
            Groups = [SimulatedSettings.Group(ConfigGroup, ConfigMachine.Name, ConfigMachine.Name, _configSeats)],
            Config = options.Config with { Group = ConfigGroup, ReportInterval = control.ReportInterval, AutoGrow = Plan.AutoGrow },
            ConfigPolicy = control.Policy with { Spaces = [.. SpacesOfPolicy], CopyStepRows = CopyStepRows },
            Handoffs = new HandoffSettings { PieceBytes = Plan.PieceBytes, MaxBytesPerSecond = control.CourierBytesPerSecond, MaxParcels = 2 },
            Transactions = Plan.Transactions is { } transactions ? new TransactionSettings { InDoubtAfter = transactions.InDoubtAfter } : options.Transactions,
        };
    }

    private void Play()
    {
        foreach (SimulatedNode node in InService)
        {
            node.Start(ProcessVersion.Same);
        }

        foreach (SimulatedClient client in _clients)
        {
            Events.Plan(Events.Now + _random.Exponential(Plan.World.Clients.ThinkTime), client.Begin);
        }

        Faults.PlanAll();
        Driver.PlanAll();
        foreach (IWorldPart part in Parts)
        {
            part.Start();
        }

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

    /// <summary>Lets the world go on until a condition holds. If it has not by the deadline, the judge names what is missing.</summary>
    private bool Await(Func<bool> condition, SpaceLife life, WorldTime deadline)
    {
        while (!HasEvidence && !condition())
        {
            if (Events.Now >= deadline)
            {
                life.Accuse();
                break;
            }

            Advance(Events.Now + TimeSpan.FromMilliseconds(50));
        }

        return !HasEvidence;
    }

    private bool Endure(Outage outage, ConfigDriver driver)
    {
        // An idle node may not have begun its pause yet, which would be a second fault.
        foreach (SimulatedNode node in Nodes)
        {
            node.Clock.StallAtNextLook = TimeSpan.Zero;
        }

        Replacements?.IsHeld = true;
        var life = new SpaceLife(this, _clients, driver, Events.Now);
        bool IsCalm() =>
            life.IsServed && driver.IsSound && Replacements?.UnderWay is null && _deployment?.Unfinished is null
            && _counts?.Unfinished is null && _growth?.Unfinished is null;
        if (Parts.OfType<Surge>().FirstOrDefault() is { } surge && Await(IsCalm, life, Events.Now + Plan.World.LivenessLimit))
        {
            surge.Endure(Advance);
        }

        if (Await(IsCalm, life, Events.Now + Plan.World.LivenessLimit))
        {
            outage.Endure(this, driver, _clients, span =>
            {
                Advance(Events.Now + span);
                return !HasEvidence;
            });
        }

        Replacements?.IsHeld = false;
        return !HasEvidence;
    }

    private void RequireLife()
    {
        Driver.Rest();
        Faults.Heal();
        if (Plan.Outage is { } outage && !Endure(outage, (ConfigDriver)Driver))
        {
            return;
        }

        WorldTime deadline = Events.Now + Plan.World.LivenessLimit;
        var life = new SpaceLife(this, _clients, Driver, Events.Now);
        _draining = Await(() => life.IsServed, life, deadline);
        if (!Await(() => life.IsSettled && _levels is not { IsIdle: false }, life, deadline))
        {
            return;
        }

        WorldTime healthDeadline = life.HasLostReplica ? WorldTime.Max(deadline, Events.Now + SlowestMinute) : deadline;
        if (!Await(() => life.HealthProblem is null && life.IsSettled, life, healthDeadline))
        {
            return;
        }

        Advance(Events.Now + Plan.World.CalmPhase);
        if (!HasEvidence)
        {
            life.RequireEqualStates();
            Cluster.Outside.Judge();
            foreach (IWorldPart part in Parts)
            {
                part.Finish();
            }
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
            evidence.AddRange(Plan.StreamEntities == 0 && Entities is null ? new SpaceJudge(this).Judge() : []);
            evidence.AddRange(Entities?.Budget.Excess is { } excess ? [excess] : []);
            evidence.AddRange(_levels is null ? [] : new LevelJudge(_levels).Judge(isSharded: true));
            Judgement order = OrderJudge.Judge(KeyValueWorkload.Sharded, History, SearchOptions.Default);
            evidence.AddRange(order.Evidence);
            undecided = order.Undecided;
            foreach (Judgement judged in Parts.Select(part => part.Judge()))
            {
                evidence.AddRange(judged.Evidence);
                undecided ??= judged.Undecided;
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
                    Entities?.Rounds.Answered ?? History.Operations.Count(operation => operation.Outcome == RecordedOutcome.Ok),
                    History.Operations.Count(operation => operation.Outcome == RecordedOutcome.Fail),
                    Entities?.Rounds.Unknown ?? History.Operations.Count(operation => operation.Outcome == RecordedOutcome.Unknown),
                    Faults.Counts.AddRange(Driver.Counts).AddRange(Parts.SelectMany(part => part.Counts)).Add("Redirection", Redirected).Add("SharedSession", SessionsShared)),
            },
            Groups = _groups.All.Count(),
            Handoffs = Driver.HandoffsDone,
            ReplicasMoved = Driver.ReplicasMoved,
            Redirected = Redirected,
            SessionsShared = SessionsShared,
        };
    }
}
