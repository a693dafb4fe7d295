using System.Net;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Server;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Storage;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Storage;
using ActorPhysics.Nodes.Storage.Journal;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>
/// One process of a cluster: event loops with the replicas' actors, the connections and the timers; a journal with its log thread; a worker
/// for snapshots. It starts from its data folder and stops by handing leadership over and flushing.
/// </summary>
public sealed class Node : IAsyncDisposable, IMonitoredNode
{
    // After the final snapshots have timed out: for a thread that is about to give its snapshot up.
    private static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(3);

    private readonly NodeOptions _options;
    private readonly StateMachineRegistry _machines;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly NodeClock _clock;
    private readonly IDiskListener? _disk;
    private readonly Deployment _deployment;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly EntityHost _entities;
    private readonly Lazy<ActorPhysicsClient> _client;
    private ArchiveHost? _archive;
    private NodeStorage? _storage;
    private BackgroundWorker? _worker;
    private EventLoop? _loop;
    private NodeCore? _core;
    private bool _haveReplicasRun;
    private int _stopping;

    /// <param name="effects">Who brings effects to the outside world, besides those that the settings name; null: nobody.</param>
    /// <param name="disk">Hears when the node waits for its disk; null: nobody.</param>
    public Node(
        NodeOptions options, StateMachineRegistry machines, ILoggerFactory loggers, TimeProvider? time = null, EffectDeliverers? effects = null, IDiskListener? disk = null)
        : this(options, machines, loggers, time, effects, disk, services: null)
    {
    }

