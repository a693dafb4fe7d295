using System.Collections.Immutable;
using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Levels;
using ActorPhysics.Actors.Outbox;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Replicas.Paging;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Actors.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Bft;
using ActorPhysics.Hosting.Capacity;
using ActorPhysics.Hosting.Causal;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Diagnostics;
using ActorPhysics.Hosting.Fitness;
using ActorPhysics.Hosting.Founding;
using ActorPhysics.Hosting.Loops;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Scrubbing;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;
using ControlDesk = ActorPhysics.Actors.ControlPlane.ControlDesk;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>
/// What a node does, in every host: it hosts replicas, serves requests and admin calls, reports to the config group, delivers effects and finishes
/// abandoned transactions. Used on the loop, once that runs. See docs/design/group-loops.md for who may touch a replica.
/// </summary>
internal sealed class NodeCore : ISupervisionListener, IReportRoad, IDisposable
{
    private readonly EffectDeliverers[] _deliverers;
    private readonly LinkNotifier _links;
    private readonly TransactionWarden _warden;
    private readonly ReplicaReplacer _replacer;
    private readonly ForcedRecovery _recovery;
    private IDisposable? _crashWatch;

    /// <param name="registered">The application's deliverers. They take precedence over <paramref name="configured"/>.</param>
    /// <param name="configured">The deliverers that the settings name.</param>
    /// <exception cref="NodeStartException">A group cannot be founded as configured.</exception>
    public NodeCore(NodeOptions options, LocalNode local, StateMachineRegistry machines, EffectDeliverers registered, EffectDeliverers configured, NodePorts ports)
    {
        (Options, Local, Machines, Ports) = (options, local, machines, ports);
        Catalog = new MachineCatalog(options, machines, ports.StoreFolder, ports.Store);
        StartupChecks.Run(options, Catalog, ports.Logger);
        Origins = new GroupOrigins(options, ports.Registry);
        LogCache = new LogCache(options.Limits.LogCacheBytes, ports.Pool);
        Capacity = new CapacityMonitor(options, ports.DataFolder, ports.Resources, ports.Logger);
        Fitness = new FitnessWatch(this);
        Directory = new NodeDirectory(this);
        Replicas = new ReplicaManager(this);
        Foundings = new LocalFoundings(this);
        FoundingConsent = new FoundingConsent(this);
        FoundingWatch = new FoundingWatch(this);
        Causal = new CausalSpaces(this);
        Byzantine = new BftGroups(this);
        Startup = new StagedStart(this);
        PoisonedPeers = new PoisonedPeers(this);
        DeclaredSpaces = new DeclaredSpaces(this);
        ExpectedShards = new ExpectedShards(this);
        Status = new StatusReporter(this);
        Metrics = new NodeMetrics(this);
        Evidence = new EvidenceCollector(this);
        Audit = new StateAudit(this);
        Router = new RequestRouter(this);
        Requests = new NodeRequests(this);
        Assignments = new AssignmentClient(Requests, options.Config.Group, () => Directory.Nodes.Select(node => node.Node).OrderBy(node => node != Id));
        Levels = new LevelRequests(new LevelHost(local.Cluster, Id, Loop, Requests, Random, Replicas.ActorOf, Router.Respond, options.Limits.MaxCommandBytes));
        Inbox = new PeerInbox(Replicas, Metrics);
        _links = new LinkNotifier(Loop, Replicas);
        _recovery = new ForcedRecovery(this);
        _replacer = new ReplicaReplacer(Id, Loop, Requests, Replicas, Replicas);
        _warden = new TransactionWarden(
            Loop,
            Requests,
            options.Config.Group,
            options.Transactions.InDoubtAfter,
            () => Replicas.WithTransactions.Select(Replicas.ActorOf).OfType<ReplicaActor>(),
            () => Directory.Nodes.Select(node => node.Node).OrderBy(node => node != Id));

        var supervisor = new Supervisor(this);
        _deliverers = [registered, configured];
        Policies = NodePolicies.Of(this, registered);
        Failures = new FailureLog(Loop, Logger) { Listener = ports.OnFailure };
        IEffectCarrier carrier = ports.Effects?.Carrier
            ?? new EffectCarrier(Loop, registered, configured, options.Effects.Timeout, ports.Time)
            {
                TimeoutOf = to => Policies.Of(to).Timeout,
                ProxyRetries = to => Policies.Of(to).ProxyRetries,
                Watch = ports.WatchAttempt,
            };
        carrier = new ReportingCarrier(carrier, Failures, Policies);
        Writes = new WriteTelemetry(options.OwnNode.Name, Metrics.CommitDuration, carrier, Loop, Clock);
        Outboxes = new OutboxDesk(Loop, supervisor, Policies, new OutboxHost(Id, Requests, Writes) { Failures = Failures }, Random);
        Backups = new BackupHandler(this);
        Importer = new BackupImporter(options, ports);
        Archive = ArchiveWatch.IsWanted(options) ? new ArchiveWatch(this) : null;
        Capacity.Policies = Policies;
        Admin = new AdminRequests(this, _recovery, _replacer);
        if (Origins.TryFind(options.Config.Group, out GroupOrigin? config) && (options.Node.TakesReplicas || ConfigFounders.Contains(Id)))
        {
            Reporter = NewReporter(config);
            ConfigPolicy policy = options.ConfigPolicy ?? options.Config.ToPolicy(DeclaredSpaces.ToCreate);
            Control = new ControlDesk(
                config.Id,
                policy with { HasBackup = options.Cluster.RestoreFrom is not null },
                ActorSettings.WithDefaults(new ActorName($"{options.OwnNode.Name}/config-actor"), ports.ConfigLoop, supervisor),
                Reporter,
                new ConfigHost(Id, Requests, Directory, Clock)
                {
                    MoveGivenUp = (move, reason) => NodeLog.MoveGivenUp(Logger, move.Id.ToString(), move.Move.Group.ToString(), reason),
                })
            {
                // After a forced recovery the survivor is the only founder.
                GrowsConfigGroup = () =>
                    options.Config.AutoGrow && Origins.TryFind(config.Id, out GroupOrigin? now) && now.Founding.Members.Length < Growth.Copies,
            };
        }

        Catalog.ClaimStore();
    }

