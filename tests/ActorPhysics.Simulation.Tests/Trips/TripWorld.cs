using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Simulation.Spaces.Entities;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Simulation.Tests.Spaces;
using ActorPhysics.Simulation.Workloads;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Tests.Trips;

/// <summary>
/// Three nodes that run entities, where only the way between two nodes takes time. So the duration of a call is a count of round trips.
/// Nodes and shards are numbered from 0. Each node has a replica of each shard, and node N leads shard N.
/// </summary>
internal sealed class TripWorld(StagedWorld stage)
{
    public const int Size = 3;

    public static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(10);

    private int _lastId;

    public StagedWorld Stage => stage;

    /// <summary>The own client of node 0.</summary>
    public EntityClient Client => ClientOf(0);

    private SpaceRun Run => stage.Run;

    private ShardMap Map => Run.Driver.Map!;

    /// <param name="effects">Stand-ins for other systems, which are reached in no time.</param>
    public static void Play(
        Action<StateMachineRegistry> register,
        Action<TripWorld> plot,
        EffectDeliverers? effects = null,
        Func<SpacePlan, SpacePlan>? adjust = null,
        IServiceProvider? services = null)
    {
        StateMachineRegistry machines = StateMachineRegistry.WithBuiltIns();
        register(machines);
        SpacePlan plan = NewPlan() with { Entities = run => new Application(run, machines, effects ?? new EffectDeliverers(), services) };
        var world = new TripWorld(new StagedWorld(new SpaceRun(adjust?.Invoke(plan) ?? plan, trace: null)));
        using SimulatedCluster cluster = world.Run.Cluster;
        cluster.Events.RunIsolated(() =>
        {
            world.Start();
            plot(world);
        });
    }

    public EntityClient ClientOf(int node) => ((EntityHost)Run.Nodes[node].Process!.Core.Ports.Entities!).Client;

    public GroupId GroupOf(int shard) => Map.Shards[shard].Group;

    /// <summary>How many entries the shard's leader has applied.</summary>
    public ulong EntriesOf(int shard) => Run.LeaderOf(GroupOf(shard))!.Actor!.Progress.Applied.Index.Value;

    /// <summary>Returns an unused id in a shard.</summary>
    /// <param name="type">The registered name of the entity's class.</param>
    public string NewId(string type, int shard)
    {
        do
        {
            _lastId++;
        }
        while (!Map.Owns(GroupOf(shard), SpaceKey.OfText($"{type}/e{_lastId}")));
        return $"e{_lastId}";
    }

    public void MoveLeader(int shard, int node)
    {
        Run.LeaderOf(GroupOf(shard))!.Node.TransferLeadership(GroupOf(shard), Run.Nodes[node].Node);
        stage.Until(() => Run.LeaderOf(GroupOf(shard))?.Node.Index == node);
        Settle();
    }

    /// <summary>Starts a call in a turn of the node whose client it uses.</summary>
    public TTask Begin<TTask>(Func<TTask> call, int node = 0)
        where TTask : Task
    {
        TTask? task = null;
        Run.Nodes[node].Act(() => task = call());
        stage.Until(() => task is not null);
        return task!;
    }

    public T Await<T>(Func<Task<T>> call, int node = 0) => stage.Await(Begin(call, node));

    /// <summary>The round trips until a call of node 0 returns. A client's first call to a shard also has to find the leader.</summary>
    /// <param name="until">Counts until this holds instead, and lets the call end afterwards.</param>
    public double Count(Func<Task> call, Func<bool>? until = null)
    {
        Settle();
        WorldTime began = Run.Events.Now;
        Task task = Begin(call);
        stage.Until(until ?? (() => task.IsCompleted));
        double trips = (Run.Events.Now.SinceBeginning - began.SinceBeginning) / RoundTrip;
        stage.Until(() => task.IsCompleted);
        task.GetAwaiter().GetResult();
        return Math.Round(trips, 1);
    }

    /// <summary>Lets the work end that earlier calls have left behind.</summary>
    public void Settle()
    {
        bool isOver = false;
        Run.After(RoundTrip * 12, () => isOver = true);
        stage.Until(() => isOver);
    }

    private static SpacePlan NewPlan()
    {
        SimulationPlan world = Calm.Plan(seed: 1, new GroupShape(Size)) with
        {
            Network = Calm.Network with { Latency = RoundTrip / 2, Encodes = true },
            Disk = new DiskWeather(TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero),
            Clients = Calm.Clients with { Count = 0, AttemptTimeout = TimeSpan.FromSeconds(2) },

            // Heartbeats are rare, so that a wait for one shows in the count.
            Options = new LineOptions
            {
                HeartbeatInterval = TimeSpan.FromMilliseconds(400),
                LeaseDuration = TimeSpan.FromMilliseconds(800),
                ElectionTimeoutMinimum = TimeSpan.FromSeconds(1),
                ElectionTimeoutMaximum = TimeSpan.FromSeconds(2),
            },
        };
        var policy = new ConfigPolicy { Plans = false };
        var control = new ControlPlan(Size, TimeSpan.FromMilliseconds(500), IsOfPolicy: true, policy, CourierBytesPerSecond: 1 << 20, Changes: []);
        return new SpacePlan(world, ShardingKind.Hash, Shards: Size, Replicas: Size, Changes: [], PieceBytes: 256 * 1024, control)
        {
            HasReliableClients = true,
            Storage = StateStorage.Memory,
        };
    }

    private void Start()
    {
        Run.InService.ToList().ForEach(node => node.Start(ProcessVersion.Same));
        stage.Until(() => Run.Driver.Map?.Shards.All(shard => Run.LeaderOf(shard.Group) is not null) == true);
        stage.Pass(TimeSpan.FromSeconds(2));
        for (int shard = 0; shard < Map.Shards.Length; shard++)
        {
            MoveLeader(shard, shard % Size);
        }

        // A read that meets a heartbeat on its way waits for that, so the counts depend on this offset.
        stage.Pass(TimeSpan.FromMilliseconds(1030));
    }

    private sealed class Application(SpaceRun run, StateMachineRegistry machines, EffectDeliverers effects, IServiceProvider? services)
        : EntityWorkload(run, SeededRandom.For(1, 1))
    {
        public override StateMachineRegistry Machines => machines;

        public override IServiceProvider? Services => services;

        public override EffectDeliverers Effects => effects;

        public override bool IsInstant => true;

        public override NodeOptions Configure(NodeOptions options) => options with { Effects = NodeOptions.Default().Effects };

        public override Judgement Judge() => new([]);

        protected override Task RoundAsync(EntityClient client) => Task.CompletedTask;

        protected override Task CheckAsync(EntityClient client) => Task.CompletedTask;
    }
}
