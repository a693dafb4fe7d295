using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

public sealed class AddressChangeTests
{
    private static readonly int[] Nodes = [1, 2, 3];

    [Theory]
    [BothHosts]
    public async Task A_cluster_serves_after_all_its_addresses_change_and_two_are_exchanged(Host host)
    {
        await using var cluster = new HostCluster(host);
        int[] free = [.. LoopbackPorts.Find(7).Except(Nodes.Select(node => cluster.AddressOf(node).Port))];
        int[] ports = free[..3];
        cluster.Overrides = node => $$"""
            actorphysics.cluster.nodes = [ {{string.Join(", ", Nodes.Select(id => $"{{ id = {id}, name = node-{id}, address = \"127.0.0.1:{ports[id - 1]}\" }}"))}} ]
            akka { remote.dot-netty.tcp.port = {{ports[node - 1]}}, cluster.seed-nodes = [] }
            """;
        await cluster.StartAsync();
        Assert.Equal("1"u8.ToArray(), await IncrementOnceRegisteredAsync());

        await Task.WhenAll(Nodes.Select(cluster.KillAsync));
        ports = [free[1], free[0], free[3]];
        await Task.WhenAll(Nodes.Select(cluster.StartAsync));

        Assert.Equal("2"u8.ToArray(), await IncrementOnceRegisteredAsync());

        async Task<byte[]> IncrementOnceRegisteredAsync()
        {
            await using ActorPhysicsClient client = await ActorPhysicsClient.ConnectAsync(new ClientOptions
            {
                Nodes = [.. Nodes.Select(node => host == Host.Akka ? cluster.AddressOf(node) : new NodeAddress("127.0.0.1", ports[node - 1]))],
                RequestTimeout = Cli.Tests.Cli.Patience,
                ConnectTimeout = Cli.Tests.Cli.Patience,
            });
            await HostCluster.UntilAsync(async () =>
                (await new ControlClient(client).NodesAsync()).Select(known => known.Node.Address).SequenceEqual(ports.Select(port => $"127.0.0.1:{port}")));
            return (await new KvClient(client, new GroupId(1)).AddAsync("starts", 1)).Result.Value.GetValueOrDefault().ToArray();
        }
    }
}