    public NodeOptions Options { get; }

    public LocalNode Local { get; }

    public StateMachineRegistry Machines { get; }

    public MachineCatalog Catalog { get; }

    public NodePorts Ports { get; }

    public PausePoints Pauses { get; } = new();

    public NodeId Id => Local.Node;

    public IEventLoop Loop => Ports.Loop;

    /// <summary>Null if all replicas run on the thread of <see cref="Loop"/>.</summary>
    public NodeLoop? Loops => Ports.Loop as NodeLoop;

    public ILogger Logger => Ports.Logger;

    public ReplicaRegistry Registry => Ports.Registry;

    public IRandomSource Random => Ports.Random;

    /// <summary>The time of day for everything that runs on this node. It is also a <see cref="TimeProvider"/>.</summary>
    public NodeClock Clock => Ports.Clock;

    public ClockWatch ClockWatch => field ??= new ClockWatch(this);

    public FitnessWatch Fitness { get; }

    public LeaderFitness LeaderFitness => field ??= new LeaderFitness(this);

    public Scrubber Scrubber => field ??= new Scrubber(this);

    public CapacityMonitor Capacity { get; }

    public ClientPressure ClientPressure { get; } = new();

    public LogCache LogCache { get; }

    public GroupOrigins Origins { get; }

    public NodeDirectory Directory { get; }

    public ReplicaManager Replicas { get; }

    public LocalFoundings Foundings { get; }

    public FoundingConsent FoundingConsent { get; }

    public FoundingWatch FoundingWatch { get; }

    public CausalSpaces Causal { get; }

    public BftGroups Byzantine { get; }

