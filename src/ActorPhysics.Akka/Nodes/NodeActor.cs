using ActorPhysics.Akka.Clustering;
using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Effects;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Nodes.Upgrade;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Akka.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Entities.Server;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Transport;
using Akka;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Runs the <see cref="NodeCore"/> in an actor system, and is the parent of the replicas' actors. Every message from another system comes through here.
/// </summary>
internal sealed class NodeActor : UntypedActor, IWithTimers
{
    private const int MaxFailedOpenings = 30;

    private readonly PhysicsSettings _settings;
    private readonly TaskCompletionSource<bool> _started;
    private readonly TaskCompletionSource _ended;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    private readonly LinkMonitor _links;
    private readonly PeerOutbox _outbox;
    private readonly PeerInbox _inbox;
    private readonly PeerReleases _releases;
    private readonly PeerCalls _calls;
    private readonly SqliteHighestQuery? _highest;
    private readonly ActorLoop _loop;
    private readonly NodeThreads _threads;
    private readonly NodeRoster _roster;
    private readonly PhysicsSetup _setup;
    private readonly NodeClock _clock;
    private readonly EntityHost _entities;
    private readonly FoundingRules _rules;
    private readonly HostFindings _findings;
    private readonly ClientAddresses _clientAddresses;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ManifestStore _manifest;
    private readonly BackgroundWorker _worker;

    // Null until the registry has been read.
    private JournalRegistry? _registry;
    private NodeCore? _core;
    private ClientGateway? _gateway;

    /// <summary>The incarnation in which this system last had the registry open; 0 before it was opened.</summary>
    private ulong _registryIncarnation;
    private int _failedOpenings;
    private bool _isRefused;
    private Action<object>? _handle;

    /// <param name="started">Completed when the groups of the settings are recovered, with whether this is the first start; or with the reason why they cannot be.</param>
    /// <param name="ended">Completed when the actor ends.</param>
    public NodeActor(
        PhysicsSettings settings,
        PhysicsSetup setup,
        NodeClock clock,
        EntityHost entities,
        FoundingRules rules,
        HostFindings findings,
        TaskCompletionSource<bool> started,
        TaskCompletionSource ended)
    {
        _clock = clock;
        _entities = entities;
        (_settings, _setup, _rules, _findings, _started, _ended) = (settings, setup, rules, findings, started, ended);
        _loop = new ActorLoop(Self, _log);
        _roster = new NodeRoster((ExtendedActorSystem)Context.System, settings.Node, Self, settings.Nodes);
        _releases = new PeerReleases(_loop, _roster, settings, _log);
        _outbox = new PeerOutbox(_loop, _roster, settings.Cluster);
        _calls = new PeerCalls((ExtendedActorSystem)Context.System, _roster, _outbox);
        _links = new LinkMonitor(_roster, _outbox, () => _core);
        _inbox = new PeerInbox(Context, settings, _loop, _roster, _outbox, _calls, _links, _releases, () => _core);
        _highest = settings.SqliteJournal is { } file ? new SqliteHighestQuery(file) : null;
        _worker = new BackgroundWorker($"{settings.Node}/snapshots");
        _manifest = new ManifestStore((ExtendedActorSystem)Context.System, settings);
        _clientAddresses = new ClientAddresses(_loop, _roster);
        _threads = new NodeThreads(Context.System, _loop, LoopCount.Of(settings.Options, setup.Machines));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private IEnumerable<PersistentGroup> Groups => _core?.Replicas.All.Cast<PersistentGroup>() ?? [];

    private bool HasUsedStorage => _core is { Importer.HasImported: true } or { Ports.Replicas: PersistentReplicas { HasRunAny: true } };

    private sealed class OpenRegistry : INoSerializationVerificationNeeded
    {
        public static OpenRegistry Instance { get; } = new();
    }

    protected override void PreStart()
    {
        (string probe, string journal) = (JournalProbe.IdOf(_settings), _settings.Journal);
        Context.ActorOf(Props.Create(() => new JournalProbe(probe, journal)), "probe");
        Context.System.EventStream.Subscribe(Self, typeof(AssociationEvent));
        Context.System.EventStream.Subscribe(Self, typeof(NodeDiscovered));
        if (((ExtendedActorSystem)Context.System).Provider is IClusterActorRefProvider)
        {
            Cluster.Get(Context.System).Subscribe(
                Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(ClusterEvent.IReachabilityEvent), typeof(ClusterEvent.IMemberEvent));
        }
    }

    protected override void PostStop()
    {
        _started.TrySetException(new InvalidOperationException("the node's actor ended before it had begun"));

        // The pause delivers the last replies of the replicas.
        _threads.Loops?.Pause();
        _threads.Stop();
        _inbox.Requesters?.RunOnLoop();
        _outbox.RunOnLoop();
        _loop.Stop();
        _stopping.Cancel();
        _registry?.Close("the node has stopped");
        _gateway?.Dispose();
        _worker.Dispose();
        _core?.Dispose();
        _highest?.Dispose();
        if (_isRefused && !HasUsedStorage)
        {
            _settings.Wal?.MarkUnused();
        }

        _settings.Wal?.Dispose();
        _ended.TrySetResult();
    }

    /// <summary>A replica that failed is not resumed: it may come back from its journal, and only if that says so.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(fault =>
    {
        _log.Error(fault, "{0}: {1}", _settings.Node, fault.Message);
        return Directive.Stop;
    });

