using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Effects;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Hosting.Tests.Loops;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>Standalone nodes of one cluster in this process, each with its own data folder and port. Nodes are numbered from 1.</summary>
/// <remarks>They have a <see cref="SteadyLeader"/>, unless the settings give other election timeouts.</remarks>
internal sealed class TestCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-nodes-");
    private readonly int[] _ports;
    private readonly string _settings;
    private readonly Func<int, StateMachineRegistry> _machines;
    private readonly Node?[] _nodes;
    private readonly List<ActorPhysicsClient> _clients = [];

    /// <param name="nodes">How many.</param>
    /// <param name="settings">HOCON inside the section <c>actorphysics</c>, the same for all nodes.</param>
    /// <param name="machines">The state machines that each node knows; null for the built-in ones.</param>
    public TestCluster(int nodes = 3, string settings = "", Func<int, StateMachineRegistry>? machines = null)
    {
        _ports = LoopbackPorts.Find(nodes);
        _settings = settings;
        _machines = machines ?? (_ => StateMachineRegistry.WithBuiltIns());
        _nodes = new Node?[nodes];
    }

    public RecordingLogger Log { get; } = new();

    /// <summary>The lines of <see cref="Log"/> from Information up, each with its time, node and level.</summary>
    public ConcurrentQueue<string> Transcript { get; } = new();

    /// <summary>Who brings effects to the outside world, the same for all nodes; null: nobody.</summary>
    public EffectDeliverers? Effects { get; init; }

    /// <summary>Takes the place of <see cref="Effects"/> where the nodes differ.</summary>
    public Func<int, EffectDeliverers>? EffectsOf { get; init; }

    /// <summary>The clocks of each node's machine; null for the system's.</summary>
    public Func<int, TimeProvider>? Clocks { get; init; }

    public string Folder => _folder.FullName;

    public static GroupId FirstGroup => new(1);

    public IEnumerable<int> Running => Enumerable.Range(1, _nodes.Length).Where(number => _nodes[number - 1] is not null);

    public Node this[int number] => _nodes[number - 1] ?? throw new InvalidOperationException($"node {number} does not run");

    public int PortOf(int number) => _ports[number - 1];

    public string FolderOf(int number) => Path.Combine(_folder.FullName, $"n{number}");

    public NodeOptions OptionsOf(int number) => NodeOptions.FromText(TextOf(number), $"n{number}");

    /// <param name="cluster">Another name than the cluster's own.</param>
    public string TextOf(int number, string cluster = "test")
    {
        IEnumerable<string> nodes = _ports.Select((port, index) =>
            string.Create(CultureInfo.InvariantCulture, $"{{ id = {index + 1}, name = n{index + 1}, address = \"127.0.0.1:{port}\" }}"));
        return $$"""
            actorphysics {
              cluster { id = {{cluster}}, needs-all-founders = off, nodes = [ {{string.Join(", ", nodes)}} ] }
              node { id = {{number}}, loops = {{TestLoops.Count}}, data-dir = {{JsonSerializer.Serialize(FolderOf(number))}} }
              journal { segment-bytes = 4 MiB, disk-reserve-bytes = 1 MiB }
              {{SteadyLeader.Settings}}
              {{_settings}}
            }
            """;
    }

    /// <summary>A node that was not started, with the given options.</summary>
    public Node Make(NodeOptions options)
    {
        QuickLevelGuardAttribute.RefusePrivateCluster();
        int number = checked((int)options.Node.Id.Value);
        return new Node(options, _machines(number), new NodeLogger(this, number), Clocks?.Invoke(number), EffectsOf?.Invoke(number) ?? Effects);
    }

    /// <summary>Ends when every node is connected to every other. A quorum can serve a second before the last node is dialled again.</summary>
    public async Task<TestCluster> StartAsync()
    {
        await Task.WhenAll(Enumerable.Range(1, _nodes.Length).Select(StartAsync));
        foreach (int number in Running)
        {
            Node node = this[number];
            NodeId[] others = [.. Running.Where(other => other != number).Select(other => new NodeId((ulong)other))];
            await UntilAsync(async () => await node.OnLoopAsync(() => others.All(node.IsConnected)));
        }

        return this;
    }

    public Task StartAsync(int number) => StartEditedAsync(number, "");

    /// <summary>The node's options with <paramref name="edit"/>, HOCON inside the section <c>actorphysics</c>, laid over them.</summary>
    public NodeOptions Edited(int number, string edit) => NodeOptions.FromText($"{TextOf(number)}\nactorphysics {{ {edit} }}", $"n{number}");

    public async Task StartEditedAsync(int number, string edit)
    {
        Node node = Make(Edited(number, edit));
        await node.StartAsync().Within();
        _nodes[number - 1] = node;
    }

    /// <summary>The node counts as running at once, and stays so if its start fails.</summary>
    /// <param name="overrides">HOCON from the root.</param>
    public Task BeginStartAsync(int number, string overrides)
    {
        Assert.Null(_nodes[number - 1]);
        return (_nodes[number - 1] = Make(NodeOptions.FromText($"{TextOf(number)}\n{overrides}", $"n{number}"))).StartAsync();
    }

    /// <summary>Ends a node in good order.</summary>
    public Task StopAsync(int number) => Take(number).StopAsync().Within();

    /// <summary>Ends a node like a crash.</summary>
    public Task KillAsync(int number) => Take(number).KillAsync().Within();

    public Task<ActorPhysicsClient> ConnectAsync(params int[] nodes) => ConnectAsync(TimeProvider.System, nodes);

    /// <param name="clock">The client's own.</param>
    /// <param name="nodes">Those that it is told of; all when none is named.</param>
    public async Task<ActorPhysicsClient> ConnectAsync(TimeProvider clock, params int[] nodes)
    {
        IEnumerable<int> ports = nodes.Length == 0 ? _ports : nodes.Select(PortOf);
        ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(new ClientOptions
        {
            Nodes = [.. ports.Select(port => new NodeAddress("127.0.0.1", port))],
            Name = "test",
            RequestTimeout = Deadline.Long,
            ConnectTimeout = SteadyLeader.ConnectTimeout,
            Clock = clock,
        }).Within();
        _clients.Add(client);
        return client;
    }

    public async Task<GroupStatus> GroupAsync(int number, ulong group = 1) =>
        await FindGroupAsync(number, group) ?? throw new InvalidOperationException($"node {number} knows nothing of group {group}");

    /// <summary>Null when nothing of the group is on the node.</summary>
    public async Task<GroupStatus?> FindGroupAsync(int number, ulong group = 1)
    {
        NodeStatus status = await this[number].GetStatusAsync().Within();
        return status.Groups.SingleOrDefault(candidate => candidate.Group == new GroupId(group));
    }

    /// <summary>What a node says of its own replica.</summary>
    public async Task<ReplicaStatus> ReplicaAsync(int number, ulong group = 1) =>
        (await GroupAsync(number, group)).Replicas.First(replica => replica.IsLocal);

    /// <summary>Waits until one of the running nodes leads the newest epoch that any of them knows.</summary>
    public async Task<int> LeaderAsync(ulong group = 1)
    {
        int leader = 0;
        await UntilAsync(async () =>
        {
            var seen = new List<(int Number, GroupStatus Status)>();
            foreach (int number in Running)
            {
                if (await FindGroupAsync(number, group) is { } status)
                {
                    seen.Add((number, status));
                }
            }

            LeaderEpoch epoch = seen.Max(item => item.Status.LeaderEpoch);
            leader = seen.FirstOrDefault(item => item.Status.LeaderEpoch == epoch && Leads(item.Status)).Number;
            return leader != 0;
        });
        return leader;
    }

    /// <summary>A leader refuses to hand over to a member that it has not heard yet, as just after a start.</summary>
    public static Task MakeLeaderAsync(ActorPhysicsClient client, int number) => UntilAsync(async () =>
    {
        try
        {
            await client.TransferLeadershipAsync(FirstGroup, new NodeId((ulong)number));
            return true;
        }
        catch (RequestRefusedException refusal) when (refusal.Message.Contains("does not answer", StringComparison.Ordinal))
        {
            return false;
        }
    });

    private static bool Leads(GroupStatus status) => status.Replicas.Any(replica => replica is { IsLocal: true, Role: ReplicaRole.Leader });

    public static Task UntilAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string text = "") =>
        Eventually.HoldsAsync(condition, text: text);

    /// <summary>Waits until the running replicas have applied the same prefix, and gives their states.</summary>
    /// <param name="group">The group.</param>
    /// <param name="nodes">Whose replicas; all running nodes when none is named.</param>
    public async Task<IReadOnlyList<byte[]>> SettledStatesAsync(ulong group = 1, params int[] nodes)
    {
        (LogIndex At, byte[] State)[] states = [];
        await UntilAsync(async () =>
        {
            states = await Task.WhenAll((nodes.Length == 0 ? Running : nodes).Select(number => this[number].ReadStateAsync(new GroupId(group))));
            return states.All(state => state.At == states[0].At);
        });
        return [.. states.Select(state => state.State)];
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ActorPhysicsClient client in _clients)
        {
            await client.DisposeAsync();
        }

        await Task.WhenAll(Running.ToArray().Select(KillAsync));
        _folder.Delete(recursive: true);
    }

    private Node Take(int number)
    {
        Node node = this[number];
        _nodes[number - 1] = null;
        return node;
    }

    private sealed class NodeLogger(TestCluster cluster, int number) : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            cluster.Log.Log(logLevel, eventId, state, exception, formatter);
            if (logLevel >= LogLevel.Information)
            {
                cluster.Transcript.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff} n{number} {logLevel}: {formatter(state, exception)} {exception}");
            }
        }

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
