using System.Runtime.CompilerServices;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Entities;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using CommandLine = ActorPhysics.Cli.Tests.Cli;
using Config = Akka.Configuration.Config;
using CoordinatedShutdown = Akka.Actor.CoordinatedShutdown;
using StandaloneCluster = ActorPhysics.Hosting.Tests.Nodes.TestCluster;

namespace ActorPhysics.Hosts.Tests;

/// <summary>
/// Nodes of either host in this process, reached over the client protocol. Nodes count from 1. The first three found the key-value group 1 and the config
/// group 2. They have a <see cref="SteadyLeader"/>, unless the settings give other election timeouts.
/// </summary>
/// <param name="settings">HOCON inside the section <c>actorphysics</c>.</param>
internal sealed class HostCluster(Host host, int nodes = 3, string settings = "") : IAsyncDisposable
{
    // The adapter that is left out serves only the test kit's partitions.
    private const string TemplateRemoting = "akka.remote { use-dispatcher = actorphysics-remoting, dot-netty.tcp.applied-adapters = [] }";

    private readonly List<ActorPhysicsClient> _clients = [];
    private TestCluster? _akka;

    public Action<int, StateMachineRegistry>? Machines { get; init; }

    public Action<int, EffectDeliverers>? Effects { get; init; }

    public Func<int, TimeProvider> Clocks { get; init; } = _ => TimeProvider.System;

    /// <summary>HOCON from the root that overrides a node's settings when it next starts.</summary>
    public Func<int, string> Overrides { get; set; } = _ => "";

    /// <summary>Deleted with the cluster.</summary>
    public string Folder => Standalone.Folder;

    /// <summary>What the nodes have logged.</summary>
    public IEnumerable<string> Transcript => Standalone.Transcript;

    private IEnumerable<int> All => Enumerable.Range(1, nodes);

    /// <summary>On Akka.NET it only supplies the folder, the client ports and the transcript.</summary>
    private StandaloneCluster Standalone => field ??= new StandaloneCluster(nodes, machines: MachinesOf) { EffectsOf = EffectsOf, Clocks = Clocks };

    public static Task UntilAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        Eventually.HoldsAsync(condition, text: text);

    /// <summary>Makes a node the leader of a group. A single transfer fails while that node has not yet connected to the leader.</summary>
    public static Task UntilLeadsAsync(ActorPhysicsClient client, GroupId group, NodeId node) =>
        UntilAsync(async () => await Record.ExceptionAsync(() => client.TransferLeadershipAsync(group, node)) is null);

    public NodeAddress AddressOf(int node) => new("127.0.0.1", Standalone.PortOf(node));

    public global::Akka.Actor.ActorSystem SystemOf(int node) => _akka![node];

    public Node StandaloneOf(int node) => Standalone[node];

    /// <summary>A node's data folder, or its database.</summary>
    public string DataOf(int node) => host switch
    {
        Host.Akka => $"{_akka!.DatabaseOf(node)}-log",
        Host.AkkaSql => _akka!.DatabaseOf(node),
        _ => Standalone.FolderOf(node),
    };

    public async Task<HostCluster> StartAsync()
    {
        QuickLevelGuardAttribute.RefusePrivateCluster();
        if (host is Host.Akka or Host.AkkaSql)
        {
            TranscriptLogger.Transcripts[Folder] = Standalone.Transcript;
            _akka = await TestCluster.StartAsync(new TestClusterOptions
            {
                Nodes = nodes,
                Journal = host == Host.Akka ? PhysicsJournalKind.Wal : PhysicsJournalKind.Sql,
                DirectLink = host == Host.Akka,
                Config = host == Host.Akka ? TemplateRemoting : Config.Empty,
                Machines = Machines,
                Effects = Effects,
                Clocks = Clocks,
                NodeConfig = node => $"""
                    {SettingsWith($"node.client-address = \"{AddressOf(node)}\", node.loops = {TestLoops.Count}")}
                    {TranscriptLogger.SettingsOf(Folder, node)}
                    {Overrides(node)}
                    """,
            });
        }
        else
        {
            await Task.WhenAll(All.Select(StartAsync));
        }

        return this;
    }

    public Task StartAsync(int node)
    {
        if (_akka is not null)
        {
            return _akka.StartNodeAsync(node);
        }

        IEnumerable<string> listed = All.Select(each => $"{{ id = {each}, name = node-{each}, address = \"{AddressOf(each)}\" }}");
        string text = SettingsWith($$"""
            cluster { id = specs, nodes = [ {{string.Join(", ", listed)}} ] }
            node.loops = {{(host == Host.SeveralLoops ? "3" : TestLoops.Count)}}
            """);
        return Standalone.BeginStartAsync(node, $"{text}\n{Overrides(node)}");
    }

    public Task KillAsync(int node) => _akka?.KillAsync(node) ?? Standalone.KillAsync(node);

    /// <summary>Stops a node as SIGTERM does.</summary>
    public async Task StopAsync(int node)
    {
        if (_akka is null)
        {
            await Standalone.StopAsync(node);
            return;
        }

        await CoordinatedShutdown.Get(SystemOf(node)).Run(CoordinatedShutdown.ClrExitReason.Instance);
        await KillAsync(node);
    }

    public Task<NodeStatus> StatusAsync(int node) => _akka?[node].GetActorPhysics().GetStatusAsync() ?? Standalone[node].GetStatusAsync();

    public IMonitoredNode MonitoredOf(int node) => (IMonitoredNode?)_akka?[node].GetActorPhysics() ?? Standalone[node];

