using System.Net;
using System.Net.Sockets;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Protocol.Line;
using Akka.Actor;
using Akka.Configuration;
using CounterRef = ActorPhysics.Akka.Groups.MachineRef<ActorPhysics.Akka.Tests.Add, ActorPhysics.Akka.Tests.Total, ActorPhysics.Akka.Tests.AskTotal, ActorPhysics.Akka.Tests.Total>;

namespace ActorPhysics.Akka.Tests;

/// <summary>
/// Actor systems in this process that know each other over sockets alone, each with a database of its own. The group <c>counter</c> has a replica in every one.
/// </summary>
internal sealed class PhysicsCluster : IAsyncDisposable
{
    public static readonly GroupId Group = new(1);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _folder = Directory.CreateTempSubdirectory("actorphysics-akka-").FullName;
    private readonly int[] _ports;
    private readonly string _settings;
    private readonly SortedDictionary<int, ActorSystem> _systems = [];
    private readonly List<ActorSystem> _others = [];

    private PhysicsCluster(int nodes, string settings) => (_ports, _settings) = (FreePorts(nodes), settings);

    /// <summary>Whether a node's machine throws at a number.</summary>
    public Func<int, long, bool> IsPoison { get; set; } = static (_, _) => false;

    /// <summary>HOCON laid over the settings of the systems that start from now on.</summary>
    public string Edit { get; set; } = "";

    public ActorSystem this[int node] => _systems[node];

    public string DatabaseOf(int node) => $"{_folder}/node-{node}.db";

    public Address AddressOf(int node) => new("akka.tcp", "specs", "127.0.0.1", _ports[node - 1]);

    public IEnumerable<int> Running => _systems.Keys;

    /// <summary>Registers who carries out effects in a node's system.</summary>
    private Action<int, EffectDeliverers>? Deliverers { get; init; }

    private int Hosts { get; init; }

    /// <param name="settings">HOCON that counts for more than that of this class.</param>
    /// <param name="deliverers">Registers who carries out effects in a node's system.</param>
    /// <param name="clients">How many of the nodes, the last ones, take no replicas of spaces.</param>
    public static async Task<PhysicsCluster> StartAsync(int nodes, string settings = "", Action<int, EffectDeliverers>? deliverers = null, int clients = 0)
    {
        var cluster = new PhysicsCluster(nodes, settings) { Deliverers = deliverers, Hosts = nodes - clients };
        await Task.WhenAll(Enumerable.Range(1, nodes).Select(cluster.StartNodeAsync));
        return cluster;
    }

    /// <summary>Starts a node from its database.</summary>
    public async Task StartNodeAsync(int node)
    {
        ActorSystem system = Create(node, _ports);
        lock (_systems)
        {
            _systems[node] = system;
        }

        await ActorPhysics.Get(system).Started.WaitAsync(Patience);
    }

    /// <summary>Starts a second system that believes to be a node and has its database: what a split cluster, or an operator in a hurry, makes.</summary>
    public async Task<ActorSystem> StartTwinAsync(int node)
    {
        int[] ports = [.. _ports];
        ports[node - 1] = FreePorts(1)[0];
        ActorSystem twin = Create(node, ports);
        _others.Add(twin);
        await ActorPhysics.Get(twin).Started.WaitAsync(Patience);

        // Which of two is the later one is decided when its incarnation begins, not when its system does.
        using var deadline = new CancellationTokenSource(Patience);
        while ((await ActorPhysics.Get(twin).ReplicaAsync(Group)).Incarnation == 0)
        {
            await Task.Delay(20, deadline.Token);
        }

        return twin;
    }

    /// <summary>Ends a node without a word to anybody.</summary>
    public async Task KillAsync(int node)
    {
        ActorSystem system = _systems[node];
        lock (_systems)
        {
            _systems.Remove(node);
        }

        await system.Terminate();
    }

    public static Task<CounterRef> CounterAsync(ActorSystem system) => ActorPhysics.Get(system).MachineAsync<Add, Total, AskTotal, Total>("counter");

    /// <summary>The node that leads the group in the highest epoch, once there is one.</summary>
    public async Task<int> LeaderAsync()
    {
        using var deadline = new CancellationTokenSource(Patience);
        while (true)
        {
            ReplicaPicture[] pictures = await Task.WhenAll(_systems.Values.Select(system => ActorPhysics.Get(system).ReplicaAsync(Group)));
            ReplicaPicture? leader = pictures.Where(picture => picture.Role == LineRole.Leader).MaxBy(picture => picture.Epoch);
            if (leader is not null)
            {
                return (int)leader.Node.Value;
            }

            await Task.Delay(20, deadline.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_systems.Values.Concat(_others).Select(system => system.Terminate()));
        Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }

    private ActorSystem Create(int node, int[] ports)
    {
        string nodes = string.Join(", ", ports.Select((port, index) => $"{{ id = {index + 1}, address = \"127.0.0.1:{port}\" }}"));
        Config config = ConfigurationFactory.ParseString(Edit).WithFallback(_settings).WithFallback(ConfigurationFactory.ParseString(
            $$"""
            actorphysics {
              cluster { id = specs, nodes = [ {{nodes}} ] }
              node { id = {{node}}, takes-replicas = {{(node <= Hosts ? "on" : "off")}}, restart-pause = 200 ms }
              groups = [ { id = 1, name = counter, machine = counter, members = [ {{string.Join(", ", ports.Select((_, index) => index + 1))}} ] } ]
              journal.connection-string = "Data Source={{DatabaseOf(node)}}"
              protocol {
                heartbeat-interval = 50 ms
                lease.duration = 250 ms
                election-timeout { min = 300 ms, max = 600 ms }
              }
            }
            akka {
              loglevel = WARNING
              actor.provider = cluster
              cluster.seed-nodes = [ "akka.tcp://specs@127.0.0.1:{{ports[0]}}" ]
              cluster.sharding.state-store-mode = ddata
              # Specs kill majorities, and systems in the middle of a handshake.
              cluster.split-brain-resolver.stable-after = 10 m
              remote.dot-netty.tcp.connection-timeout = 5 s
              remote.retry-gate-closed-for = 100 ms
              remote.use-passive-connections = off
              remote.dot-netty.tcp.batching.enabled = off
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{ports[node - 1]}}, maximum-frame-size = 4 MiB }
              coordinated-shutdown.run-by-actor-system-terminate = off
            }
            """));
        return ActorSystem.Create("specs", BootstrapSetup.Create().WithConfig(config).WithActorPhysics(
            machines => machines.Add("counter", () => new Counter(amount => IsPoison(node, amount))).Add("payouts", () => new Payouts())
                .Add("forgetful", () => new ForgetfulCounter<AskTotal>()).Add("lossy", () => new ForgetfulCounter<IComparable>()),
            effects => Deliverers?.Invoke(node, effects)));
    }

    private static int[] FreePorts(int count)
    {
        // All are held at once, so that none is given out twice.
        TcpListener[] holders = [.. Enumerable.Range(0, count).Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        foreach (TcpListener holder in holders)
        {
            holder.Start();
        }

        int[] ports = [.. holders.Select(holder => ((IPEndPoint)holder.LocalEndpoint).Port)];
        foreach (TcpListener holder in holders)
        {
            holder.Dispose();
        }

        return ports;
    }
}
