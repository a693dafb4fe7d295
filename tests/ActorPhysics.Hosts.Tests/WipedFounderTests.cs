using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;
using static ActorPhysics.Hosts.Tests.HostCluster;

namespace ActorPhysics.Hosts.Tests;

/// <summary>Node 1 has founded the cluster alone. The cluster has grown, and node 1 comes back on empty storage.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class WipedFounderTests
{
    private const string OneFounder = """
        groups = [ { id = 2, name = config, machine = config, members = [1] } ]
        spaces = [ { name = orders, shards = 1, replicas = 1, grows = on } ]
        cluster.needs-all-founders = on
        """;

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task The_survivor_is_recovered_beside_it_and_all_rejoin_without_a_restart(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 3, OneFounder).StartAsync();
        await GrowAsync(cluster);

        // Once the founding replica is no member, the survivor does not write to it, and so does not find it lost.
        await ReplaceDiskAsync(cluster);
        await UntilWholeAsync(cluster, 1, 2, 3);

        await Task.WhenAll(cluster.WipeAsync(1), cluster.WipeAsync(2), cluster.KillAsync(3));
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2), cluster.StartAsync(3));
        await UntilAsync(async () => (await cluster.RunAsync("recover", "--all", "--dry-run")).ExitCode == 0);
        await cluster.SucceedsAsync("recover", "--all", "--accept-loss");
        await UntilWholeAsync(cluster, 1, 2, 3);

        // An empty disk does not know of the recovery either.
        await ReplaceDiskAsync(cluster);
        await UntilWholeAsync(cluster, 1, 2, 3);
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task It_rejoins_without_replicas_after_its_node_was_removed(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 4, OneFounder).StartAsync();
        await cluster.UntilRegisteredAsync();
        await GrowAsync(cluster);
        await cluster.WipeAsync(1);
        await UntilAsync(async () => (await cluster.RunAsync("nodes", "remove", "n1", "--force")).ExitCode == 0);

        await cluster.StartAsync(1);

        await UntilFounderRetiresAsync(cluster, new GroupId(2));
        await UntilWholeAsync(cluster, 2, 3, 4);
    }

    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task It_can_be_added_to_a_group_of_the_settings_that_has_moved_away(Host host)
    {
        const string Groups = """
            groups = [ { id = 1, name = main, machine = kv, members = [1] }, { id = 2, name = config, machine = config, members = [2] } ]
            """;
        await using HostCluster cluster = await new HostCluster(host, nodes: 2, Groups).StartAsync();
        await UntilAsync(async () => (await cluster.RunAsync("put", "key", "value")).ExitCode == 0);
        await cluster.UntilRegisteredAsync();
        await cluster.SucceedsAsync("members", "1", "add", "2");
        await cluster.SucceedsAsync("members", "1", "remove", "1");

        await ReplaceDiskAsync(cluster);

        await UntilFounderRetiresAsync(cluster, new GroupId(1));
        await cluster.SucceedsAsync("members", "1", "add", "1");
        Assert.Contains("value", await cluster.SucceedsAsync("get", "key"), StringComparison.Ordinal);
    }

    private static async Task GrowAsync(HostCluster cluster)
    {
        await UntilAsync(async () => (await cluster.RunAsync("put", "key", "value", "--space", "orders")).ExitCode == 0);
        await UntilWholeAsync(cluster, 1);
    }

    private static async Task ReplaceDiskAsync(HostCluster cluster)
    {
        await cluster.WipeAsync(1);
        await cluster.StartAsync(1);
    }

    private static Task UntilFounderRetiresAsync(HostCluster cluster, GroupId group) => UntilAsync(async () =>
    {
        LocalReplica? founder = LocalReplica.AllOf(await cluster.StatusAsync(1)).SingleOrDefault(own => own.Group.Group == group);
        Assert.NotEqual(ReplicaRole.Leader, founder?.Status.Role);
        return founder is null;
    });

    private static async Task UntilWholeAsync(HostCluster cluster, params int[] holders)
    {
        await UntilAsync(async () => (await Task.WhenAll(holders.Select(cluster.StatusAsync))).All(IsWhole)
            && (await cluster.RunAsync("health", "--strict")).ExitCode == 0);
        Assert.Contains("value", await cluster.SucceedsAsync("get", "key", "--space", "orders"), StringComparison.Ordinal);

        static bool IsWhole(NodeStatus status) => Health.OfNode(status).Level == HealthLevel.Healthy
            && LocalReplica.AllOf(status).All(own => own.Group.Configuration is { Target: null, Quorums.Members.Length: 3 });
    }
}
