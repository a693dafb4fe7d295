using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Akka.Clients;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Effects;
using ActorPhysics.Akka.Groups;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Nodes.Upgrade;
using ActorPhysics.Akka.Remoting;
using ActorPhysics.Akka.Spaces;
using ActorPhysics.Client;
using ActorPhysics.Client.Recovery;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Wire.Machines;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace ActorPhysics.Akka;

/// <summary>
/// The ActorPhysics node of an actor system. It hosts the local replicas and reaches every group of the cluster. Get it with
/// <see cref="PhysicsSetupExtensions.GetActorPhysics"/>.
/// </summary>
public sealed class PhysicsNode : IExtension, IMonitoredNode
{
    /// <summary>The node's actor is <c>/user/actorphysics</c>.</summary>
    public const string ActorName = "actorphysics";

    private static readonly TimeSpan Nearby = TimeSpan.FromSeconds(5);

    private readonly ExtendedActorSystem _system;
    private readonly ConcurrentDictionary<string, Lazy<IActorRef>> _actors = new(StringComparer.Ordinal);
    private readonly SystemClient _client;
    private readonly EntityHost _entities;
    private readonly ArchiveHost? _archive;
    private readonly FoundingRules _rules;
    private readonly IActorRef _actor;
    private readonly IActorRef? _joiner;
    private readonly IActorRef? _splitDetector;
    private readonly TaskCompletionSource<bool> _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string _clusterSplit = "";

    internal PhysicsNode(ExtendedActorSystem system, PhysicsSetup setup)
    {
        _system = system;
        TransportGuard.Start(system);
        system.Settings.InjectTopLevelFallback(Plugins.NodeDefaults.For(system.Settings).WithFallback(PhysicsSettings.ReferenceFor(system.Settings.Config)));
        Settings = PhysicsSettings.Read(system.Settings.Config);
        setup.Complete?.Invoke(setup, system);
        SystemChecks.Run(system, Settings);
        HeartbeatReplies.MoveOffPool(system);
        RestoreSettings.CheckClusterId(Settings.Options);
        SingleNode = SingleNodeGuard.StartIfNeeded(system, Settings);
        NodeDiscovery.StartIfConfigured(system, Settings.Options);
        if (!setup.IsInMemory)
        {
            HostedNode.CheckStrayOptions(system);
            DataDirectory.CheckArchive(system, Settings);
            DataDirectory.Prepare(system, Settings);
            Wal.OtherStoreCheck.Run(system, Settings);
        }

        if (Settings.Journal == Wal.WalSettings.Plugin)
        {
            DataDirectory.CheckLog(system);
            Settings = Settings with { Wal = Wal.WalStore.Open(system, Settings, setup.Time) };
        }
        else if (system.Settings.Setup.Get<Persistence.DatabaseSetup>() is { HasValue: true } databases)
        {
            Settings = Settings with { SqliteJournal = databases.Value.Apply(system, Settings) };
        }

        StorageFailed = Settings.Wal?.Failure ?? Persistence.RollbackCheck.LossOf(system) ?? new TaskCompletionSource<string>().Task;
        _rules = new FoundingRules(Settings.Options);
        (PhysicsSettings settings, FoundingRules rules, TaskCompletionSource<bool> started, TaskCompletionSource ended) = (Settings, _rules, _started, _ended);
        IServiceProvider? services = HostedNode.FindServices(system);
        var backlogs = new Ordering.Backlogs();
        var findings = new HostFindings(
            () => _clusterSplit,
            () => StorageFailure ?? SingleNode?.Conflict,
            () => !backlogs.AreEmpty,
            setup.IsInMemory ? Deployment.None : NewStore.DeploymentOf(services));

        // The node's actor and the client need each other, and the actor may ask first.
        var client = new TaskCompletionSource<ActorPhysicsClient>();
        EntityHost entities = _entities = new EntityHost(setup.Machines, services, () => client.Task.Result);
        var clock = new NodeClock(setup.Time) { MayStandStill = setup.IsInMemory && setup.Time != TimeProvider.System };
        Props actor = Props.Create(() => new NodeActor(settings, setup, clock, entities, rules, findings, started, ended));
        _actor = system.ActorOf(actor.WithDispatcher(PhysicsDispatcher.Id), ActorName);
        _client = new SystemClient(system, Settings, _actor, clock);
        client.SetResult(Client);
        Transactions = Client.TransactionsBy(new ClientTransactionCarrier(Client, isPatient: true));
        string? data = Settings.Wal?.Folder ?? Settings.SqliteJournal?.FilePath;
        _archive = ArchiveWatch.IsWanted(Settings.Options) ? new ArchiveHost(Settings.Options, data, Client, WithArchiveWatchAsync) : null;
        _ = CloseClientAsync();
        _ = NodeExit.Of(system).FailAfterAsync(_ended.Task, "the node's actor has stopped");
        Stop = new NodeStop(
            this, system, _actor, _ended.Task, backlogs, () => _archive?.FinishAsync() ?? Task.CompletedTask);
        Stop.AddPhases();
        if (system.Settings.HasCluster)
        {
            Action<string> report = finding => _clusterSplit = finding;
            _joiner = system.SystemActorOf(Props.Create<ClusterJoiner>(settings).WithDeploy(Deploy.Local), ClusterJoiner.ActorName);
            _splitDetector = ClusterJoiner.MayHoldReplicas(settings) ? system.SystemActorOf(Props.Create<SplitDetector>(this, report).WithDeploy(Deploy.Local), SplitDetector.ActorName) : null;
        }
    }

