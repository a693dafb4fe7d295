using ActorPhysics.Akka.Groups;
using ActorPhysics.Testing;

namespace ActorPhysics.Akka.Tests;

/// <summary>The transport's own throttle swallows everything between some of the systems, without a connection being lost.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class PartitionSpecs
{
    [Fact]
    [Trait("Seed", "4.2")]
    public async Task A_leader_that_is_cut_off_acknowledges_nothing_and_follows_when_it_is_back()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, "akka.remote.dot-netty.tcp.applied-adapters = [trttl]");
        int old = await cluster.LeaderAsync();
        int[] others = [.. cluster.Running.Where(node => node != old)];
        var there = await PhysicsCluster.CounterAsync(cluster[old]);
        var here = await PhysicsCluster.CounterAsync(cluster[others[0]]);
        await there.ApplyAsync(new Add(1));

        await cluster.PartitionAsync(old);

        await Assert.ThrowsAsync<OperationException>(() => there.QueryAsync(new AskTotal(), patience: TimeSpan.FromSeconds(2)));
        OperationException unanswered = await Assert.ThrowsAsync<OperationException>(() => there.ApplyAsync(new Add(100), TimeSpan.FromSeconds(2)));
        (Total total, _) = await here.ApplyAsync(new Add(2), TimeSpan.FromSeconds(20));
        Assert.Equal(new Total(3, 2), total);

        await cluster.HealAsync();

        Total end = (await there.ApplyAsync(new Add(10), TimeSpan.FromSeconds(20))).Result;
        Assert.True(end.Sum == 13 || (unanswered.MayHaveTakenEffect && end.Sum == 113), $"{end}");
        Assert.Equal(end, (await here.QueryAsync(new AskTotal())).Result);
    }
}
