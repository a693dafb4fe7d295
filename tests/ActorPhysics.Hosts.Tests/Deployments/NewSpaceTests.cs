using ActorPhysics.Cli.Tests;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Deployments;

/// <summary>Health and readiness while a group or a space does not serve.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class NewSpaceTests
{
    [Theory]
    [BothHosts]
    public async Task A_node_is_not_ready_before_its_spaces_serve(Host host)
    {
        await using var cluster = new HostCluster(host, nodes: 2, "node.founding-timeout = 1 h, spaces = [ { name = orders, replicas = 2 }, { name = carts, mode = causal, replicas = 2 } ]")
        {
            Overrides = node => node == 2 ? "actorphysics.node.takes-replicas = false" : "",
        };
        await cluster.StartAsync();
        await UntilAsync(cluster, 1, HealthLevel.Unhealthy, "waits for the space 'orders'", "waits for the space 'carts'");
        Assert.Contains("waits for the space 'orders'", (await cluster.RunAsync("health")).Output, StringComparison.Ordinal);

        cluster.Overrides = _ => "";
        await cluster.KillAsync(2);
        await cluster.StartAsync(2);
        await UntilAsync(cluster, 1, HealthLevel.Healthy);
    }

    [Fact]
    public async Task A_new_cluster_waits_for_its_last_founder_without_a_time_limit()
    {
        await using var cluster = new HostCluster(Host.Standalone, settings: "node.founding-timeout = 0 s, spaces = [ { name = orders } ]");
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await HostCluster.UntilAsync(async () => (await cluster.SucceedsAsync("nodes")).Contains("node-2", StringComparison.Ordinal));
        await UntilAsync(cluster, 1, HealthLevel.Unhealthy, "waits for the space 'orders'");

        await cluster.StartAsync(3);
        await UntilAsync(cluster, 1, HealthLevel.Healthy);
    }

    [Theory]
    [BothHosts]
    public async Task A_rollout_that_adds_a_group_and_a_space_gets_past_its_first_node(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "node.founding-timeout = 0 s").StartAsync();
        await cluster.UntilRegisteredAsync();
        cluster.Overrides = _ => """
            actorphysics.groups = [
              { id = 1, name = main, members = [1, 2, 3] }, { id = 2, name = config, machine = config, members = [1, 2, 3] }, { id = 3, name = added, members = [1, 2, 3] }
            ]
            actorphysics.spaces = [ { name = orders } ]
            """;
        foreach (int node in (int[])[3, 2, 1])
        {
            await cluster.StopAsync(node);
            await cluster.StartAsync(node);
            await UntilAsync(cluster, node, health => node == 3 ? health.Level == HealthLevel.Degraded : health.Level != HealthLevel.Unhealthy);
        }

        await UntilAsync(cluster, 3, HealthLevel.Healthy);
    }

    [Theory]
    [BothHosts]
    [Trait(TestLevel.Name, TestLevel.Full)]
    public async Task The_cluster_is_unhealthy_when_a_shard_has_lost_its_only_copy(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, settings: "spaces = [ { name = lone, replicas = 1, shards = 1 } ]").StartAsync();
        int[] all = [1, 2, 3];
        await Task.WhenAll(all.Select(node => UntilAsync(cluster, node, HealthLevel.Healthy)));
        int owner = (int)(await Task.WhenAll(all.Select(cluster.StatusAsync))).Single(status => status.Groups.Any(group => group.Name == "lone/sh1")).Node.Value;

        await cluster.WipeAsync(owner);
        await cluster.StartAsync(owner);
        await UntilAsync(cluster, owner, HealthLevel.Degraded, "does not run the only copy of 'lone/sh1'");

        CliResult? health = null;
        await Eventually.HoldsAsync(async () => (health = await cluster.RunAsync("health")).Output.Contains("none of its replicas answers", StringComparison.Ordinal), () => $"{health}");
    }

    private static Task UntilAsync(HostCluster cluster, int node, HealthLevel level, params string[] problems) => UntilAsync(cluster, node, health =>
        health.Level == level && health.Problems.Length == problems.Length && problems.All(text => health.ToString().Contains(text, StringComparison.Ordinal)));

    private static Task UntilAsync(HostCluster cluster, int node, Func<Health, bool> condition)
    {
        Health? health = null;
        return Eventually.HoldsAsync(async () => condition(health = Health.OfNode(await cluster.StatusAsync(node))), () => $"node {node} is {health}");
    }
}