    public PhysicsSettings Settings { get; }

    /// <summary>Completes, with the reason, when the node's storage has stopped until a restart.</summary>
    [Experimental("APINTERNAL")]
    public Task<string> StorageFailed { get; }

    /// <summary>How long the node's own phases of an orderly stop can take together.</summary>
    [Experimental("APINTERNAL")]
    public TimeSpan StopLimit => Stop.Limit;

    internal NodeStop Stop { get; }

    internal SystemClient SystemClient => _client;

    internal string? StorageFailure => StorageFailed.IsCompleted ? StorageFailed.Result : null;

    /// <summary>
    /// The full client of the cluster, over Akka messages: status, admin calls, snapshot reads, scans and the typed clients. Its node addresses are those
    /// of Akka.Remote. It lives as long as the actor system; disposing it does nothing.
    /// </summary>
    public ActorPhysicsClient Client => _client.Client;

    /// <summary>The cluster's entities.</summary>
    public EntityClient Entities => _entities.Client;

    /// <summary>Runs transactions across groups and spaces.</summary>
    public TransactionClient Transactions { get; }

    /// <summary>Completes when the journal has passed its checks and the configured groups are recovered.</summary>
    /// <exception cref="Persistence.JournalUnfitException">The journal cannot keep replicas.</exception>
    /// <exception cref="PhysicsConfigurationException">A group cannot be as it is configured, or the settings contradict the stored data.</exception>
    public Task Started => _started.Task;

    /// <summary>Null if no other member of an Akka cluster can conflict with this node.</summary>
    internal SingleNodeGuard? SingleNode { get; }

    Hosting.Configuration.NodeOptions IMonitoredNode.Options => Settings.Options;

    ActorPhysicsClient IMonitoredNode.Client => Client;

    string? IMonitoredNode.StorageFailure => StorageFailure;

    /// <summary>The actor that takes <see cref="StrongWrite"/> and <see cref="GroupRead"/> for a group and answers with <see cref="OperationReply"/>.</summary>
    public Task<IActorRef> GroupAsync(GroupId group) => Task.FromResult(ActorOnce($"group-{group.Value}", () => GroupActor.PropsOf(_client, group)));

    /// <summary>Returns the actor of a configured group, by name.</summary>
    /// <exception cref="PhysicsConfigurationException">The settings have no such group.</exception>
    public Task<IActorRef> GroupAsync(string name) => GroupAsync(SettingOf(name).Id);

    /// <summary>An actor like that of <see cref="GroupAsync(GroupId)"/>, for the application to place and supervise.</summary>
    public Task<Props> GroupPropsAsync(GroupId group) => Task.FromResult(GroupActor.PropsOf(_client, group));

    /// <summary>
    /// Returns a local actor that routes <see cref="SpaceOperation"/>s by the shard map and replies with <see cref="OperationReply"/>. It does not
    /// depend on Cluster Sharding.
    /// </summary>
    public Task<IActorRef> SpaceAsync(string space) => Task.FromResult(ActorOnce($"space-{space}", () => SpaceProps(space)));

    /// <summary>An actor like that of <see cref="SpaceAsync"/>, for the application to place and supervise.</summary>
    public Props SpaceProps(string space) => SpaceActor.PropsOf(_client, space);