    /// <summary>Runs on the node's loop.</summary>
    public Task<T> OnCoreAsync<T>(int node, Func<NodeCore, T> work) => _akka is null
        ? Standalone[node].OnLoopAsync(() => work(Standalone[node].Core))
        : _akka[node].GetActorPhysics().AskCoreAsync<T>((core, answer) => answer(work(core)), CommandLine.Patience);

    public EntityClient EntitiesOf(int node) =>
        (_akka?[node].GetActorPhysics().Entities ?? Standalone[node].Entities).WithTimeout(CommandLine.Patience);

    /// <summary>Keeps a running node at these points until it is restarted or released with <see cref="PausePoint.None"/>.</summary>
    public async Task HoldAsync(int node, PausePoint points)
    {
        NodeCore core = _akka is null
            ? Standalone[node].Core
            : await _akka[node].GetActorPhysics().AskCoreAsync<NodeCore>((own, answer) => answer(own), CommandLine.Patience);
        core.Pauses.Held = points;
    }

    public long DiskBytesOf(int node)
    {
        string? database = host == Host.AkkaSql ? DataOf(node) : null;
        var folder = new DirectoryInfo(Path.GetDirectoryName(database) ?? DataOf(node));
        return folder.EnumerateFiles(Path.GetFileName(database) + "*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);
    }

    /// <summary>Kills a node and deletes its storage.</summary>
    public async Task WipeAsync(int node)
    {
        await KillAsync(node);
        if (host == Host.AkkaSql)
        {
            string database = DataOf(node);
            Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
            Array.ForEach(Directory.GetFiles(Path.GetDirectoryName(database)!, Path.GetFileName(database) + "*"), File.Delete);
        }
        else
        {
            Directory.Delete(DataOf(node), recursive: true);
        }
    }

    /// <param name="seeds">The nodes that the client is told of; all when none is named.</param>
    public async Task<ActorPhysicsClient> ConnectAsync(params int[] seeds)
    {
        _clients.Add(await ActorPhysicsClient.ConnectAsync(new ClientOptions
        {
            Nodes = [.. (seeds is [] ? All : seeds).Select(AddressOf)],
            RequestTimeout = CommandLine.Patience,
            ConnectTimeout = SteadyLeader.ConnectTimeout,
        }));
        return _clients[^1];
    }

    /// <summary>Waits until the config group can place replicas on every node.</summary>
    public Task UntilRegisteredAsync() => UntilRegisteredAsync(nodes);

    public async Task UntilRegisteredAsync(int count)
    {
        var control = new ControlClient(await ConnectAsync());
        await UntilAsync(async () => (await control.NodesAsync()).Count(each => each.Node.TakesReplicas) == count);
    }

    /// <summary>Runs <c>actorphysics</c> against the cluster.</summary>
    public Task<CliResult> RunAsync(params string[] command) =>
        CommandLine.RunAsync(TimeSpan.FromMinutes(5), [.. command, "--timeout", "60", "--nodes", string.Join(',', All.Select(AddressOf))]);

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public async Task<string> SucceedsAsync(params string[] command)
    {
        CliResult result = await RunAsync(command);
        Assert.True(result.ExitCode == 0, $"{string.Join(' ', command)}: {result}");
        return result.Output;
    }

    /// <summary>Lets the calls and effects go on after a restore or a forced recovery, as an operator does.</summary>
    public Task ReleaseAsync() => UntilAsync(async () => (await RunAsync("waiting", "release", "--all")).ExitCode == 0);

    /// <summary>A new shard begins with the first version of its machine.</summary>
    public async Task UntilEntitiesAreCurrentAsync()
    {
        int shards = (await EntitiesOf(1).Caller.MapAsync(TimeSpan.FromMinutes(2), CancellationToken.None)).Shards.Length;
        await UntilAsync(async () => (await StatusAsync(1)).Groups.Count(group =>
            group.Name.StartsWith("entities", StringComparison.Ordinal)
            && group.MachineVersion > 0
            && group.MachineVersion == group.SupportedMachineVersion) == shards);
    }

    public async ValueTask DisposeAsync()
    {
        // Before the nodes stop, so that the log ends with what the test did.
        await File.WriteAllLinesAsync(ProcessLogsAttribute.FileOf($"{host}-cluster-{Standalone.PortOf(1)}"), Standalone.Transcript);
        TranscriptLogger.Transcripts.TryRemove(Folder, out _);
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
        await (_akka?.DisposeAsync() ?? ValueTask.CompletedTask);

        // Windows deletes no open file, and a test may have kept a service's database in the folder.
        if (Directory.Exists(Folder) && Directory.EnumerateFiles(Folder, "*.db").Any())
        {
            Microsoft.Data.Sqlite.SqliteConnection.ClearAllPools();
        }

        await Standalone.DisposeAsync();
    }

    private StateMachineRegistry MachinesOf(int node)
    {
        StateMachineRegistry machines = StateMachineRegistry.WithBuiltIns();
        Machines?.Invoke(node, machines);
        return machines;
    }

    private EffectDeliverers EffectsOf(int node)
    {
        var effects = new EffectDeliverers();
        Effects?.Invoke(node, effects);
        return effects;
    }

    private string SettingsWith(string own)
    {
        string founders = string.Join(", ", All.Take(3));
        return $$"""
            actorphysics {
              groups = [ { id = 1, name = main, members = [{{founders}}] }, { id = 2, name = config, machine = config, members = [{{founders}}] } ]
              config { group = 2, report-interval = 200 ms }
              effects.drain-timeout = 0 s
              {{SteadyLeader.Settings}}
              {{own}}
              {{settings}}
            }
            """;
    }
}
