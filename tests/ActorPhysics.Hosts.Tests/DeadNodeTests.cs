using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class DeadNodeTests
{
    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_client_outlives_its_only_configured_node(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host).StartAsync();
        var (group, admin) = (new GroupId(1), await cluster.ConnectAsync(1));
        await HostCluster.UntilLeadsAsync(admin, group, new NodeId(1));

        // An Akka.NET node learns the client addresses of the others after its start.
        await HostCluster.UntilAsync(async () => (await (await cluster.ConnectAsync(1)).StatusAsync()).Count(report => report.Status is not null) == 3);
        (ActorPhysicsClient writer, ActorPhysicsClient watcher) = (await cluster.ConnectAsync(1), await cluster.ConnectAsync(1));
        await new KvClient(writer, group).PutAsync("key", new byte[] { 1 });
        await new KvClient(watcher, group).GetAsync("key");

        await cluster.KillAsync(1);

        Assert.Equal(1, (await new KvClient(writer, group).GetAsync("key")).Result.Value!.Value.Span[0]);
        Assert.Equal(2, (await watcher.StatusAsync()).Count(report => report.Status is not null));
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_space_that_is_created_just_after_two_nodes_died_serves(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 5).StartAsync();
        await cluster.UntilRegisteredAsync();
        var control = new ControlClient(await cluster.ConnectAsync(1, 2, 3));
        await Task.WhenAll(cluster.KillAsync(4), cluster.KillAsync(5));

        // The second shard would begin on both. On a busy machine a live node may be absent for a while, and the space is refused then.
        await HostCluster.UntilAsync(async () => (await control.CreateSpaceAsync(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 2 })).IsSo);
    }
}