    /// <param name="services">For the constructors of entities.</param>
    internal Node(NodeOptions options, StateMachineRegistry machines, ILoggerFactory loggers, TimeProvider? time, EffectDeliverers? effects, IDiskListener? disk, IServiceProvider? services)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(machines);
        ArgumentNullException.ThrowIfNull(loggers);
        _options = WithRestoredId(CommandLimit.FitDefault(options));
        _machines = machines;
        _logger = loggers.CreateLogger("ActorPhysics.Node");
        _time = time ?? TimeProvider.System;
        _clock = new NodeClock(_time);
        Effects = effects ?? new EffectDeliverers();
        _disk = disk;
        _deployment = NewStore.DeploymentOf(services);
        _client = new(() => NodeLinkConnection.Connect(_options, _clock, () => Address is null ? null : _core));
        _entities = new EntityHost(machines, services, () => _client.Value);
    }

    /// <summary>The cluster's entities, reached over this node's links.</summary>
    public EntityClient Entities => _entities.Client;

    public NodeId Id => _options.Node.Id;

    /// <summary>Where the node listens; known once it has started.</summary>
    public EndPoint? Address { get; private set; }

    /// <summary>Ends with the node: without a fault after <see cref="StopAsync"/>, with one when the node had to give up.</summary>
    public Task Completion => _ended.Task;

    /// <summary>Read when the node starts.</summary>
    internal EffectDeliverers Effects { get; set; }

    /// <summary>Recovers the replicas and begins to serve. Blocking work happens before the first message is heard.</summary>
    /// <exception cref="NodeStartException">The configuration or the data folder does not allow it; nothing was changed.</exception>
    public async Task StartAsync(CancellationToken cancellation = default)
    {
        try
        {
            await Task.Run(Build, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault)
        {
            if (!_haveReplicasRun && _core?.Importer.HasImported != true)
            {
                _storage?.MarkUnused();
            }

            await ReleaseAsync().ConfigureAwait(false);
            if (fault is StorageException or TransportConfigurationException or UnrecoverableReplicaException or NotSupportedException)
            {
                throw new NodeStartException(fault.Message, fault);
            }

            throw;
        }
    }

    /// <summary>
    /// The first step of <see cref="StopAsync"/>, for a host that has other services to stop before the rest.
    /// </summary>
    internal Task DrainCallsAsync() => _loop is { } loop && Volatile.Read(ref _stopping) == 0
        ? Task.WhenAny(InvokeAsync(loop, Core.DrainCallsAsync).Unwrap(), Completion)
        : Task.CompletedTask;

    /// <summary>Hands leadership over, snapshots the application's machines, says goodbye, flushes and ends. Safe to call more than once.</summary>
    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _stopping, 1) == 1)
        {
            await _ended.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }

        NodeLog.Stopping(_logger, _options.OwnNode.Name);
        bool isInTime = true;
        if (_loop is { } loop)
        {
            await InvokeAsync(loop, Core.DrainCallsAsync).Unwrap().ConfigureAwait(false);
            await (_archive?.FinishAsync() ?? Task.CompletedTask).ConfigureAwait(false);
            await InvokeAsync(loop, () => LeadershipHandover.RunAsync(Core)).Unwrap().ConfigureAwait(false);
            isInTime = await FinalSnapshots.TakeAsync(Core, work => _ = InvokeAsync(loop, () =>
            {
                work();
                return true;
            })).ConfigureAwait(false);
        }

        try
        {
            await Task.Run(ReleaseAsync).WaitAsync(isInTime ? Timeout.InfiniteTimeSpan : ReleaseTimeout, _time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            NodeLog.StopAbandoned(_logger);
        }

        NodeLog.Stopped(_logger, _options.OwnNode.Name);
        _ended.TrySetResult();
    }

    /// <summary>Ends at once, as a crash would as far as its peers can tell: nothing is handed over. What was acknowledged is durable.</summary>
    public async Task KillAsync()
    {
        Interlocked.Exchange(ref _stopping, 1);
        await ReleaseAsync().ConfigureAwait(false);
        _ended.TrySetResult();
    }

    /// <summary>To be used on the loop only.</summary>
    internal NodeCore Core => _core ?? throw NotStarted();

    /// <inheritdoc cref="Core"/>
    internal bool IsConnected(NodeId node) => Core.Ports.Network.IsConnected(node);

    /// <summary>Asks another node, or this one.</summary>
    internal async Task<PeerAnswer> AskAsync(NodeId node, GroupId group, RequestKind kind, ReadOnlyMemory<byte> operation, TimeSpan patience)
    {
        var answered = new TaskCompletionSource<PeerAnswer>(TaskCreationOptions.RunContinuationsAsynchronously);
        await OnLoopAsync(() =>
        {
            Core.Requests.Ask(node, group, kind, operation.Span, patience, answered.SetResult);
            return true;
        }).ConfigureAwait(false);
        return await answered.Task.ConfigureAwait(false);
    }

    NodeOptions IMonitoredNode.Options => _options;

    ActorPhysicsClient IMonitoredNode.Client => _client.Value;

    string? IMonitoredNode.StorageFailure => Completion.Exception?.InnerException?.Message;

    Task<string?> IMonitoredNode.GetRestartReasonAsync() => OnLoopAsync(() => Core.Replicas.RestartReason);

    Task<PeerAnswer> IMonitoredNode.AskAsync(NodeId node, GroupId group, RequestKind kind, ReadOnlyMemory<byte> operation, TimeSpan patience) =>
        AskAsync(node, group, kind, operation, patience);

    /// <summary>Runs something on the node's loop.</summary>
    internal Task<T> OnLoopAsync<T>(Func<T> work) => InvokeAsync(_loop ?? throw NotStarted(), work);

    /// <summary>What the node's replicas are at.</summary>
    public Task<NodeStatus> GetStatusAsync() => OnLoopAsync(() => Core.Status.Read());

    /// <summary>The applied state of a group here, as it would stand in a snapshot: equal bytes on every replica at the same position.</summary>
    public async Task<(LogIndex At, byte[] State)> ReadStateAsync(GroupId group)
    {
        ReplicatedStateCapture capture = await OnLoopAsync(
            () => Core.Replicas.ActorOf(group)?.CaptureState() ?? throw new KeyNotFoundException($"{Id} holds no replica of {group}")).ConfigureAwait(false);
        using (capture)
        {
            using var bytes = new MemoryStream();
            capture.WriteTo(bytes);
            return (capture.Applied.Index, bytes.ToArray());
        }
    }

    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    private static InvalidOperationException NotStarted() => new("the node has not started");

    /// <summary>A restore from an archive chooses the cluster's id, which the node's client needs before the start.</summary>
    private static NodeOptions WithRestoredId(NodeOptions options)
    {
        try
        {
            return RestoreRequest.Of(options) is { } restore
                ? options with { Cluster = options.Cluster with { Id = ArchiveRestore.ClusterIdOf(restore) } }
                : options;
        }
        catch (Exception fault) when (fault is InvalidDataException or ArgumentException)
        {
            throw new NodeStartException(fault.Message, fault);
        }
    }

    private Task<T> InvokeAsync<T>(EventLoop loop, Func<T> work) => loop.InvokeAsync(() =>
    {
        Core.Loops?.Pause();
        return work();
    });

    private void Build()
    {
        string storeFolder = Path.Combine(_options.Node.DataDir, NodeStorage.StoreFolder);
        NodeOptions withEntities = _entities.Prepare(_options, storeFolder);
        LocalNode local = NodeCore.NewRun(_options);
        var endpoint = new TcpEndpoint(_options, local, _time, _logger);
        _loop = endpoint.Loop;
        _storage = NodeStorage.Open(_options, _logger, _disk);
        _worker = new BackgroundWorker($"{_options.OwnNode.Name}/snapshots");
        var network = new TcpNetwork(endpoint.Peers);
        var replicas = new DiskReplicas(_storage, network, GiveUp);
        int loops = LoopCount.Of(_options, _machines);
        IEventLoop loop = loops > 1 ? new NodeLoop(_loop, _options.OwnNode.Name, loops) : _loop;
        var ports = new NodePorts(loop, loop, _worker, network, replicas, _storage.Hosting, _time, _logger)
        {
            Clock = _clock,
            DataFolder = _options.Node.DataDir,
            StoreFolder = storeFolder,
            ScrubJournal = _storage.Journal is WriteAheadJournal log ? log.BeginScrub : null,
            Entities = _entities,
            UsesEntities = _entities.HasClient,
            Deployment = _deployment,
        };
        _core = new NodeCore(withEntities, local, _machines, Effects, _options.Effects.ToDeliverers(_logger, _time), ports);
        network.DeliverTo(_core);
        _core.Ports.Entities!.AnnounceStorage(_core);

        ManifestFile manifest = _storage.ManifestFor(_options);
        manifest.Check();
        endpoint.Probe(_options.ListenAddress);
        replicas.RecoverAll(_core);
        manifest.Save();

        int groups = _core.Replicas.All.Count;
        _core.Loops?.Start();
        _loop.Start();
        Address = OnLoopAsync(() =>
        {
            _core.Start(_storage.TakenAt);
            _haveReplicasRun = true;
            return endpoint.Listen(_options.ListenAddress, _core.Router, _core.Metrics);
        }).GetAwaiter().GetResult();
        if (_core.Archive is { } watch)
        {
            _archive = new ArchiveHost(_options, _options.Node.DataDir, _client.Value, work => OnLoopAsync(() =>
            {
                work(watch);
                return true;
            }));
        }

        _ = WatchLoopAsync(_loop);
        NodeLog.Started(_logger, _options.OwnNode.Name, _options.Cluster.Id, Address.ToString()!, groups, Path.GetFullPath(_options.Node.DataDir));
    }

    private async Task ReleaseAsync()
    {
        if (Interlocked.Exchange(ref _archive, null) is { } archive)
        {
            await archive.DisposeAsync().ConfigureAwait(false);
        }

        if (_loop is { } loop)
        {
            loop.Stop();
            await loop.Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_client.IsValueCreated)
        {
            await NodeLinkConnection.CloseAsync(_client.Value).ConfigureAwait(false);
        }

        _core?.Loops?.Stop();
        _worker?.Dispose();
        _storage?.Dispose();
        _core?.Dispose();
        _loop = null;
        _worker = null;
        _storage = null;
    }

    private async Task WatchLoopAsync(EventLoop loop)
    {
        await loop.Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (loop.Completion.Exception?.InnerException is { } fault)
        {
            GiveUp(new InvalidOperationException($"the node's loop has stopped: {fault.Message}", fault));
        }
    }

    private void GiveUp(Exception fault)
    {
        if (Interlocked.Exchange(ref _stopping, 1) == 0)
        {
            // Nothing more can be made durable: whatever this process said from now on would be a guess.
            NodeLog.GaveUp(_logger, _options.OwnNode.Name, fault.Message);
            _ = Task.Run(async () =>
            {
                await ReleaseAsync().ConfigureAwait(false);
                _ended.TrySetException(fault);
            });
        }
    }
}
