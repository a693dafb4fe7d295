using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;
using ActorPhysics.Wire.Machines;
using Akka.Actor;

namespace ActorPhysics.Akka.Tests;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class NodeClientSpecs
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task The_nodes_client_administers_the_cluster_and_reads_snapshots_without_a_port()
    {
        await using PhysicsCluster cluster = await PhysicsCluster.StartAsync(3, $"{SpaceSpecs.Settings}\nactorphysics.spaces = [ {{ name = orders, machine = kv, shards = 1 }} ]");
        IActorRef[] regions = await Task.WhenAll(cluster.Running.Select(node => ActorPhysics.Get(cluster[node]).ShardRegionAsync("orders", Patience)));
        ActorPhysicsClient client = ActorPhysics.Get(cluster[1]).Client;
        await client.DisposeAsync();
        var orders = new KvSpaceClient(client, "orders");
        string[] keys = [.. Enumerable.Range(0, 10).Select(key => $"k{key}")];

        TransactionOutcome written = await client.Transactions.ExecuteAsync([.. keys.Select(key => orders.Add(key, 1))], Patience);
        await new ControlClient(client).SplitIntoAsync("orders", 2, timeout: Timeout.InfiniteTimeSpan).WaitAsync(Patience);
        KvSpacePage page = await client.ReadSnapshotAsync(level => orders.RangeAsync(level: level, timeout: Patience), written.Time, Patience);
        Assert.Equal(keys, page.Items.Select(item => item.Key));
        Assert.Equal(2, page.Parts.Length);

        // The third node still has the map from before the split.
        OperationReply[] reads = await Task.WhenAll(keys.Select(key =>
            regions[2].Ask<OperationReply>(new SpaceOperation("orders", SpaceKey.OfText(key), new GroupRead(KvQueries.Get(key), Patience)), Patience * 2)));
        Assert.All(reads, read => Assert.True(read.IsDone, read.Detail));
        Assert.Equal(2, reads.DistinctBy(read => read.Frontier.Group).Count());

        var members = new MembershipClient(client, PhysicsCluster.Group);
        await members.RemoveAsync(new NodeId(3), timeout: Timeout.InfiniteTimeSpan).WaitAsync(Patience);
        Assert.Equal(2, (await members.DescribeAsync()).Configuration.Members.Length);
        Assert.Equal(3, (await client.StatusAsync()).Count(report => report.Status is not null));
    }
}
