using ActorPhysics.Client;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosting.Tests.Nodes;

[Collection(NodeTestCollection.Name)]
public sealed class QuorumQuotaTests
{
    [Fact]
    public async Task A_follower_without_room_stops_growth_only_while_the_quorum_needs_it()
    {
        await using var cluster = new TestCluster();
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await cluster.StartEditedAsync(3, "quota.min-free-disk-bytes = 1000000 GiB, protocol.election-timeout { min = 50 s, max = 60 s }");
        var kv = new KvClient(await cluster.ConnectAsync(), TestCluster.FirstGroup);
        await TestCluster.UntilAsync(async () => await TryPutAsync() is null);

        int follower = 3 - await cluster.LeaderAsync();
        await cluster.KillAsync(follower);
        await TestCluster.UntilAsync(async () => (await TryPutAsync())?.Message.Contains("n3 is low on disk", StringComparison.Ordinal) == true);
        Assert.Equal(KvOutcome.Deleted, (await kv.DeleteAsync("key")).Result.Outcome);

        await cluster.StartAsync(follower);
        await TestCluster.UntilAsync(async () => await TryPutAsync() is null);

        async Task<Exception?> TryPutAsync() => await Record.ExceptionAsync(() => kv.PutAsync("key", new byte[1]).AsTask());
    }
}