    /// <summary>See <see cref="HostedReplica.Leading"/>.</summary>
    public IEnumerable<ReplicaActor> Leaders => AllReplicas().Select(replica => replica.Leading).OfType<ReplicaActor>();

    public BirthRecorder Births { get; } = new();

    public StagedStart Startup { get; }

    public PoisonedPeers PoisonedPeers { get; }

    public DeclaredSpaces DeclaredSpaces { get; }

    public ExpectedShards ExpectedShards { get; }

    public StatusReporter Status { get; }

    public NodeMetrics Metrics { get; }

    public EvidenceCollector Evidence { get; }

    public StateAudit Audit { get; }

    /// <summary>The names to which this node can deliver effects.</summary>
    public string[] Destinations => Ports.Effects?.Destinations ?? [.. _deliverers.SelectMany(each => each.Names).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    public DestinationPolicies Policies { get; }

    public FailureLog Failures { get; }

    public WriteTelemetry Writes { get; }

    public RequestRouter Router { get; }

    public AdminRequests Admin { get; }

    public BackupHandler Backups { get; }

    public BackupImporter Importer { get; }

    /// <summary>Null without continuous backup.</summary>
    public ArchiveWatch? Archive { get; }

    public NodeRequests Requests { get; }

    public RelayHandler Relays => field ??= new RelayHandler(this);

    public AssignmentClient Assignments { get; }
    public LevelRequests Levels { get; }

    public PeerInbox Inbox { get; }

    public OutboxDesk Outboxes { get; }

    public IEntityRuntime? Entities => AttachedEntities ??= Ports.Entities?.Attach(this);

    /// <summary>Null until something has needed <see cref="Entities"/>.</summary>
    public IEntityRuntime? AttachedEntities { get; private set; }

    /// <summary>Null without a config group, and on a node that neither takes replicas from it nor is one of its founders.</summary>
    public NodeReporter? Reporter { get; }

    /// <inheritdoc cref="ForcedRecovery.ClusterRecoveredAt"/>
    public MonotonicTime? ClusterRecoveredAt => _recovery.ClusterRecoveredAt;

    /// <summary>Null until the node begins an orderly stop.</summary>
    public LeadershipHandover? Handover { get; set; }

    public bool IsStopping => Handover is not null;

    /// <inheritdoc cref="Reporter"/>
    public ControlDesk? Control { get; }

    private ImmutableArray<NodeId> ConfigFounders => Options.MembersOf(Options.Groups.First(group => group.Id == Options.Config.Group));

    /// <summary>Who this process is in handshakes and in its status.</summary>
    public static LocalNode NewRun(NodeOptions options) => new(
        GroupPlan.ClusterOf(options.Cluster),
        options.Node.Id,
        new ProcessRun(new SystemRandomSource().NextBits() | 1),
        $"{UpgradePolicy.Product} {typeof(NodeCore).Assembly.GetName().Version}",
        VersionRange.Supported);

    /// <summary>The replicas of all kinds.</summary>
    /// <param name="only">One group, or <c>default</c> for all.</param>
    public IEnumerable<HostedReplica> AllReplicas(GroupId only = default) => (only == default ? Replicas.All : Replicas.Find(only) is { } line ? [line] : [])
        .Concat(Byzantine.Members.Concat<HostedReplica>(Causal.Replicas).Where(replica => only == default || replica.Id == only));

    /// <summary>Starts the replicas that the host has added, and connects to the other nodes.</summary>
    /// <param name="since">Since when no earlier process of this node can have run; null if that is unknown.</param>
    /// <exception cref="TransportConfigurationException">An address in the settings cannot be used.</exception>
    public void Start(MonotonicTime? since)
    {
        _crashWatch = Ports.Entities?.WatchCrashes(this);
        Capacity.Start();
        Directory.Open();
        Startup.Begin(since);
        Reporter?.Start();
        _warden.Start();
        Audit.Start();
        _replacer.Start();
        Causal.Start();
        Byzantine.Start();
        PoisonedPeers.Start();
        DeclaredSpaces.Start();
        ExpectedShards.Start();
        FoundingWatch.Start();
        FoundingConsent.Start();
        ClockWatch.Start();
        Fitness.Start();
        Archive?.Start();
        Scrubber.Start();

        // A host whose links start out as up reports no connection.
        foreach (NodeId peer in Directory.Others.Where(Ports.Network.IsConnected))
        {
            _recovery.OnPeerConnected(peer);
        }
    }

    /// <summary>
    /// How long <see cref="DrainCallsAsync"/> can take, with the cancellation of the calls that outlast their time.
    /// </summary>
    public static TimeSpan DrainLimitOf(NodeOptions options) => options.Effects.DrainTimeout + TimeSpan.FromSeconds(5);

    /// <summary>The first step of an orderly stop. Call it on the loop. It ends in time even if the loop does not go on.</summary>
    public async Task DrainCallsAsync()
    {
        if (AttachedEntities is { } entities)
        {
            Task drain = entities.DrainCallsAsync().WaitAsync(DrainLimitOf(Options), Ports.Time);
            await drain.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void OnPeerConnected(NodeId node)
    {
        _links.Notify(node, connected: true);
        _recovery.OnPeerConnected(node);
    }

    public void OnPeerDisconnected(NodeId node, string reason)
    {
        _links.Notify(node, connected: false);
        Fitness.Peers.Forget(node);
        Requests.OnLinkLost(node, reason);
    }

    /// <summary>Runs <paramref name="work"/> on the worker, then <paramref name="then"/> on the loop, with the exception if there was one.</summary>
    public void RunBlocking(Action work, Action<Exception?> then) => Ports.Worker.Start(new BlockingJob(work, then), Loop);

    public void ActorFailed(ActorFailure failure)
    {
        new LoggingSupervisionListener(Logger).ActorFailed(failure);
        Control?.ActorFailed(failure.Actor);
    }

    public void Dispose()
    {
        _crashWatch?.Dispose();
        Backups.Dispose();
        Importer.Dispose();
        Capacity.Dispose();
        Audit.Dispose();
        Metrics.Dispose();
        Catalog.Dispose();
    }

    bool IReportRoad.TrySend(NodeId node, string address, byte[] report, TimeSpan patience, Action<PeerAnswer> answer)
    {
        if (node != Id && !Ports.Network.IsConnected(node) && Requests.Detours.ViaOf(node) == default)
        {
            return Ports.Network.TryIntroduce(node, Directory.DialAddressOf(node, address), report, patience, answer);
        }

        Requests.Ask(node, Options.Config.Group, RequestKind.NodeReport, report, patience, answer);
        return true;
    }

    void IReportRoad.Trouble(string detail)
    {
        if (detail.Length > 0)
        {
            NodeLog.ReportNotTaken(Logger, detail);
        }
    }

    private NodeReporter NewReporter(GroupOrigin config) => new(
        Loop,
        new ReportingNode(
            Id,
            Options.OwnNode.Name,
            Options.OwnNode.Address.ToString(),
            new ZoneName(Options.Node.Zone),
            Options.Node.TakesReplicas ? Options.Node.Weight : NodeReport.NoWeight),
        Options.Config.ReportInterval,
        Directory,
        new ReportGuard(this, this),
        [.. config.Founding.Members.Select(member => member.Node)],
        () => Replicas.All.Where(group => group is { RetiredBecause: null, Actor: not null }).Select(group => new ReportedReplica(group.Actor!, group.Commands)))
    {
        IsConnected = peer => Ports.Network.IsConnected(peer),
        DeclinesLeaders = LeaderFitness.DeclinesAll,
        DiskRoomBytes = () => Capacity.Reading.DiskRoomBytes,
        IsOnProbation = () => Fitness.IsOnProbation,
        IsAbsent = () => Fitness.IsAsGoodAsDown,
        HasWrongClock = () => ClockWatch.IsOutvoted,
        DeclinedGroups = () => LeaderFitness.UnfitGroupsOf(this),
        Shards = Options.Node.TakesReplicas ? ExpectedShards : null,
    };
}