    protected override void OnReceive(object message)
    {
        try
        {
            _loop.Iterate(_handle ??= Handle, message);
        }
        catch (Exception fault)
        {
            // A restart of this actor would close the node's storage and client for good, and the message may be a peer's.
            _loop.LoopFault(message, fault);
        }
    }

    private void Handle(object message)
    {
        if (_loop.Take(message) || _inbox.Take(message))
        {
            return;
        }

        _threads.Loops?.Pause();
        switch (message)
        {
            case LeaveOffice:
                _ = (_core is null ? Task.CompletedTask : LeadershipHandover.RunAsync(_core)).PipeTo(Sender, success: static () => Done.Instance);
                break;
            case AssociationEvent or ClusterEvent.IClusterDomainEvent:
                _links.Hear(message);
                LogEndOfOutage(message);
                break;
            case HearOfLinks:
                _links.Listeners.Add(Context.Watch(Sender));
                break;
            case Terminated ended:
                _links.Listeners.Remove(ended.ActorRef);
                break;
            default:
                Serve(message);
                break;
        }
    }

    /// <summary>What callers in this system want, and other systems' questions about replicas.</summary>
    private void Serve(object message)
    {
        switch (message)
        {
            case AskNode ask:
                (_roster.ActorOf(ask.Node) ?? Self).Tell(ask.Question, Sender);
                break;
            case AskReplica ask:
                Sender.Tell(ReplicaPicture.Of(_settings.Node, ask.Group, Find(ask.Group)) with { Rule = Find(ask.Group) is null ? RuleInForce.Unknown : _rules.Of(ask.Group) });
                break;
            case AskCore ask when _core is not null:
                ask.Run(_core);
                break;
            case AskReplicas:
                Sender.Tell(new ReplicaPictures([.. Groups.Select(group => ReplicaPicture.Of(_settings.Node, group.Id, group))]));
                break;
            default:
                Manage(message);
                break;
        }
    }

    /// <summary>What the node's own parts say, and what they are waited for with.</summary>
    private void Manage(object message)
    {
        switch (message)
        {
            case ReplicaEnded ended when Find(ended.Group) is { } group && Sender.Equals(group.Child):
                group.OnChildEnded(ended);
                _inbox.Requesters?.ResetCounts();
                break;
            case ClientAddress announced when _roster.Find(Sender.Path.Address) is var from && from != default:
                _clientAddresses.OnAnnouncement(from, announced);
                _outbox.Link?.OnAnnouncement(from, announced);
                break;
            case ReplicaPicture probed when _roster.Find(Sender.Path.Address) is var expected && expected != probed.Node:
                // The answer to the probe of RefuseDuplicate: another node has that address now.
                _links.Note(expected, isUp: false);
                break;
            case JournalProbe.Fit:
                PhysicsJournal.OfferSqlite(Context, _settings);
                _ = PrepareAsync(Context.System).PipeTo(Self, success: static () => OpenRegistry.Instance);
                break;
            case OpenRegistry:
                (PhysicsSettings settings, ulong former, string system) = (_settings, _registryIncarnation, _roster.SystemName);
                Context.ActorOf(Props.Create(() => new RegistryActor(settings, former, system)));
                break;
            case NodeDiscovered { Node: var node } when _core?.Directory.IsRemoved(node.Node) != true:
                _roster.Learn(node.Node, node.Name, node.Address);
                _core?.Directory.Learn(node.Node, node.Name, node.Address);
                break;
            case NodeTaken:
                // If both systems reported, the cluster would look for the node at each address in turn.
                _core?.Reporter?.Stop();
                foreach (PersistentGroup group in Groups)
                {
                    group.Child?.Tell(message);
                }

                break;
            case RegistryOpened opened:
                OnRegistryOpened(opened);
                break;
            case RegistryClosed closed:
                OnRegistryClosed(closed);
                break;
            case Status.Failure failure:
                Fail(failure.Cause);
                break;
            default:
                break;
        }
    }