    /// <summary>
    /// Starts a shard region for <see cref="SpaceOperation"/>s, with one entity per group. A duplicate entity in a split cluster is harmless, because
    /// the group itself orders the writes.
    /// </summary>
    /// <param name="patience">How long to wait for the space to exist.</param>
    /// <exception cref="AskTimeoutException">There is no such space.</exception>
    public Task<IActorRef> ShardRegionAsync(string space, TimeSpan patience) => ShardRegionAsync(space, patience, ClusterSharding.Get(_system).Settings);

    /// <summary>Starts a shard region whose entities live on the members with <paramref name="role"/>. On other members it starts a proxy.</summary>
    /// <inheritdoc cref="ShardRegionAsync(string, TimeSpan)"/>
    public Task<IActorRef> ShardRegionAsync(string space, TimeSpan patience, string role) =>
        ShardRegionAsync(space, patience, ClusterSharding.Get(_system).Settings.WithRole(role));

    /// <summary>Starts a shard region with the application's own sharding settings.</summary>
    /// <inheritdoc cref="ShardRegionAsync(string, TimeSpan)"/>
    public Task<IActorRef> ShardRegionAsync(string space, TimeSpan patience, ClusterShardingSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return StartRegionAsync(space, patience, (name, extractor) =>
            ClusterSharding.Get(_system).StartAsync(name, entity => GroupActor.PropsOf(_client, ShardMapExtractor.GroupOf(entity), space), settings, extractor));
    }

    /// <summary>Starts a proxy, which hosts no entities, for the shard regions on the members with <paramref name="role"/>; null stands for all members.</summary>
    /// <inheritdoc cref="ShardRegionAsync(string, TimeSpan)"/>
    public Task<IActorRef> ShardRegionProxyAsync(string space, TimeSpan patience, string? role = null) =>
        StartRegionAsync(space, patience, (name, extractor) => ClusterSharding.Get(_system).StartProxyAsync(name, role!, extractor));

    /// <summary>As <see cref="Transactions"/>, but the commands for one space go through its shard region. Keep the client: it batches across transactions.</summary>
    /// <param name="region">From <see cref="ShardRegionAsync(string, TimeSpan)"/>.</param>
    public TransactionClient TransactionsThrough(string space, IActorRef region)
    {
        ArgumentException.ThrowIfNullOrEmpty(space);
        ArgumentNullException.ThrowIfNull(region);
        return new TransactionClient(new RegionTransactionCarrier(Client, space, region));
    }

    /// <summary>An actor that passes each message to an entity and replies with its result, for Cluster Sharding or any other parent.</summary>
    /// <param name="id">Null for an actor that takes <see cref="ShardingEnvelope"/>s for all entities of the type.</param>
    public Props EntityProps<TEntity>(string? id)
        where TEntity : Entity =>
            Ordering.OrderedActor.PropsOf(Stop.Backlogs, new Machines.EntityLetters<TEntity>(Entities, id));

    /// <summary>Returns the typed client of a configured group: <c>physics.Machine(new Bank(), "bank")</c>. Its calls wait out overload and start-up.</summary>
    /// <inheritdoc cref="ActorPhysicsClient.Machine"/>
    /// <exception cref="PhysicsConfigurationException">The settings have no such group.</exception>
    public MachineClient<TCommand, TResult, TQuery, TAnswer> Machine<TCommand, TResult, TQuery, TAnswer>(
        IMachineContract<TCommand, TResult, TQuery, TAnswer> machine, string group, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null)
    {
        GroupId id = SettingOf(group).Id;
        return new(new MachineChannel(Client, id, space: null, isPatient: true), id, keys: null, codecs);
    }

    /// <summary>Returns the typed client of a space: <c>physics.MachineSpace(new Stock(), "stock")</c>. Its calls on one key wait out overload and start-up.</summary>
    /// <inheritdoc cref="ActorPhysicsClient.MachineSpace"/>
    public MachineSpaceClient<TCommand, TResult, TQuery, TAnswer> MachineSpace<TCommand, TResult, TQuery, TAnswer>(
        IMachineContract<TCommand, TResult, TQuery, TAnswer> machine, string space, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null) =>
        new(Client, MachineKeys<TCommand, TQuery>.Of(machine, space), codecs, isPatient: true);

