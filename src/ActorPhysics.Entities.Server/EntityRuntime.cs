using System.Runtime.CompilerServices;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Activities;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Progress;
using ActorPhysics.Entities.Server.Attempts;
using ActorPhysics.Entities.Server.Crashes;
using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Reads;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Sweeps;
using ActorPhysics.Entities.Types;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Entities.Server;

/// <summary>
/// What a node's <see cref="EntityShard"/>s share, in every host, and the node loop's way to them. See docs/design/entities.md.
/// </summary>
internal sealed class EntityRuntime : IEntityRuntime, ITimerTarget
{
    private readonly ConditionalWeakTable<HostedGroup, EntityShard> _shards = [];
    private readonly ConditionalWeakTable<ReplicaActor, ShardScheduler> _schedulers = [];
    private readonly NodeCore _node;
    private readonly SplitMix64 _versions;
    private readonly ConsumerReports _consumers;
    private readonly AbsentConsumers _absent;
    private readonly RecentEnds _failedRequests;
    private readonly LargePartitions _partitions;

    /// <param name="client">Delivers timers, messages and answers.</param>
    /// <param name="runHandlers">Runs user code later, off the loop. It may block.</param>
    public EntityRuntime(NodeCore node, IServiceProvider? services, EntityClient client, Action<Action> runHandlers)
    {
        EntityCaller caller = client.Caller;
        _node = node;
        _versions = new SplitMix64(node.Random.NextBits());
        Types = EntityTypes.Of(node.Machines);
        Services = new HandlerServices(services, node.Clock) { Flows = FlowHost.For(caller.Runtime, Types, node.Logger), Entities = client };
        RunHandlers = runHandlers;
        States = new StateCache(node.Options.Store.ActiveStateBytes ?? StateCache.DefaultBytes);
        Caller = caller;
        caller.MayBeLimited = node.Capacity.IsLimitedByKey;
        Readers = new ShardReaders(node, this);
        caller.Local = Readers.For(caller);
        Claims = new ClaimClient(node, caller, Readers);
        Crashes = client.Crashes;
        Names = client.Names;
        Names.Run = Claims.RunAsync;
        _consumers = new ConsumerReports(caller);
        _absent = new AbsentConsumers(node, this, _consumers);
        caller.Meter = node.Options.Metrics.Enabled ? new(node.Metrics.Meter, NodeMetrics.Seconds, Types, new RecentCalls(caller.Clock)) : null;
        _failedRequests = new RecentEnds(() => node.Clock.WallTime);
        if (node.Options.Metrics.Enabled)
        {
            caller.Client.GetCore().Failures.Listener = reason => _failedRequests.Add("", EndKind.Failed, reason);
        }

        Deliverer = new EntityDeliverer(caller, Types);
        Attempts = new AttemptRunner(node, client);
        Drain = new CallDrain(node, this);
        Replies = new ReplySender(node);
        Log = new HandlerLog(node);
        PlanCacheExpiry();
        new StateSweep(node, this).Start();
        _partitions = new LargePartitions(node, this);
        _partitions.Start();
        Schedules = [.. Types.Schedules.Select(each => new ScheduleDeclaration(node, this, each.Key, each.Value.Times))];
        Array.ForEach(Schedules, schedule => schedule.Start());
        Build = ApplicationBuild.Describe(Types.All.Select(type => type.Class.Assembly));
        if (!Services.Flows.IsSimulated)
        {
            HandlerThreads.Shared.Shortages.Add(node.Logger);
            _absent.Start();
        }
    }

    public ScheduleDeclaration[] Schedules { get; }

    public string Build { get; }

    public EntityCaller Caller { get; }
    public ClaimClient Claims { get; }
    public CrashGuard Crashes { get; }

    public Storms Storms { get; } = new();

    public StoredNames Names { get; }
    public EntityDeliverer Deliverer { get; }
    public AttemptRunner Attempts { get; }
    public CallDrain Drain { get; }

    public bool DeclinesLeaders => Drain.DeclinesLeaders;

    public EntityTypes Types { get; }
    public StateCache States { get; }
    public ShardReaders Readers { get; }
    public HandlerServices Services { get; }
    public ReplySender Replies { get; }
    public PieceBuffers ProgressBuffers { get; } = new();
    public HandlerLog Log { get; }
    public Action<Action> RunHandlers { get; }

    /// <summary>The node loop.</summary>
    public IEventLoop Loop => _node.Loop;

    public RequestRefusal? Accept(HostedGroup group, in ClientRequest request, RequestToken token) =>
        request.Kind == RequestKind.Entity ? ShardOf(group).Accept(request, token) : ShardOf(group).Progress.Accept(request, token);

