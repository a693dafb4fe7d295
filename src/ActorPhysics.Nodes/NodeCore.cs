using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Machines.Effects;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Export;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Bft;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Causal;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Nodes.Fitness;
using ActorPhysics.Nodes.Founding;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Levels;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Transactions;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Scrubbing;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes;

/// <summary>
/// What a node does, in every host: it hosts replicas, serves requests and admin calls, reports to the config group, delivers effects and finishes
/// abandoned transactions. Used on the loop, once that runs. See docs/design/group-loops.md for who may touch a replica.
/// </summary>
[Experimental("APINTERNAL")]
public sealed class NodeCore : ISupervisionListener, IReportRoad, IDisposable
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
    internal NodeCore(NodeOptions options, LocalNode local, StateMachineRegistry machines,
        EffectDeliverers registered, EffectDeliverers configured, NodePorts ports)
    {
        (Options, Local, Machines, Ports) = (options, local, machines, ports);
        JobPace = new JobPace(ClientPressure);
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
        DeliveryMeter? deliveries =
            options.Metrics.Enabled ? new(Metrics.Meter, new RecentEnds(() => Clock.WallTime), Destinations) : null;
        Failures = new FailureLog(Loop, Logger) { Listener = ports.OnFailure, Deliveries = deliveries };
        IEffectCarrier carrier = ports.Effects?.Carrier
            ?? new EffectCarrier(Loop, registered, configured, options.Effects.Timeout, ports.Time)
            {
                TimeoutOf = to => Policies.Of(to).Timeout,
                ProxyRetries = to => Policies.Of(to).ProxyRetries,
                Watch = ports.WatchAttempt,
            };
        carrier = new ReportingCarrier(carrier, Failures, deliveries, Policies);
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
            Control = new ControlRequestDesk(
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

    internal LocalNode Local { get; }

    public StateMachineRegistry Machines { get; }

    internal MachineCatalog Catalog { get; }

    internal NodePorts Ports { get; }

    internal PausePoints Pauses { get; } = new();

    public NodeId Id => Local.Node;

    public IEventLoop Loop => Ports.Loop;

    /// <summary>Null if all replicas run on the thread of <see cref="Loop"/>.</summary>
    internal NodeLoop? Loops => Ports.Loop as NodeLoop;

    public ILogger Logger => Ports.Logger;

    internal ReplicaRegistry Registry => Ports.Registry;

    internal IRandomSource Random => Ports.Random;

    /// <summary>The time of day for everything that runs on this node. It is also a <see cref="TimeProvider"/>.</summary>
    internal NodeClock Clock => Ports.Clock;

    internal ClockWatch ClockWatch => field ??= new ClockWatch(this);

    internal FitnessWatch Fitness { get; }

    internal LeaderFitness LeaderFitness => field ??= new LeaderFitness(this);

    internal Scrubber Scrubber => field ??= new Scrubber(this);

    internal CapacityMonitor Capacity { get; }

    internal ClientPressure ClientPressure { get; } = new();

    internal JobPace JobPace { get; }

    internal LoopWaits Waits => field ??= new LoopWaits(Ports.Sensors.Waits);

    internal LogCache LogCache { get; }

    internal GroupOrigins Origins { get; }

    internal NodeDirectory Directory { get; }

    internal ReplicaManager Replicas { get; }

    internal LocalFoundings Foundings { get; }

    internal FoundingConsent FoundingConsent { get; }

    internal FoundingWatch FoundingWatch { get; }

    internal CausalSpaces Causal { get; }

    internal BftGroups Byzantine { get; }

    /// <summary>See <see cref="HostedReplica.Leading"/>.</summary>
    internal IEnumerable<ReplicaActor> Leaders => AllReplicas().Select(replica => replica.Leading).OfType<ReplicaActor>();

    internal BirthRecorder Births { get; } = new();

    internal StagedStart Startup { get; }

    internal PoisonedPeers PoisonedPeers { get; }

    internal DeclaredSpaces DeclaredSpaces { get; }

    internal ExpectedShards ExpectedShards { get; }

    internal StatusReporter Status { get; }

    internal NodeMetrics Metrics { get; }

    internal EvidenceCollector Evidence { get; }

    internal StateAudit Audit { get; }

    /// <summary>The names to which this node can deliver effects.</summary>
    public string[] Destinations => Ports.Effects?.Destinations ?? [.. _deliverers.SelectMany(each => each.Names).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    internal DestinationPolicies Policies { get; }

    internal FailureLog Failures { get; }

    internal WriteTelemetry Writes { get; }

    internal RequestRouter Router { get; }

    internal AdminRequests Admin { get; }

    internal BackupHandler Backups { get; }

    internal BackupImporter Importer { get; }

    /// <summary>Null without continuous backup.</summary>
    internal ArchiveWatch? Archive { get; }

    internal NodeRequests Requests { get; }

    internal RelayHandler Relays => field ??= new RelayHandler(this);

    internal AssignmentClient Assignments { get; }
    internal LevelRequests Levels { get; }

    internal PeerInbox Inbox { get; }

    internal OutboxDesk Outboxes { get; }

    internal IEntityRuntime? Entities => AttachedEntities ??= Ports.Entities?.Attach(this);

    /// <summary>Null until something has needed <see cref="Entities"/>.</summary>
    internal IEntityRuntime? AttachedEntities { get; private set; }

    /// <summary>Null without a config group, and on a node that neither takes replicas from it nor is one of its founders.</summary>
    internal NodeReporter? Reporter { get; }

    /// <inheritdoc cref="ForcedRecovery.ClusterRecoveredAt"/>
    public MonotonicTime? ClusterRecoveredAt => _recovery.ClusterRecoveredAt;

    /// <summary>Null until the node begins an orderly stop.</summary>
    internal LeadershipHandover? Handover { get; set; }

    public bool IsStopping => Handover is not null;

    /// <inheritdoc cref="Reporter"/>
    internal ControlRequestDesk? Control { get; }

    private ImmutableArray<NodeId> ConfigFounders => Options.MembersOf(Options.Groups.First(group => group.Id == Options.Config.Group));

    /// <summary>Who this process is in handshakes and in its status.</summary>
    internal static LocalNode NewRun(NodeOptions options) => new(
        GroupPlan.ClusterOf(options.Cluster),
        options.Node.Id,
        new ProcessRun(new SystemRandomSource().NextBits() | 1),
        $"{UpgradePolicy.Product} {typeof(NodeCore).Assembly.GetName().Version}",
        VersionRange.Supported);

    /// <summary>The replicas of all kinds.</summary>
    /// <param name="only">One group, or <c>default</c> for all.</param>
    internal IEnumerable<HostedReplica> AllReplicas(GroupId only = default) =>
        (only == default ? Replicas.All : Replicas.Find(only) is { } line ? [line] : [])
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
            Options.Node.TakesReplicas ? Options.Node.Weight : HostingReport.NoWeight),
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