    /// <summary>A warning, so that a log which shows the outage also shows its end.</summary>
    private void LogEndOfOutage(object message)
    {
        if (message is AssociatedEvent { IsInbound: false, RemoteAddress: var address }
            && Context.System.Settings.Setup.Get<RemoteOutages>() is { HasValue: true, Value: var outages }
            && outages.End(address, DateTime.UtcNow) is { } since)
        {
            _log.Warning("{0} is reachable again after {1} s", address, (long)(DateTime.UtcNow - since).TotalSeconds);
        }
    }

    private PersistentGroup? Find(GroupId group) => (PersistentGroup?)_core?.Replicas.Find(group);

    private async Task PrepareAsync(ActorSystem system)
    {
        await _manifest.CheckAsync().ConfigureAwait(false);
        if (_setup.CompleteEffects is { } complete)
        {
            // The thread that created the node may be in the middle of resolving a destination's service. Another thread can wait for that.
            await Task.Run(() => complete(_setup, system), _stopping.Token).ConfigureAwait(false);
        }
    }

    private void OnRegistryOpened(RegistryOpened opened)
    {
        bool isFirst = _registryIncarnation == 0;
        _registryIncarnation = opened.Incarnation;
        try
        {
            _registry ??= new JournalRegistry(_settings.Options, opened.Events);
            _registry.Open(Sender);
            if (isFirst)
            {
                _roster.SetPredecessors(opened.Events.OfType<IncarnationBegan>().Select(began => began.Owner));
                StartCore(_registry);
            }
        }
        catch (Exception fault)
        {
            Fail(fault is NodeStartException or TransportConfigurationException ? new PhysicsConfigurationException(fault.Message) : fault);
        }
    }

    private void OnRegistryClosed(RegistryClosed closed)
    {
        _registry?.Close(closed.Reason);
        if (!closed.MayReopen)
        {
            _log.Error("{0}: {1}; this system can no longer add or remove replicas", _settings.Node, closed.Reason);
            _core?.Reporter?.Stop();
        }
        else if (_registry is null && ++_failedOpenings >= MaxFailedOpenings)
        {
            Fail(new JournalUnfitException($"The list of this node's replicas cannot be opened: {closed.Reason}"));
        }
        else
        {
            _log.Warning("{0}: reopening the replica registry: {1}", _settings.Node, closed.Reason);
            Timers.StartSingleTimer(OpenRegistry.Instance, OpenRegistry.Instance, _settings.RestartPause);
        }
    }