    public void OnReplicaMoved(ReplicaActor replica)
    {
        if (!_schedulers.TryGetValue(replica, out ShardScheduler? scheduler))
        {
            scheduler = new ShardScheduler(_node, this, replica);
            _schedulers.Add(replica, scheduler);
        }

        scheduler.OnReplicaMoved();
        Readers.Update(replica.Group);

        // So the first caller does not wait for it, and a rolling deployment of a renamed type stops at its first
        // node.
        if (replica.HasCaughtUp)
        {
            _ = Names.Check();
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        States.DropUnused();
        PlanCacheExpiry();
    }

    /// <summary>Has the shard's scheduler read the time of day now, and not only within a second.</summary>
    public void WakeScheduler(ReplicaActor replica) => SchedulerOf(replica)?.Post();

    /// <summary>Null unless the replica is a shard's.</summary>
    public ShardScheduler? SchedulerOf(ReplicaActor replica) => _schedulers.TryGetValue(replica, out ShardScheduler? scheduler) ? scheduler : null;

    public Task DrainCallsAsync() => Drain.RunAsync();

    public IShardCalls CallsOf(ReplicaActor replica) => new ShardCalls(
        replica.Machine<EntityMachine>().Tables,
        queue => _schedulers.TryGetValue(replica, out ShardScheduler? scheduler) ? scheduler.ClaimsOf(queue) : [],
        _node.Policies,
        _node.Id,
        _node.Clock.WallTime);

    public byte[] EncodeSchemas() => EntityRequests.Encode(new Schemas
    {
        Rows = { Types.All.Select(type => type.Schema) },
        Rules = Services.Entities!.Rules.Describe(),
    });

    public byte[] EncodeActivity()
    {
        NodeActivity activity = Caller.Meter?.Recent.Read() ?? new NodeActivity();
        activity.Consumers.Add(_consumers.Read());
        activity.SetAside.Add(CrashReports.RowsOf(Crashes.Evidence));
        activity.Deliveries.Add(_node.Failures.Deliveries?.Recent.Read() ?? []);
        activity.FailedRequests.Add(_failedRequests.Read());
        activity.Incarnation = _node.Local.Run.Value;
        activity.OpenAttempts = (uint)Drain.OpenAttempts;
        activity.IsStopping = Drain.HasBegun;
        activity.HasToldMessages = _node.Ports.HasToldMessages?.Invoke() == true;
        return EntityRequests.Encode(activity);
    }

    public void OnConsumersReported(ReadActivity report)
    {
        _consumers.Add(report);
        _absent.Enrol(report.Consumers.Select(ConsumerId.Of));
    }

    public IEnumerable<NodeProblem> FindStalls(bool showsData) =>
        _consumers.FindProblems(showsData).Concat(_absent.Problems)
            .Concat(CrashReports.ProblemsOf(Crashes.Evidence, showsData))
            .Concat(_partitions.FindProblems(showsData))
            .Concat(Storms.FindProblems(_node.Loop.Now))
            .Concat(BlockedReports.ProblemsOf(Crashes.Blocked, showsData))
            .Concat(Names.FindProblems().Select(problem => new NodeProblem(problem, BlocksReadiness: true)));

    /// <summary>Random, so that no version comes back after a deletion or a restore. Callable on any loop.</summary>
    public ulong NewVersion()
    {
        lock (_versions)
        {
            return _versions.Next() | 1;
        }
    }

    /// <summary>Reads the local replica's store. Null unless this node leads the group and the store works. On the node loop.</summary>
    public T? ReadShard<T>(GroupId group, Func<EntityTables, T?> read)
        where T : class => Pause(group) is { } hosted ? ShardOf(hosted).Read(read) : null;

    /// <summary>As the other overload, for a read that may wait for the disk. The result may come later.</summary>
    public void ReadShard<T>(GroupId group, Func<EntityTables, T?> read, Action<T?> then)
        where T : class
    {
        if (Pause(group) is { } hosted)
        {
            ShardOf(hosted).AfterPrefetch(tables => read(tables), Loop, () => then(ReadShard(group, read)));
        }
        else
        {
            then(null);
        }
    }

    /// <summary>Hands the local replica a command. On the node loop, which also gets the answer: at once if there is no replica.</summary>
    public void TellShard(GroupId group, CommandKind kind, byte[] payload, Action<PeerAnswer> answer)
    {
        if (Pause(group) is not { } hosted)
        {
            answer(PeerAnswer.Failed(ResponseOutcome.NoSuchGroup, "no replica of that group lives here"));
            return;
        }

        hosted.Local.Command(kind, payload, given => GroupLoop.TellNode(given, each =>
        {
            _node.Loops?.Pause();
            answer(each);
        }));
    }

    /// <summary>Null if the group has no replica here. On the node loop.</summary>
    public EntityShard? FindShard(GroupId group) => Pause(group) is { } hosted ? ShardOf(hosted) : null;

    private void PlanCacheExpiry() => Loop.SetTimer(Loop.Now + (_node.Options.Entities.ErasureDeadline / 3), this, tag: 0);

    private HostedGroup? Pause(GroupId group)
    {
        _node.Loops?.Pause();
        return _node.Replicas.Find(group) is { Actor: not null } hosted ? hosted : null;
    }

    private EntityShard ShardOf(HostedGroup group) =>
        _shards.GetOrAdd(group, static (hosted, runtime) => new EntityShard(runtime, hosted), this);
}
