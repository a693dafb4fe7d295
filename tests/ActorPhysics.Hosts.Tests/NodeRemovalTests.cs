using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class NodeRemovalTests
{
    private static readonly NodeId Third = new(3);
    private static readonly NodeId Fourth = new(4);

    [Theory]
    [BothHosts]
    public async Task A_dead_founder_is_replaced_and_forgotten_though_the_settings_list_it_and_returns_drained(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 4).StartAsync();
        await cluster.UntilRegisteredAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync(1, 2, 4);
        var control = new ControlClient(client);
        await HostCluster.UntilAsync(async () => (await control.CreateSpaceAsync(SpaceSettings.Causal("carts", 3))).IsSo);
        await HostCluster.UntilAsync(async () => (await control.CreateSpaceAsync(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 2 })).IsSo);
        await new KvSpaceClient(client, "orders").PutAsync("key", new byte[] { 7 });
        await cluster.KillAsync(3);

        await UntilRemovalSaysAsync(control, Third, "carts: n3 may have writes that no other member has");
        await HostCluster.UntilAsync(async () => (await cluster.SucceedsAsync("status")).Contains("waits: carts: n3 may have writes", StringComparison.Ordinal));
        Assert.Contains("n3 is removed", await cluster.SucceedsAsync("nodes", "remove", "3", "--force"), StringComparison.Ordinal);

        Assert.DoesNotContain("n3", await cluster.SucceedsAsync("nodes", "list"), StringComparison.Ordinal);
        Assert.Equal(ControlOutcome.Unchanged, (await control.RemoveNodeAsync(Third)).Outcome);
        Assert.Equal([1UL, 2, 4], (await new MembershipClient(client, new GroupId(2)).DescribeAsync()).Members.Select(each => each.Member.Node.Value).Order().ToArray());
        await UntilHealthyAsync(cluster, 1, 2, 4);

        // Alone, it can know of the removal only from its own storage.
        await Task.WhenAll(cluster.KillAsync(2), cluster.KillAsync(4), cluster.KillAsync(1));
        await cluster.StartAsync(1);
        Assert.Equal([1UL, 2, 4], (await cluster.StatusAsync(1)).Nodes.Select(each => each.Node.Value));

        await Task.WhenAll(cluster.StartAsync(2), cluster.StartAsync(3), cluster.StartAsync(4));
        await HostCluster.UntilAsync(async () => (await control.NodesAsync()).Any(each => each is { Node: { Node.Value: 3, Draining: true, AbsentSince: null }, Replicas: 0 }));
        await UntilHealthyAsync(cluster, 1, 2, 3, 4);
        Assert.Equal(7, (await new KvSpaceClient(client, "orders").GetAsync("key")).Result.Value!.Value.Span[0]);
    }

    [Fact]
    public async Task A_node_stays_while_it_runs_has_no_successor_or_may_have_the_only_copy()
    {
        const string Groups = "groups = [ { id = 1, name = lone, members = [3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] } ]";
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 4, Groups).StartAsync();
        await cluster.UntilRegisteredAsync();
        await UntilHealthyAsync(cluster, 1, 2, 3, 4);
        var control = new ControlClient(await cluster.ConnectAsync());

        await UntilRemovalSaysAsync(control, Fourth, "n4 holds nothing any more; stop it");
        await AssertRefusedAsync(new NodeId(9), "n9 is not a node of the cluster");
        await AssertRefusedAsync(new NodeId(2), "no other node can take the place of n2 in group 'config'");
        await cluster.KillAsync(3);
        await AssertRefusedAsync(Third, "no replica of group 1 answers");

        Assert.Equal([false, false, false, true], (await control.NodesAsync()).Select(each => each.Node.Draining));

        // Its name is node-4, and every message calls it n4.
        await cluster.SucceedsAsync("drain", "n4", "--undo");
        await cluster.SucceedsAsync("members", "2", "replace", "n3", "--with", "n4", "--dry-run");
        Assert.DoesNotContain(await control.NodesAsync(), each => each.Node.Draining);

        async Task AssertRefusedAsync(NodeId node, string reason) => Assert.Contains(reason, (await control.RemoveNodeAsync(node)).Detail, StringComparison.Ordinal);
    }

    private static Task UntilHealthyAsync(HostCluster cluster, params int[] nodes) =>
        HostCluster.UntilAsync(async () => Health.OfCluster(await Task.WhenAll(nodes.Select(cluster.StatusAsync))).Level == HealthLevel.Healthy);

    private static Task UntilRemovalSaysAsync(ControlClient control, NodeId node, string reason) => HostCluster.UntilAsync(async () =>
    {
        ControlResult result = await control.RemoveNodeAsync(node, timeout: TimeSpan.FromSeconds(2));
        Assert.False(result.IsSo, result.Detail);
        return result.Detail.Contains(reason, StringComparison.Ordinal);
    });
}
