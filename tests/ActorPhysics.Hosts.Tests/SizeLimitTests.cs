using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosts.Tests;

[Collection(nameof(SharedClusters))]
public sealed class SizeLimitTests(SharedClusters clusters)
{
    [Theory]
    [BothHosts]
    [InlineData(Host.AkkaSql)]
    public async Task The_largest_value_is_replicated_and_an_oversized_command_is_refused(Host host)
    {
        HostCluster cluster = await clusters.OfAsync(host);
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var kv = new KvClient(client, new GroupId(1));
        string key = new('k', KvLimits.MaxKeyBytes);

        await kv.PutAsync(key, new byte[KvLimits.MaxValueBytes]);
        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(async () => await client.WriteAsync(kv.Group, new byte[2112 * 1024]));

        Assert.Equal(ResponseOutcome.TooLarge, refusal.Outcome);
        Assert.Equal(KvLimits.MaxValueBytes, (await kv.GetAsync(key)).Result.Value?.Length);
    }
}
