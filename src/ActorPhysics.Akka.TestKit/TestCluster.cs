using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;
using Microsoft.Data.Sqlite;

// A namespace ActorPhysics.Akka.TestKit would hide Akka's class TestKit from all code under ActorPhysics.Akka.
namespace ActorPhysics.Akka.Testing;

/// <summary>
/// Actor systems in this process that talk over loopback sockets, each with its own data in a temporary folder. Disposing the cluster
/// terminates the systems and deletes the folder. It works with any test framework.
/// </summary>
public class TestCluster : IAsyncDisposable
{
    private const string Adapters = "akka.remote.dot-netty.tcp.applied-adapters";
    private const string DirectLinkSettings = """actorphysics.node { client-address = "127.0.0.1:0", direct-link = on }""";

    private const string WalSettings = """
        actorphysics.persistence.journal = "actorphysics.wal"
        actorphysics.wal { segment-bytes = 8 MiB, disk-reserve-bytes = 1 MiB }
        """;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly TestClusterOptions _options;
    private readonly string _folder;
    private readonly Lock _starting = new();
    private readonly ConcurrentDictionary<int, ActorSystem> _running = [];
    private readonly ConcurrentBag<ActorSystem> _created = [];
    private ImmutableArray<int> _ports;
    private volatile ImmutableHashSet<int> _isolated = [];

    /// <summary>For fixtures that derive from this class. They call <see cref="StartInitialNodesAsync"/> next.</summary>
    protected TestCluster(TestClusterOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Nodes, 1);
        if (!Enum.IsDefined(options.Journal))
        {
            throw new ArgumentException("Journal must be Sql or Wal.", nameof(options));
        }

