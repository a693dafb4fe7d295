using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

/// <summary>The command line administers both hosts alike.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class AdminTests
{
    [Theory]
    [BothHosts]
    public async Task A_replaced_member_stays_retired_over_a_restart_and_its_data_can_be_discarded(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        await cluster.SucceedsAsync("members", "1", "replace", "1", "--with", "4");
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () => await RolesOnAsync(client, 1) is [ReplicaRole.Retired]);

        await cluster.SucceedsAsync("members", "1", "discard", "1");
        foreach (int node in (int[])[1, 4])
        {
            await cluster.KillAsync(node);
            await cluster.StartAsync(node);
        }

        await HostCluster.UntilAsync(async () => await RolesOnAsync(client, 1) is []);

        // Only the new member completes a quorum now.
        await cluster.KillAsync(2);
        Assert.Equal("value\n", await cluster.SucceedsAsync("get", "key"));
    }

    [Theory]
    [BothHosts]
    public async Task A_group_without_a_quorum_is_recovered_from_its_survivor_and_old_members_retire(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        ActorPhysicsClient client = await cluster.ConnectAsync();

        // A leader holds every committed write.
        await HostCluster.UntilLeadsAsync(client, new GroupId(1), new NodeId(3));
        await cluster.KillAsync(1);
        await cluster.KillAsync(2);
        await HostCluster.UntilAsync(async () => (await cluster.RunAsync("recover", "1", "--dry-run")).ExitCode == 0);

        await cluster.SucceedsAsync("recover", "1", "--accept-loss");

        // An old member is up before the survivor, which must still tell it.
        await cluster.KillAsync(3);
        await cluster.StartAsync(1);
        await cluster.StartAsync(3);
        await HostCluster.UntilAsync(async () => await RolesOnAsync(client, 1) is [ReplicaRole.Retired]);
        Assert.Equal("value\n", await cluster.SucceedsAsync("get", "key"));
    }

    [Theory]
    [BothHosts]
    public async Task A_space_is_split_merged_moved_drained_and_deleted(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        await cluster.SucceedsAsync("spaces", "create", "orders");
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var orders = new KvSpaceClient(client, "orders");
        await Task.WhenAll(Enumerable.Range(0, 40).Select(key => orders.PutAsync($"{key}", "value"u8.ToArray()).AsTask()));

        await cluster.SucceedsAsync("split", "orders", "--into", "2");
        Assert.Equal(2, (await ShardsAsync(cluster)).Length);
        await cluster.SucceedsAsync("merge", "orders", "--into", "1");
        (string group, string[] members) = Assert.Single(await ShardsAsync(cluster));
        string free = Enumerable.Range(1, 4).Select(node => $"node-{node}").Except(members).Single();
        await cluster.SucceedsAsync("move", group, "--from", members[0], "--to", free);
        Assert.Contains(free, Assert.Single(await ShardsAsync(cluster)).Members);
        await cluster.SucceedsAsync("drain", free);
        Assert.DoesNotContain(free, Assert.Single(await ShardsAsync(cluster)).Members);
        Assert.Equal(40, (await orders.RangeAsync("")).Items.Length);

        await cluster.SucceedsAsync("spaces", "delete", "orders", "--yes");
        Assert.Empty(await new ControlClient(client).SpacesAsync());
    }

    private static async Task<HostCluster> StartAsync(Host host)
    {
        HostCluster cluster = await new HostCluster(host, nodes: 4).StartAsync();
        await cluster.SucceedsAsync("put", "key", "value");
        var control = new ControlClient(await cluster.ConnectAsync());
        await HostCluster.UntilAsync(async () => (await control.NodesAsync()).Length == 4);
        return cluster;
    }

    /// <summary>The roles of a node's replicas of group 1; null while the node does not answer.</summary>
    private static async Task<ReplicaRole[]?> RolesOnAsync(ActorPhysicsClient client, ulong node) => (await client.StatusAsync())
        .FirstOrDefault(report => report.Status?.Node.Value == node)?.Status!.Groups
        .Where(group => group.Group.Value == 1).SelectMany(group => group.Replicas).Where(replica => replica.IsLocal).Select(replica => replica.Role).ToArray();

    private static async Task<(string Group, string[] Members)[]> ShardsAsync(HostCluster cluster) =>
        [.. JsonDocument.Parse(await cluster.SucceedsAsync("shards", "orders", "--json")).RootElement.GetProperty("shards").EnumerateArray()
            .Select(shard => ($"{shard.GetProperty("group")}", shard.GetProperty("members").Deserialize<string[]>()!))];
}
