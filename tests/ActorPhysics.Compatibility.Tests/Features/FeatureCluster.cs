using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Client;
using ActorPhysics.Compatibility.Tests.Entities;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Backup;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Testing;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorPhysics.Compatibility.Tests.Features;

/// <summary>The nodes of a <see cref="FeatureSet"/> in this process, and a TCP client. A folder into which a backup was restored starts from that.</summary>
internal sealed class FeatureCluster(FeatureSet set, string folder) : IAsyncDisposable
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private const string Name = "features";

    private readonly List<Node> _hosts = [];
    private readonly List<ActorSystem> _systems = [];
    private readonly ByzantineKeys? _keys = set.IsByzantine ? new ByzantineKeys(folder, Name, set.Nodes) : null;
    private FixedPorts? _ports;
    private ActorPhysicsClient? _client;

    public ActorPhysicsClient Client => _client ?? throw new InvalidOperationException("the cluster has not started");

    public EntityClient Entities => field ??= new EntityClient(Client, Register);

    /// <summary>For the client and standalone nodes.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    public Action<StateMachineRegistry> RegisterEntities { get; init; } = EntityContents.Register;

    /// <summary>Adds destinations beside <see cref="Cards"/>.</summary>
    public Action<EffectDeliverers>? AddEffects { get; init; }

    /// <summary>HOCON that replaces the settings which both hosts share.</summary>
    public string Overrides { get; init; } = "";

    public CardService Cards { get; } = new();

    /// <summary>The first node's actor system; null in the standalone host.</summary>
    public ActorSystem? Actors => _systems.FirstOrDefault();

    public IEnumerable<int> Nodes => Enumerable.Range(1, set.Nodes);

    public IEnumerable<string> ContactPoints => Nodes.Select(node => $"127.0.0.1:{(set.IsAkka ? FixedPorts.ClientPortOf(node) : FixedPorts.PeerPortOf(node))}");

    public async Task StartAsync()
    {
        _ports = await FixedPorts.TakeAsync();
        if (set.IsAkka)
        {
            _systems.AddRange(Nodes.Select(SystemOf));
            await Task.WhenAll(_systems.Select(system => system.GetActorPhysics().Started)).WaitAsync(Timeout);
        }
        else
        {
            _hosts.AddRange(Nodes.Select(HostOf));
            await Task.WhenAll(_hosts.Select(host => host.StartAsync())).WaitAsync(Timeout);
        }

        _client = await ConnectAsync();
    }

    /// <summary>Causal writes need a client of their own: another call's search for a leader closes the connection to a busy node, and their outcome is then unknown.</summary>
    public async Task<ActorPhysicsClient> ConnectAsync() => await ActorPhysicsClient.ConnectAsync(new ClientOptions
    {
        Nodes = [.. ContactPoints.Select(NodeAddress.Parse)],
        Credentials = _keys is null ? [] : [_keys.Client],
        Clock = Clock,
        ConnectTimeout = Timeout,
        RequestTimeout = Timeout,
    });

    public async ValueTask DisposeAsync()
    {
        using (_ports)
        using (_keys)
        {
            if (_client is not null)
            {
                await _client.DisposeAsync();
            }

            await Task.WhenAll([.. _hosts.Select(host => host.StopAsync()), .. _systems.Select(system => system.Terminate())]);
            await Task.WhenAll(_hosts.Select(host => host.DisposeAsync().AsTask()));
        }
    }

    private string SettingsOf(int node) => $$"""
        actorphysics {
          cluster { id = {{Name}}, nodes = [ {{string.Join(", ", Nodes.Select(each => $"{{ id = {each}, name = n{each}, address = \"127.0.0.1:{FixedPorts.PeerPortOf(each)}\" }}"))}} ] }
          node { id = {{node}}, shutdown-timeout = 1 s }
          group-defaults.members = [{{string.Join(", ", Nodes)}}]
          config.report-interval = 200 ms
          snapshots.every-entries = 20
          store.memory-bytes = 32 MiB
        }
        {{(BackupFile.SettingsIn(folder) is { } restored ? File.ReadAllText(restored) : GroupsOf(node))}}
        {{Overrides}}
        """;

    private string GroupsOf(int node)
    {
        if (set.HasEntities)
        {
            return EntityContents.Settings(storage: set.IsAkka ? "disk" : "memory");
        }

        return _keys is null ? Contents.Settings : ByzantineGroupOf(node, _keys);
    }

    private void Register(StateMachineRegistry machines)
    {
        if (set.HasEntities)
        {
            RegisterEntities(machines);
        }
    }

    private EffectDeliverers AddDestinations(EffectDeliverers effects)
    {
        AddEffects?.Invoke(effects);
        return Cards.AddTo(effects);
    }

    private static string ByzantineGroupOf(int node, ByzantineKeys keys) =>
        $"actorphysics.groups = [ {{ id = {Contents.MainGroup.Value}, name = main, failure-model = byzantine, public-keys = {Quoted.Hocon(keys.PublicFile)}, signing-key = {Quoted.Hocon(keys.FileOf(node))} }} ]";

    private Node HostOf(int node)
    {
        var options = NodeOptions.FromText($$"""
            {{SettingsOf(node)}}
            actorphysics {
              node.data-dir = {{Quoted.Hocon(Path.Combine(folder, $"node-{node}"))}}
              journal { kind = {{set.Store}}, segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB }
            }
            """);
        var machines = StateMachineRegistry.WithBuiltIns();
        Register(machines);
        return new Node(options, machines, NullLoggerFactory.Instance, Clock, AddDestinations(new EffectDeliverers()));
    }

    private ActorSystem SystemOf(int node)
    {
        Config config = ConfigurationFactory.ParseString($$"""
            {{SettingsOf(node)}}
            actorphysics {
              node.client-address = "127.0.0.1:{{FixedPorts.ClientPortOf(node)}}"
              journal.connection-string = {{Quoted.HoconDataSource(Path.Combine(folder, $"node-{node}.db"))}}
              persistence.journal = "actorphysics.{{(set.Store == "akka-wal" ? "wal" : "journal")}}"
              wal { segment-bytes = 8 MiB, disk-reserve-bytes = 4 MiB }
            }
            akka {
              loglevel = ERROR
              actor.provider = cluster
              cluster.seed-nodes = [ "akka.tcp://{{Name}}@127.0.0.1:{{FixedPorts.PeerPortOf(1)}}" ]
              cluster.downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster"
              remote.retry-gate-closed-for = 100 ms
              remote.use-passive-connections = off
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{FixedPorts.PeerPortOf(node)}}, batching.enabled = off }
              coordination.lease.actorphysics { heartbeat-timeout = 1 h, heartbeat-interval = 20 m, lease-operation-timeout = 2 m }
              coordinated-shutdown.run-by-actor-system-terminate = off
            }
            """);
        return ActorSystem.Create(Name,
            BootstrapSetup.Create().WithConfig(config).WithActorPhysics(Register, effects => AddDestinations(effects)));
    }
}