        _options = options;
        _ports = [.. LoopbackPorts.Find(options.Nodes)];
        _folder = Directory.CreateTempSubdirectory("actorphysics-akka-").FullName;
    }

    /// <summary>The ids of the running nodes, in ascending order.</summary>
    public IEnumerable<int> Running => _running.Keys.Order();

    /// <summary>The actor system of a running node.</summary>
    public ActorSystem this[int node] => _running.GetValueOrDefault(node) ?? throw NotRunning(node);

    /// <summary>Starts the nodes and waits until each has opened its database.</summary>
    public static async Task<TestCluster> StartAsync(TestClusterOptions? options = null)
    {
        var cluster = new TestCluster(options ?? new TestClusterOptions());
        await cluster.StartInitialNodesAsync().ConfigureAwait(false);
        return cluster;
    }

    /// <summary>The path of a node's SQLite file. A write-ahead log is in the folder with this path and the suffix <c>-log</c>.</summary>
    public string DatabaseOf(int node) => Path.Combine(_folder, $"node-{node}.db");

    /// <summary>The Akka.Remote address of a node. A restart keeps it.</summary>
    public Address AddressOf(int node) => AddressAt(PortOf(node), _options.Config);

    /// <summary>Starts a killed node again from its database. If the start fails, the system stays up for inspection until it is killed.</summary>
    public async Task StartNodeAsync(int node)
    {
        ActorSystem system;
        lock (_starting)
        {
            system = _running[node] = _running.ContainsKey(node) ? throw new InvalidOperationException($"Node {node} is already running.") : Create(node, PortOf(node));
        }

        if (!_isolated.IsEmpty)
        {
            await SetPartitionLinksAsync(Blackhole.Instance).ConfigureAwait(false);
        }

        await system.GetActorPhysics().Started.WaitAsync(_options.Timeout).ConfigureAwait(false);
    }

    /// <summary>Starts a new, empty node. The others learn of it through the config group, or when they restart.</summary>
    /// <returns>Its id.</returns>
    public async Task<int> AddNodeAsync()
    {
        int node;
        lock (_starting)
        {
            _ports = _ports.Add(UnusedPort());
            node = _ports.Length;
        }

        await StartNodeAsync(node).ConfigureAwait(false);
        return node;
    }

    /// <summary>Starts a second system with a node's id and database on another port, as an orchestrator does that wrongly takes the node for dead.</summary>
    /// <remarks>A write-ahead log admits only one system, so there the start fails while the node runs.</remarks>
    public async Task<ActorSystem> StartDuplicateAsync(int node)
    {
        CheckExists(node);
        ActorSystem duplicate = Create(node, UnusedPort());
        await duplicate.GetActorPhysics().Started.WaitAsync(_options.Timeout).ConfigureAwait(false);
        return duplicate;
    }

    /// <summary>Terminates a node without handing leadership over or leaving the cluster. Its database stays.</summary>
    public Task KillAsync(int node) => _running.TryRemove(node, out ActorSystem? system) ? system.Terminate() : throw NotRunning(node);

    /// <summary>Drops all messages between these nodes and the rest, without closing connections. It replaces an earlier partition, and outlasts restarts.</summary>
    public async Task PartitionAsync(params int[] nodes)
    {
        Array.ForEach(nodes, CheckExists);
        await HealAsync().ConfigureAwait(false);
        _isolated = [.. nodes];
        await SetPartitionLinksAsync(Blackhole.Instance).ConfigureAwait(false);
    }

    /// <summary>Ends the partition.</summary>
    public async Task HealAsync()
    {
        await SetPartitionLinksAsync(Unthrottled.Instance).ConfigureAwait(false);
        _isolated = [];
    }

    /// <summary>Waits for a leader of a group that the settings name; see <see cref="LeaderAsync(GroupId)"/>.</summary>
    public Task<int> LeaderAsync(string group) => LeaderAsync(
        _running.Values.SelectMany(system => system.GetActorPhysics().Settings.Groups).FirstOrDefault(setting => setting.Name == group)?.Id
        ?? throw new ArgumentException($"No running node has a group '{group}' in its settings.", nameof(group)));

    /// <summary>Waits for a leader among the running nodes that were not passed to <see cref="PartitionAsync"/>.</summary>
    /// <returns>The node that leads in the highest epoch.</returns>
    /// <exception cref="TimeoutException">None was elected. The message gives the state of each replica.</exception>
    public async Task<int> LeaderAsync(GroupId group)
    {
        using var deadline = new CancellationTokenSource(_options.Timeout);
        while (true)
        {
            ReplicaPicture[] replicas = await Task.WhenAll(Running.Except(_isolated).Select(node => this[node].GetActorPhysics().ReplicaAsync(group))).ConfigureAwait(false);
            if (replicas.MaxBy(replica => (replica.Epoch, replica.Role == LineRole.Leader)) is { Role: LineRole.Leader } leader)
            {
                return (int)leader.Node.Value;
            }

            if (deadline.IsCancellationRequested)
            {
                throw new TimeoutException($"Group {group} has no leader. {string.Join("; ", replicas.Select(replica => $"{replica.Node}: {replica.EndedBecause ?? replica.Role.ToString()}"))}");
            }

            await Task.Delay(PollInterval, CancellationToken.None).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _running.Clear();
        await Task.WhenAll(_created.Select(system => system.Terminate())).ConfigureAwait(false);
        SqliteConnection.ClearAllPools();
        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }
    }

    /// <summary>Starts the nodes of the options, and disposes the cluster if one fails.</summary>
    protected async Task StartInitialNodesAsync()
    {
        try
        {
            await Task.WhenAll(Enumerable.Range(1, _options.Nodes).Select(StartNodeAsync)).ConfigureAwait(false);
        }
        catch
        {
            await DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static InvalidOperationException NotRunning(int node) => new($"Node {node} is not running.");

    private void CheckExists(int node)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(node, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(node, _ports.Length);
    }

    private int PortOf(int node)
    {
        CheckExists(node);
        return _ports[node - 1];
    }

    // The port of a killed node can look free, but the node needs it again.
    private int UnusedPort() => LoopbackPorts.Find(_ports.Length + 1).Except(_ports).First();

    private Address AddressAt(int port, Config config)
    {
        IEnumerable<string> adapters = config.HasPath(Adapters) ? config.GetStringList(Adapters) : [ThrottleTransportAdapter.Scheme];
        string transport = config.GetBoolean("akka.remote.dot-netty.tcp.enable-ssl") ? "ssl.tcp" : "tcp";
        return new Address(string.Join('.', adapters.Prepend("akka").Append(transport)), _options.Name, "127.0.0.1", port);
    }

    private bool AreSeparated(int node, int other)
    {
        ImmutableHashSet<int> isolated = _isolated;
        return isolated.Contains(node) != isolated.Contains(other);
    }

    private async Task SetPartitionLinksAsync(ThrottleMode mode)
    {
        foreach ((int node, ActorSystem system) in _running)
        {
            RemoteTransport transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)system).Provider).Transport;
            foreach (int other in Enumerable.Range(1, _ports.Length).Where(other => AreSeparated(node, other)))
            {
                var command = new SetThrottle(AddressOf(other), ThrottleTransportAdapter.Direction.Both, mode);
                if (!await transport.ManagementCommand(command).ConfigureAwait(false))
                {
                    throw new InvalidOperationException($"Partitions need '{ThrottleTransportAdapter.Scheme}' in {Adapters}.");
                }
            }
        }
    }

    private ActorSystem Create(int node, int port)
    {
        // Akka refuses Config.Empty as its own fallback.
        Config own = _options.NodeConfig?.Invoke(node) is { IsEmpty: false } given ? given.WithFallback(_options.Config) : _options.Config;
        IEnumerable<string> nodes = _ports.SetItem(node - 1, port).Select((each, index) => $"{{ id = {index + 1}, address = \"127.0.0.1:{each}\" }}");

        // Only a node that starts alone forms a cluster.
        IEnumerable<string> seeds = Running.Where(other => other != node).Select(PortOf).DefaultIfEmpty(port).Select(seed => JsonSerializer.Serialize(AddressAt(seed, own).ToString()));
        Config defaults = $$"""
            actorphysics {
              cluster { id = {{JsonSerializer.Serialize(_options.Name)}}, nodes = [ {{string.Join(", ", nodes)}} ] }
              cluster.needs-all-founders = off   # a test may end a node before the first election
              node { id = {{node}}, restart-pause = 200 ms }
              groups = [ { id = 1, name = main, machine = kv, members = [ {{string.Join(", ", Enumerable.Range(1, _options.Nodes))}} ] } ]
              journal.connection-string = {{JsonSerializer.Serialize(new SqliteConnectionStringBuilder { DataSource = DatabaseOf(node) }.ToString())}}
              protocol {
                heartbeat-interval = 50 ms
                lease.duration = 250 ms
                election-timeout { min = 300 ms, max = 600 ms }
              }
            }
            {{(_options.Journal == PhysicsJournalKind.Wal ? WalSettings : "")}}
            {{(_options.DirectLink ? DirectLinkSettings : "")}}
            akka {
              loglevel = WARNING
              actor.provider = cluster
              cluster.seed-nodes = [ {{string.Join(", ", seeds)}} ]
              cluster.sharding.state-store-mode = ddata
              # Tests kill majorities, and systems in the middle of a handshake.
              cluster.split-brain-resolver.stable-after = 10 m
              remote.retry-gate-closed-for = 100 ms
              remote.use-passive-connections = off
              remote.dot-netty.tcp {
                hostname = "127.0.0.1"
                port = {{port}}
                applied-adapters = [ {{ThrottleTransportAdapter.Scheme}} ]
                connection-timeout = 5 s
                maximum-frame-size = 4 MiB
                batching.enabled = off
              }
              coordinated-shutdown.run-by-actor-system-terminate = off
            }
            """;
        ActorSystemSetup setup = BootstrapSetup.Create().WithConfig(own.WithFallback(defaults)).WithActorPhysics(
            machines => _options.Machines?.Invoke(node, machines), effects => _options.Effects?.Invoke(node, effects));
        PhysicsSetup physics = setup.Get<PhysicsSetup>().Value;
        physics.Time = _options.Clocks(node);
        physics.AvoidsDirectLink = peer => AreSeparated(node, (int)peer.Value);
        ActorSystem system = ActorSystem.Create(_options.Name, setup);
        _created.Add(system);
        return system;
    }
}