    private void StartCore(JournalRegistry registry)
    {
        NodeOptions options = _settings.Options;
        var replicas = new PersistentReplicas(Context, _settings, _roster, _manifest, _stopping.Token) { Owners = registry.Owners, Outbox = _outbox, Threads = _threads, Highest = _highest };
        string? file = _settings.Journal == PluginDatabase.Journal ? PluginDatabase.Of(Context.System.Settings.Config, PluginDatabase.Journal).FilePath : null;
        var network = new RemoteNetwork(_roster, _outbox, _releases, () => _core!);
        var ports = new NodePorts(_threads.Loops ?? (IEventLoop)_loop, ConfigActor.Start(Context, _threads), _worker, network, replicas, registry, TimeProvider.System, new AkkaLogger(_log))
        {
            Clock = _clock,
            JournalPlugin = string.IsNullOrEmpty(_settings.Journal) ? Context.System.Settings.Config.GetString("akka.persistence.journal.plugin") : _settings.Journal,
            DataFolder = _settings.Wal?.Folder ?? Path.GetDirectoryName(file),
            StoreFolder = file is null ? _settings.Wal?.StoreFolder : file + PluginDatabase.StoreSuffix,
            ScrubJournal = _settings.Wal is { } wal ? wal.Log.BeginScrub : null,
            ScrubDamagedFiles = _settings.Wal?.Damaged is { } damaged ? damaged.Scrub : null,
            ClusterSplit = _findings.ClusterSplit,
            HostProblem = _findings.Problem,
            HasToldMessages = _findings.HasToldMessages,
            Deployment = _findings.Deployment,
            OnFailure = _setup.OnFailure,
            WatchAttempt = _setup.WatchAttempt,
            Entities = _entities,
            UsesEntities = _entities.HasClient,
        };
        _core = new NodeCore(_entities.Prepare(options, ports.StoreFolder), NodeCore.NewRun(options), _setup.Machines, _setup.Effects, ActorEffectDeliverer.Of(_settings.Destinations, Context.System), ports);
        _core.Ports.Entities!.AnnounceStorage(_core);

        // Before the replicas: they fence an earlier system of this node, which must go on if the port is its own.
        if (options.Node.ClientAddress is { } address)
        {
            _gateway = new ClientGateway(_core, _loop, _clientAddresses);
            _outbox.Link = _settings.HasDirectLink ? new DirectLink(_gateway.Endpoint, _roster, _links, _setup, _log) : null;
            _gateway.Listen(address, _settings.HasDirectLink);
        }

        Dictionary<GroupId, Task<bool>> rules = _rules.Start(_core, _roster);
        bool runsShards = _core.Control is not null && options.Node.TakesReplicas;
        foreach ((GroupOrigin group, ReplicaId replica) in _core.Replicas.Residents.Where(resident => resident.Group.Charter is null || runsShards))
        {
            try
            {
                _core.Replicas.Add(_core.Replicas.Create(group, replica));
            }
            catch (NodeStartException misfit) when (group.Charter is not null)
            {
                // A shard whose machine is missing does not keep the application from starting.
                _log.Error("{0}: {1}", _settings.Node, misfit.Message);
                _core.Replicas.LeaveOut(group.Id, replica, misfit.Message);
            }
        }

        _core.Importer.Expect(Groups);
        _inbox.Requesters = new ActorRequesters(_loop, _core.Router, _roster, _calls);
        _core.Start(since: null);
        _ = CompleteStartAsync([.. Groups.Where(group => group.Origin.Charter is null || _manifest.HasSnapshotStoreChanged)], rules).PipeTo(Self);
    }

    /// <param name="rules">Whether each group's quorum rule is known yet. If not, it depends on other nodes, which may start only after this one.</param>
    private async Task CompleteStartAsync(IReadOnlyList<PersistentGroup> replicas, Dictionary<GroupId, Task<bool>> rules)
    {
        await Task.WhenAll(rules.Values).ConfigureAwait(false);
        bool isChecked = true;
        foreach (PersistentGroup replica in replicas)
        {
            try
            {
                if (rules.TryGetValue(replica.Id, out Task<bool>? isKnown) && !await isKnown.ConfigureAwait(false))
                {
                    // The replica checks the settings when it opens. Until then they are not stored as good.
                    isChecked = false;
                }
                else if (await replica.SettingsConflict.Task.ConfigureAwait(false) is { } conflict)
                {
                    throw new PhysicsConfigurationException(conflict);
                }
            }
            catch (OperationCanceledException)
            {
                // The replica checks again when it returns. Until then these settings are not stored as good.
                isChecked = false;
            }
        }

        if (isChecked)
        {
            await _manifest.SaveAsync().ConfigureAwait(false);
        }

        _started.TrySetResult(_manifest.IsFirstStart);
    }

    private void Fail(Exception cause)
    {
        if (_started.Task.IsCompleted || HostedNode.Of(Context.System)?.Refused is null || !StartRefusals.Is(cause))
        {
            _log.Error(cause, "{0} cannot start: {1}", _settings.Node, cause.Message);
        }

        _isRefused |= _started.TrySetException(cause);
    }
}
