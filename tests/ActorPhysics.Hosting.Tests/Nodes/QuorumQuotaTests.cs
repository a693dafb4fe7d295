using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosting.Tests.Nodes;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class QuorumQuotaTests
{
    [Fact]
    public async Task A_member_without_room_stops_growth_only_while_the_quorum_needs_it()
    {
        await using var cluster = new TestCluster();
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await cluster.StartEditedAsync(3, "quota.min-free-disk-bytes = 1000000 GiB");
        ActorPhysicsClient client = await cluster.ConnectAsync();
        var kv = new KvClient(client, TestCluster.FirstGroup);
        await TestCluster.UntilAsync(async () => await Record.ExceptionAsync(async () => await client.TransferLeadershipAsync(TestCluster.FirstGroup, new NodeId(3))) is null);
        await TestCluster.UntilAsync(async () => await TryPutAsync() is null);

        int follower = await cluster.LeaderAsync() == 1 ? 2 : 1;
        await cluster.KillAsync(follower);
        await TestCluster.UntilAsync(async () => (await TryPutAsync())?.Message.Contains("quota.min-free-disk-bytes", StringComparison.Ordinal) == true);
        Assert.Equal(KvOutcome.Deleted, (await kv.DeleteAsync("key")).Result.Outcome);

        await cluster.StartAsync(follower);
        await TestCluster.UntilAsync(async () => await TryPutAsync() is null);

        async Task<Exception?> TryPutAsync() => await Record.ExceptionAsync(() => kv.PutAsync("key", new byte[1]).AsTask());
    }
}