    /// <summary>Returns a typed reference to the actor of a space. Prefer <see cref="MachineSpace"/>.</summary>
    /// <param name="keyOfCommand">The key of a command; it must agree with what the machine itself finds.</param>
    /// <param name="keyOfQuery">The key of a query, likewise.</param>
    /// <param name="codecs">Those that the machine was registered with; JSON unless said otherwise.</param>
    public async Task<MachineSpaceRef<TCommand, TResult, TQuery, TAnswer>> MachineSpaceAsync<TCommand, TResult, TQuery, TAnswer>(
        string space, Func<TCommand, SpaceKey> keyOfCommand, Func<TQuery, SpaceKey> keyOfQuery, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null) =>
        new(await SpaceAsync(space).ConfigureAwait(false), space, keyOfCommand, keyOfQuery, codecs);

    /// <summary>Returns a typed reference to the actor of a configured group. Prefer <see cref="Machine"/>.</summary>
    /// <param name="codecs">Those that the machine was registered with; JSON unless said otherwise.</param>
    public async Task<MachineRef<TCommand, TResult, TQuery, TAnswer>> MachineAsync<TCommand, TResult, TQuery, TAnswer>(
        string group, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null) =>
        new(await GroupAsync(group).ConfigureAwait(false), codecs);

    /// <summary>Returns the outbox of a configured group: its pending effects and dead letters.</summary>
    /// <exception cref="PhysicsConfigurationException">The settings name no such group.</exception>
    public async Task<GroupOutbox> OutboxAsync(string group) => new(await GroupAsync(group).ConfigureAwait(false));

