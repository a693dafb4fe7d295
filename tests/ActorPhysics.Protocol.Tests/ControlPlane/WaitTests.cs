using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

public sealed class WaitTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(15);
    private static readonly NodeId First = new(1);

    [Fact]
    public void A_repair_waits_for_a_dead_node_until_it_is_drained_and_its_removal_frees_its_name_and_address()
    {
        AbstractCluster cluster = Serving(nodes: 4);
        NodeRecord dead = cluster.State.Nodes[First];
        cluster.Crash(First);
        cluster.Run(Moment);
        Assert.Matches(@"^the repair of .* n1 may return for 28\d s more", Assert.Single(cluster.Waits));

        cluster.Ask(new DrainNode(First, Drain: true));
        cluster.Run(Moment);
        Assert.DoesNotContain(cluster.State.Groups.Values.SelectMany(group => group.Configuration.Members), member => member.Node == First);
        Assert.Empty(cluster.Waits);

        var successor = new RegisterNode(new NodeId(5), dead.Name, dead.Address, dead.Zone, Weight: 1);
        Assert.Equal(ConfigOutcome.Refused, cluster.Ask(successor).Outcome);
        cluster.Ask(NodeTombstone.For(First));
        Assert.Equal(ConfigOutcome.Done, cluster.Ask(successor).Outcome);

        cluster.Revive(First);
        cluster.Run(TimeSpan.FromSeconds(3));
        Assert.StartsWith("the join of n1 waits: n5 has its name or address", Assert.Single(cluster.Waits), StringComparison.Ordinal);
    }

    [Fact]
    public void A_drain_without_a_spare_node_says_so_once_for_all_groups()
    {
        AbstractCluster cluster = Serving(nodes: 3);
        cluster.Ask(new DrainNode(First, Drain: true));
        cluster.Run(Moment);

        Assert.EndsWith("and 1 more: no other node can take a replica; add a node", Assert.Single(cluster.Waits), StringComparison.Ordinal);
    }

    [Fact]
    public void A_drain_keeps_the_only_copy_on_a_dead_node()
    {
        AbstractCluster cluster = Serving(nodes: 3, replicas: 1);
        cluster.Crash(First);
        cluster.Run(Moment);
        cluster.Ask(new DrainNode(First, Drain: true));
        cluster.Run(Moment);

        Assert.Empty(cluster.State.InMotion);
        Assert.EndsWith("every copy is on an absent node; start n1, or delete the space", Assert.Single(cluster.Waits), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("move")]
    [InlineData("split")]
    [InlineData("merge")]
    public void A_change_of_a_group_without_a_quorum_names_the_absent_nodes(string change)
    {
        AbstractCluster cluster = Serving(nodes: 6);
        Shard shard = cluster.State.Spaces["orders"].Map.Shards[0];
        cluster.Crash(First);
        cluster.Crash(new NodeId(2));
        cluster.Run(Moment);

        cluster.Ask(change switch
        {
            "move" => new BeginMove(new ReplaceReplica(shard.Group, First, new NodeId(4), PlacementReason.Drain), ByOperator: true),
            "split" => new SplitShard("orders", shard.Id, At: null),
            _ => new MergeShards("orders", shard.Id),
        });
        cluster.Run(Moment);

        Assert.EndsWith("no quorum; start n1, n2, or see 'recover'", Assert.Single(cluster.Waits, wait => wait.StartsWith(change, StringComparison.Ordinal)), StringComparison.Ordinal);
    }

    private static AbstractCluster Serving(int nodes, int replicas = 3)
    {
        var cluster = new AbstractCluster(seed: 7, nodes);
        cluster.Run(Moment);
        cluster.Ask(new CreateSpace(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 2, Replicas = replicas }));
        cluster.Run(Moment);
        Assert.Empty(cluster.Waits);
        return cluster;
    }
}
