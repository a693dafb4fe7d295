using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Membership;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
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

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task Nodes_that_join_a_founder_at_its_new_address_never_learn_the_former_one(Host host)
    {
        const string OneFounder = "groups = [ { id = 2, name = config, machine = config, members = [1] } ]";
        await using var cluster = new HostCluster(host, settings: OneFounder);
        int[] free = [.. LoopbackPorts.Find(7).Except(Nodes.Select(node => cluster.AddressOf(node).Port))];
        int[] ports = free[..3];
        string former = $"127.0.0.1:{ports[0]}";
        bool grows = false;
        cluster.Overrides = node => $$"""
            actorphysics.cluster.nodes = [ {{string.Join(", ", Nodes.Select(EntryOf))}} ]
            actorphysics.config.auto-grow = {{(grows ? "on" : "off")}}
            actorphysics.snapshots.every-log-bytes = {{(grows ? "64 MiB" : "16 KiB")}}
            akka { remote.dot-netty.tcp.port = {{ports[node - 1]}}, cluster.seed-nodes = [], loglevel = INFO, stdout-loglevel = OFF }
            """;
        await cluster.StartAsync();
        await using (ActorPhysicsClient first = await ConnectAsync())
        {
            // The newcomers will begin from a snapshot that has the former address.
            var control = new ControlClient(first);
            await HostCluster.UntilAsync(async () => (await control.NodesAsync()).Length == Nodes.Length);
            await HostCluster.UntilAsync(async () =>
            {
                await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => control.DrainAsync(new NodeId(3), drain: false)));
                return (await cluster.StatusAsync(1)).Groups[0].Replicas[0].TrimmedThrough > LogIndex.Zero;
            });
        }

        await Task.WhenAll(cluster.KillAsync(1), cluster.WipeAsync(2), cluster.WipeAsync(3));
        int earlierLines = cluster.Transcript.Count();
        ports[0] = free[3];
        grows = true;
        await Task.WhenAll(Nodes.Select(cluster.StartAsync));

        await using ActorPhysicsClient client = await ConnectAsync();
        var members = new MembershipClient(client, new GroupId(2));
        await HostCluster.UntilAsync(async () => await members.DescribeAsync() is { IsSettled: true, Configuration.Quorums.Members.Length: 3 });
        Assert.DoesNotContain(cluster.Transcript.Skip(earlierLines), line => line.Contains($"(node-1) at {former}", StringComparison.Ordinal));

        string EntryOf(int node) => $"{{ id = {node}, name = node-{node}, address = \"127.0.0.1:{ports[node - 1]}\" }}";

        async Task<ActorPhysicsClient> ConnectAsync() => await ActorPhysicsClient.ConnectAsync(new ClientOptions
        {
            Nodes = [host == Host.Akka ? cluster.AddressOf(1) : new NodeAddress("127.0.0.1", ports[0])],
            RequestTimeout = Cli.Tests.Cli.Patience,
            ConnectTimeout = Cli.Tests.Cli.Patience,
        });
    }
}
