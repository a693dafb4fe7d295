using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class ReplacedDiskTests
{
    private const string ConfigOnThirdNode = """
        groups = [{ id = 1, name = main, members = [1, 2] }, { id = 2, name = config, machine = config, members = [3] }]
        config.auto-grow = off
        """;

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_wiped_node_rejoins_its_groups_after_every_founder_was_replaced(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "spaces = [{ name = orders, shards = 1 }]").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var (main, orders) = (new KvClient(client, new GroupId(1)), new KvSpaceClient(client, "orders"));
        await HostCluster.UntilAsync(async () => (await new ControlClient(client).SpacesAsync()).Length == 1);
        await main.PutAsync("key", new byte[] { 1 });
        await orders.PutAsync("key", new byte[] { 2 });
        await UntilHealedAsync(cluster, former: []);

        foreach (int node in (int[])[2, 3, 1, 2])
        {
            (GroupId, ReplicaId)[] former = [.. (await cluster.StatusAsync(node)).Groups
                .SelectMany(group => group.Replicas.Where(replica => replica.IsLocal).Select(replica => (group.Group, replica.Replica)))];
            await cluster.WipeAsync(node);
            await cluster.StartAsync(node);
            await UntilHealedAsync(cluster, former);
        }

        Assert.Equal(1, (await main.GetAsync("key")).Result.Value!.Value.Span[0]);
        Assert.Equal(2, (await orders.GetAsync("key")).Result.Value!.Value.Span[0]);
    }

    [Fact]
    public async Task A_wiped_node_rejoins_when_no_other_founders_node_has_a_replica()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 4, ConfigOnThirdNode).StartAsync();
        await cluster.SucceedsAsync("put", "key", "value");
        await cluster.SucceedsAsync("members", "1", "add", "3");
        await cluster.SucceedsAsync("members", "1", "replace", "2", "--with", "4");

        for (int wipe = 0; wipe < 2; wipe++)
        {
            ReplicaId highest = (await ConfigurationAsync(3))!.HighestReplica;
            await cluster.WipeAsync(1);
            await cluster.StartAsync(1);
            await HostCluster.UntilAsync(async () => (await Task.WhenAll(ConfigurationAsync(1), ConfigurationAsync(3), ConfigurationAsync(4))).All(configuration =>
                configuration is { Stage: MembershipStage.Settled } && configuration.HighestReplica.Value > highest.Value));
        }

        await HostCluster.UntilLeadsAsync(await cluster.ConnectAsync(), new GroupId(1), new NodeId(1));
        Assert.Equal("value\n", await cluster.SucceedsAsync("get", "key"));

        async Task<GroupConfiguration?> ConfigurationAsync(int node) => (await cluster.StatusAsync(node)).Groups.FirstOrDefault(group => group.Group.Value == 1)?.Configuration;
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task A_wiped_founder_learns_of_its_removal_when_its_group_has_left_all_founders(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 4, ConfigOnThirdNode).StartAsync();
        await cluster.SucceedsAsync("put", "key", "value");
        await cluster.SucceedsAsync("members", "1", "replace", "1", "--with", "3");
        await cluster.SucceedsAsync("members", "1", "replace", "2", "--with", "4");

        await cluster.WipeAsync(1);
        await cluster.StartAsync(1);

        await HostCluster.UntilAsync(async () => (await cluster.StatusAsync(1)).Groups.Any(group => group.Replicas.Any(replica => replica is { IsLocal: true, Role: ReplicaRole.Retired })));
        Assert.Equal("value\n", await cluster.SucceedsAsync("get", "key"));
    }

    /// <summary>Waits until each node runs a voter of the configured group, the config group and each shard, and none of the former replicas is a member.</summary>
    internal static Task UntilHealedAsync(HostCluster cluster, (GroupId, ReplicaId)[] former, int shards = 1) => HostCluster.UntilAsync(async () =>
        (await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.StatusAsync))).All(node => node.Groups.Count(group =>
            group.Configuration is { Stage: MembershipStage.Settled, Members.Length: 3 } configuration
            && configuration.Members.All(member => member.Votes && !former.Contains((group.Group, member.Replica)))
            && group.Replicas.Any(replica => replica is { IsLocal: true, Role: ReplicaRole.Leader or ReplicaRole.Follower, Applied.Value: > 0 }
                && configuration.Find(replica.Replica) is not null && replica.Committed == replica.Appended)) == 2 + shards));
}
