using System.Collections.Concurrent;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Hosts.Tests.Bft;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests.Deployments;

/// <summary>A cluster whose group 1 runs the machine of a <see cref="Build"/>, which may differ from node to node.</summary>
internal sealed class Deployment : IAsyncDisposable
{
    private static readonly GroupId Group = new(1);

    private readonly ConcurrentDictionary<int, Build> _builds = [];
    private TestKeys? _keys;
    private ActorPhysicsClient? _signer;

    /// <param name="settings">HOCON inside the section <c>actorphysics</c>.</param>
    /// <param name="hasOtherGroup">Whether the nodes also hold a key-value group.</param>
    public Deployment(Host host, int nodes, Build first, string settings = "", bool hasOtherGroup = false)
    {
        Nodes = [.. Enumerable.Range(1, nodes)];
        string members = $"members = [{string.Join(", ", Nodes)}]";
        string other = hasOtherGroup ? $", {{ id = 2, name = other, {members} }}" : "";
        Cluster = new HostCluster(host, nodes)
        {
            Machines = (node, machines) => _builds.GetValueOrDefault(node, first).AddTo(machines),
            Overrides = _ => $$"""
                actorphysics {
                  config.group = 0
                  groups = [{ id = 1, name = main, machine = sum, {{members}} }{{other}}]
                  snapshots.digest-interval = 30 d
                  snapshots.stop-timeout = 100 s
                  {{settings}}
                }
                """,
        };
    }

    public HostCluster Cluster { get; }

    public int[] Nodes { get; }

    /// <summary>Four nodes whose group is Byzantine.</summary>
    public static async Task<Deployment> StartByzantineAsync(Host host, Build first)
    {
        var deployment = new Deployment(host, nodes: 4, first, "cluster.id = signed, group-defaults.failure-model = byzantine");
        TestKeys keys = deployment._keys = await TestKeys.CreateAsync(Path.Combine(deployment.Cluster.Folder, "keys"), "signed");
        Func<int, string> settings = deployment.Cluster.Overrides;
        deployment.Cluster.Overrides = node => settings(node) + keys.SettingsOf(node);
        return await deployment.StartAsync();
    }

    public async Task<Deployment> StartAsync()
    {
        await Cluster.StartAsync();
        await Task.WhenAll(Nodes.Select(node => UntilAsync(node, HealthLevel.Healthy)));
        return this;
    }

    public Task StartAsync(int node, Build build)
    {
        _builds[node] = build;
        return Cluster.StartAsync(node);
    }

    /// <summary>Stops a node in order, and starts it with a build.</summary>
    public async Task DeployAsync(int node, Build build)
    {
        await Cluster.StopAsync(node);
        await StartAsync(node, build);
    }

    public async Task<MachineClient<long, long, int, long>> ConnectAsync() =>
        new(_keys is null ? await Cluster.ConnectAsync() : _signer ??= await _keys.ConnectAsync(Cluster.AddressOf(1)), Group);

    /// <summary>Returns the sum, once these nodes or all have applied the command.</summary>
    public async Task<long> AddAsync(long amount, params int[] nodes)
    {
        Reply<long> reply = await (await ConnectAsync()).ApplyAsync(amount);
        foreach (int node in nodes is [] ? Nodes : nodes)
        {
            await HostCluster.UntilAsync(async () => (await ReplicaAsync(node)).Applied >= reply.Coordinate.Index);
        }

        return reply.Result;
    }

    public async Task<long> SumAsync() => (await (await ConnectAsync()).QueryAsync(0)).Result;

    public async Task<ReplicaStatus> ReplicaAsync(int node) => (await Cluster.StatusAsync(node)).Groups.Single(group => group.Group == Group).Replicas[0];

    public async Task<Health> HealthAsync(int node) => Health.OfNode(await Cluster.StatusAsync(node));

    public Task UntilAsync(int node, HealthLevel level)
    {
        Health? health = null;
        return Eventually.HoldsAsync(async () => (health = await HealthAsync(node)).Level == level, () => $"node {node} is {health}");
    }

    public Task UntilStoppedAsync(int node) => HostCluster.UntilAsync(async () => (await ReplicaAsync(node)).StoppedBecause.Length > 0);

    public async ValueTask DisposeAsync()
    {
        await (_signer?.DisposeAsync() ?? ValueTask.CompletedTask);
        await Cluster.DisposeAsync();
    }
}
