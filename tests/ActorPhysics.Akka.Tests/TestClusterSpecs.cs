using ActorPhysics.Akka.Testing;
using ActorPhysics.Testing;

namespace ActorPhysics.Akka.Tests;

public sealed class TestClusterSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(PhysicsJournalKind.Sql, false)]
    [InlineData(PhysicsJournalKind.Wal, true)]
    public async Task A_spec_partitions_heals_kills_and_adds_nodes(PhysicsJournalKind journal, bool hasDirectLink)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(new TestClusterOptions
        {
            Journal = journal,
            DirectLink = hasDirectLink,
            Config = "actorphysics.groups = [ { id = 1, name = counter, machine = counter, members = [1, 2, 3] } ]",
            NodeConfig = node => $"actorphysics.node.zone = rack-{node}",
            Machines = (_, machines) => machines.Add("counter", () => new Counter()),
        });
        int first = await cluster.LeaderAsync("counter");
        var counter = await PhysicsCluster.CounterAsync(cluster[first]);
        await counter.ApplyAsync(new Add(1), Patience);
        await Eventually.HoldsAsync(async () => await LinksOfAsync(cluster[first].GetActorPhysics()) == (hasDirectLink ? 2 : 0));
        Assert.Equal(journal == PhysicsJournalKind.Sql, File.Exists(cluster.DatabaseOf(first)));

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

    private static Task<int> LinksOfAsync(PhysicsNode node) =>
        node.AskCoreAsync<int>((core, answer) => answer(core.Ports.Network.DirectLinks.Count(link => link.IsUp)), Patience);
}
