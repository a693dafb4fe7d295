using System.Text.Json;
using ActorPhysics.Akka;
using ActorPhysics.Akka.Testing;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Crdts;
using Akka.Actor;
using Akka.Cluster;
using Akka.DistributedData;

namespace ActorPhysics.Benchmarks.Causal;

/// <summary>PN counters on three Akka.NET nodes. An increment is acknowledged when it is on its node's disk.</summary>
internal interface ICounters
{
    TestCluster Nodes { get; }

    Task IncrementAsync(int node, string key);

    Task<long> ReadAsync(int node, string key);
}

internal sealed class CausalCounters(TestCluster nodes) : ICounters
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public TestCluster Nodes { get; } = nodes;

    public CausalSpaceClient[] Replicas { get; } =
        [.. nodes.Running.Select(node => new CausalSpaceClient(nodes[node].GetActorPhysics().Client, "bench") { Node = new NodeId((ulong)node) })];

    public static async Task<CausalCounters> StartAsync() => new(await TestCluster.StartAsync(new TestClusterOptions
    {
        Config = """
            akka.loglevel = OFF
            actorphysics {
              config.group = 1
              groups = [ { id = 1, name = config, machine = config, members = [ 1, 2, 3 ] } ]
              spaces = [ { name = bench, mode = causal } ]
            }
            """,
    }));

    public Task IncrementAsync(int node, string key) => Replicas[node - 1].UpdateAsync(CrdtUpdate.Increment(key), timeout: Timeout).AsTask();

    public async Task<long> ReadAsync(int node, string key) => (await Replicas[node - 1].ReadAsync(new CrdtQuery(key), Timeout)).Result.Number;
}

/// <summary>Akka.DistributedData with its defaults, and every key durable in LMDB.</summary>
internal sealed class DistributedDataCounters(TestCluster nodes) : ICounters
{
    public TestCluster Nodes { get; } = nodes;

    /// <param name="tuning">HOCON inside <c>akka.cluster.distributed-data</c>.</param>
    public static async Task<DistributedDataCounters> StartAsync(string folder, string tuning)
    {
        TestCluster nodes = await TestCluster.StartAsync(new TestClusterOptions
        {
            // The kit always starts ActorPhysics. A group of one member replicates nothing.
            NodeConfig = node => $$"""
                akka.loglevel = ERROR
                actorphysics.groups = [ { id = 1, name = idle, members = [ 1 ] } ]
                akka.cluster.distributed-data {
                  durable {
                    keys = [ "*" ]
                    store-actor-class = "{{typeof(LmdbStore).AssemblyQualifiedName}}"
                    lmdb.dir = {{JsonSerializer.Serialize(Path.Combine(folder, $"n{node}"))}}
                  }
                  {{tuning}}
                }
                """,
        });
        using var deadline = new CancellationTokenSource(CausalCounters.Timeout);
        foreach (int node in nodes.Running)
        {
            while ((await DistributedData.Get(nodes[node]).Replicator.Ask<ReplicaCount>(Dsl.GetReplicaCount, deadline.Token)).N < 3)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(100), deadline.Token);
            }
        }

        return new DistributedDataCounters(nodes);
    }

    public async Task IncrementAsync(int node, string key)
    {
        var cluster = Cluster.Get(Nodes[node]);
        IUpdateResponse response = await AskAsync<IUpdateResponse>(node, Dsl.Update(new PNCounterKey(key), PNCounter.Empty, WriteLocal.Instance, counter => counter.Increment(cluster)));
        response.ThrowOnFailure();
    }

    public async Task<long> ReadAsync(int node, string key) =>
        await AskAsync<object>(node, Dsl.Get(new PNCounterKey(key), ReadLocal.Instance)) is GetSuccess { Data: PNCounter counter } ? (long)counter.Value : 0;

    private Task<T> AskAsync<T>(int node, object request) => DistributedData.Get(Nodes[node]).Replicator.Ask<T>(request, TimeSpan.FromMinutes(10));
}
