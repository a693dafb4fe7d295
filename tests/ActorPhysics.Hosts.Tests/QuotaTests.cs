using ActorPhysics.Client;
using ActorPhysics.Client.Streams;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosts.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class QuotaTests
{
    private const int Keys = 24;

    private static readonly GroupId Main = new(1);
    private static readonly byte[] Value = new byte[256 * 1024];

    [Theory]
    [BothHosts]
    public async Task A_full_group_refuses_growth_and_deletes_give_the_room_back(Host host)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, "quota.max-state-bytes = 6 MiB, snapshots.every-log-bytes = 2 MiB").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var kv = new KvClient(client, Main);
        for (int key = 0; key < Keys; key++)
        {
            await kv.PutAsync($"key-{key}", Value);
        }

        await AssertRefusedAsync(kv, "quota.max-state-bytes");
        Assert.Contains("quota.max-state-bytes", await cluster.SucceedsAsync("status"), StringComparison.Ordinal);
        for (int key = 0; key < Keys; key++)
        {
            Assert.Equal(KvOutcome.Deleted, (await kv.DeleteAsync($"key-{key}")).Result.Outcome);
        }

        await HostCluster.UntilAsync(async () => (await client.StatusAsync())[0].Status?.Groups.Single(group => group.Group == Main).SizeBytes < (ulong)Value.Length);
        Assert.Equal(KvOutcome.Stored, (await kv.PutAsync("more", Value)).Result.Outcome);
    }

    [Theory]
    [InlineData(Host.Standalone, "quota.max-memory-bytes", "1 MiB")]
    [InlineData(Host.Akka, "quota.min-free-disk-bytes", "1000000 GiB")]
    public async Task A_node_without_room_names_the_quota(Host host, string quota, string size)
    {
        await using HostCluster cluster = await new HostCluster(host, nodes: 1, $"{quota} = {size}").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await HostCluster.UntilAsync(async () => (await client.StatusAsync())[0].Status?.Groups.Any(group => group.QuotaReached.Length > 0) == true);

        await AssertRefusedAsync(new KvClient(client, Main), quota);
    }

    [Fact]
    public async Task A_full_heap_stops_streams_in_memory_but_not_those_on_disk()
    {
        await using HostCluster cluster = await new HostCluster(Host.Standalone, nodes: 2, "quota.max-memory-bytes = 1 MiB").StartAsync();
        ActorPhysicsClient client = await cluster.ConnectAsync();
        await cluster.UntilRegisteredAsync();
        await Task.WhenAll(CreateAsync("disk"), CreateAsync("memory"));
        await HostCluster.UntilAsync(async () => (await client.StatusAsync()).All(node => node.Status?.Groups.Any(group => group.QuotaReached.Length > 0) == true));

        RequestException refusal = await Assert.ThrowsAnyAsync<RequestException>(() => new StreamClient(client, "memory").AppendAsync("id", [new NewEvent(new byte[1])]));
        Assert.Contains("quota.max-memory-bytes", refusal.Message, StringComparison.Ordinal);
        await new StreamClient(client, "disk").AppendAsync("id", [new NewEvent(new byte[1])]);
        Assert.Equal(1, (await new StreamClient(client, "disk").DescribeAsync("id")).LastSequence);

        Task CreateAsync(string storage) => cluster.SucceedsAsync("spaces", "create", storage, "--machine", "stream", "--storage", storage, "--replicas", "2");
    }

    private static async Task AssertRefusedAsync(KvClient kv, string quota)
    {
        RequestException refusal = await Assert.ThrowsAnyAsync<RequestException>(() => kv.PutAsync("more", Value).AsTask());
        Assert.Contains(quota, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(KvOutcome.NotFound, (await kv.GetAsync("more")).Result.Outcome);
        Assert.Equal(KvOutcome.NotFound, (await kv.DeleteAsync("more")).Result.Outcome);
    }
}
