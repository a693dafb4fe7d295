using ActorPhysics.Akka.Testing;

namespace ActorPhysics.Akka.Tests;

public sealed class TestClusterSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_spec_partitions_heals_kills_and_adds_nodes()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Config = "actorphysics.groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3] } ]",
            NodeConfig = node => $"actorphysics.node.zone = rack-{node}",
            Machines = (_, machines) => machines.Add("counter", () => new Counter()),
        });
        int first = await cluster.LeaderAsync("counter");
        var counter = await PhysicsCluster.CounterAsync(cluster[first]);
        await counter.ApplyAsync(new Add(1), Patience);

        await cluster.PartitionAsync(first);
        int second = await cluster.LeaderAsync("counter");
        await cluster.HealAsync();
        await cluster.KillAsync(second);
        Assert.Equal(new Total(3, 2), (await counter.ApplyAsync(new Add(2), Patience)).Result);
        Assert.Throws<InvalidOperationException>(() => cluster[second]);
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.StartNodeAsync(first));

        await cluster.StartNodeAsync(second);
        int added = await cluster.AddNodeAsync();
        Assert.Equal("rack-4", cluster[added].GetActorPhysics().Settings.Zone);
        Assert.Equal(new Total(3, 2), (await (await PhysicsCluster.CounterAsync(cluster[added])).QueryAsync(new AskTotal(), patience: Patience)).Result);
    }
}