    /// <summary>
    /// Quarantines the command at which every replica of the group has halted: the log records that all refuse it, and each rebuilds its state without it.
    /// The other commands of the entry are applied. Calling it again is harmless. See docs/operations/halted-replicas.md.
    /// </summary>
    /// <param name="group">The halted group.</param>
    /// <param name="entry">The entry that the halt message names.</param>
    /// <param name="acceptLoss">Go on although the entry may have been applied and acknowledged before a restart, or by a former member.</param>
    /// <param name="timeout">30 seconds by default.</param>
    /// <param name="cancellation">Ends the wait. A quarantine that was begun stays pending until the next call.</param>
    /// <returns>The command's place in the entry.</returns>
    /// <exception cref="RequestRefusedException">A replica applied the entry, or that cannot be ruled out.</exception>
    /// <exception cref="OutcomeUnknownException">The quarantine was begun and did not finish in time: call again.</exception>
    public Task<EntryOrdinal> QuarantineAsync(GroupId group, LogIndex entry, bool acceptLoss = false, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        new RecoveryClient(Client, group).QuarantineAsync(entry, acceptLoss, timeout ?? TimeSpan.FromSeconds(30), cancellation);

    /// <summary>
    /// Lets a group go on although every replica computes other results or effects than its log records. Callers may have been told otherwise, and the new
    /// effects are delivered. It covers the whole log so far. See docs/operations/halted-replicas.md.
    /// </summary>
    /// <param name="group">The halted group.</param>
    /// <param name="entry">The entry that the halt message names.</param>
    /// <param name="force">Go on although a member that does not answer, or is halted at a command, may hold the state that agrees with the log.</param>
    /// <param name="timeout">30 seconds by default.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <returns>The node whose state all replicas take.</returns>
    /// <exception cref="RequestRefusedException">A replica agrees with the log, or none differs in that entry.</exception>
    /// <exception cref="OutcomeUnknownException">The order was sent and not seen in the log in time: call again.</exception>
    public Task<NodeId> AcceptResultsAsync(GroupId group, LogIndex entry, bool force = false, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        new RecoveryClient(Client, group).AcceptResultsAsync(entry, force, timeout ?? TimeSpan.FromSeconds(30), cancellation);

    /// <summary>Returns the status of a node's replica of a group.</summary>
    /// <param name="node"><c>default</c>: this one.</param>
    /// <exception cref="AskTimeoutException">The node cannot be reached.</exception>
    public Task<ReplicaPicture> ReplicaAsync(GroupId group, NodeId node = default) =>
        _actor.Ask<ReplicaPicture>(new AskNode(node == default ? Settings.Node : node, new AskReplica(group)), Nearby);

    /// <summary>The status of this node, once it has started.</summary>
    /// <exception cref="TimeoutException">The node has stopped or is stuck.</exception>
    public Task<Wire.Requests.NodeStatus> GetStatusAsync() => AskCoreAsync<Wire.Requests.NodeStatus>((core, answer) => answer(core.Status.Read()), Nearby);

    Task<Health> IMonitoredNode.GetHealthAsync(CancellationToken cancellation) => NodeHealthChecks.HealthAsync(this, cancellation);

    Task<string?> IMonitoredNode.GetRestartReasonAsync() => AskCoreAsync<string?>((core, answer) => answer(core.Replicas.RestartReason), Nearby);

    Task<PeerAnswer> IMonitoredNode.AskAsync(NodeId node, GroupId group, Wire.Requests.RequestKind kind, ReadOnlyMemory<byte> operation, TimeSpan patience) =>
        AskCoreAsync<PeerAnswer>((core, answer) => core.Requests.Ask(node, group, kind, operation.Span, patience, answer), patience + Nearby);

    /// <summary>All replicas of a node.</summary>
    /// <param name="node"><c>default</c>: this one.</param>
    /// <exception cref="AskTimeoutException">The node cannot be reached.</exception>
    public async Task<ImmutableArray<ReplicaPicture>> ReplicasAsync(NodeId node = default) =>
        (await _actor.Ask<ReplicaPictures>(new AskNode(node == default ? Settings.Node : node, new AskReplicas()), Nearby).ConfigureAwait(false)).Replicas;

    /// <summary>Returns a configured group's initial configuration. It verifies the certificates in replies until the members change.</summary>
    public GroupConfiguration FoundingOf(string group) => _rules.FoundingOf(Settings.Options.Groups[Settings.Groups.IndexOf(SettingOf(group))]);

    /// <summary>Whether the node has started, and never before on this database.</summary>
    internal bool IsFirstStart => _started.Task is { IsCompletedSuccessfully: true, Result: true };

    /// <summary>Joins the Akka cluster of the known nodes, or forms it with them.</summary>
    internal void JoinCluster()
    {
        _joiner?.Tell(new ClusterJoiner.Begin(this));
        _splitDetector?.Tell(SplitDetector.Order.MayRejoin);
    }

    /// <summary>Where the other nodes are that seem to be reachable, as <c>host:port</c>.</summary>
    internal Task<string[]> ConnectedAddressesAsync() =>
        AskCoreAsync<string[]>((core, answer) => answer([.. core.Directory.Others.Where(core.Ports.Network.IsConnected).Select(core.Directory.TextOf)]), Nearby);

    private async Task<IActorRef> StartRegionAsync(string space, TimeSpan patience, Func<string, IMessageExtractor, Task<IActorRef>> start)
    {
        try
        {
            await Client.MapOfAsync(Client.RouteTo(space), isFresh: false, patience, CancellationToken.None, isPatient: true).ConfigureAwait(false);
        }
        catch (RequestTimedOutException missing)
        {
            throw new AskTimeoutException(missing.Message);
        }

        IActorRef region = await start($"actorphysics-{space}", new ShardMapExtractor(_client, space)).ConfigureAwait(false);
        return ActorOnce($"region-{space}-{region.Path.Uid}", () => Props.Create<RegionGateway>(_client, space, region));
    }

    internal async Task<T> AskCoreAsync<T>(Action<NodeCore, Action<T>> ask, TimeSpan timeout)
    {
        await Started.ConfigureAwait(false);
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _actor.Tell(new AskCore(core => ask(core, answer.SetResult)));
        return await answer.Task.WaitAsync(timeout).ConfigureAwait(false);
    }

    private IActorRef ActorOnce(string name, Func<Props> props) =>
        _actors.GetOrAdd(name, new Lazy<IActorRef>(() => _system.SystemActorOf(props(), Uri.EscapeDataString($"{ActorName}-{name}")))).Value;

    private Task<bool> WithArchiveWatchAsync(Action<ArchiveWatch> work) => AskCoreAsync<bool>(
        (core, answer) =>
        {
            work(core.Archive!);
            answer(true);
        },
        Nearby);

    private async Task CloseClientAsync()
    {
        await _ended.Task.ConfigureAwait(false);
        if (_archive is not null)
        {
            await _archive.DisposeAsync().ConfigureAwait(false);
        }

        await Client.GetCore().DisposeAsync().ConfigureAwait(false);
    }

    internal GroupSetting SettingOf(string name) => Settings.Groups.FirstOrDefault(group => group.Name == name)
        ?? throw new PhysicsConfigurationException($"actorphysics.groups has no group '{name}'; it has: {string.Join(", ", Settings.Groups.Select(group => group.Name))}");
}
