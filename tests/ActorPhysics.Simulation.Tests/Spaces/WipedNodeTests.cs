using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Storage;
using ActorPhysics.Testing;

namespace ActorPhysics.Simulation.Tests.Spaces;

public sealed class WipedNodeTests
{
    [Theory]
    [InlineData(3, true)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void A_wiped_node_is_ready_only_once_it_votes_in_all_its_groups(int nodes, bool quiesces) => StagedWorld.Play(new GroupShape(nodes), voters: 3, quiesces: quiesces, plot: world =>
    {
        world.Await(new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 4 }));

        // In the second round no member is a founder.
        foreach (SimulatedNode node in world.Run.Nodes.Concat(world.Run.Nodes))
        {
            world.Pass(TimeSpan.FromSeconds(5));
            var lost = node.Replicas.Where(replica => replica.Actor is { MayBeReplaced: false }).Select(replica => replica.Stream).ToArray();
            Assert.NotEmpty(lost);

            Wipe(node);
            world.Until(() => Health.OfNode(node.Process!.Core.Status.Read()).Level != HealthLevel.Unhealthy);

            Assert.All(lost, former =>
            {
                GroupConfiguration committed = world.Run.Find(former.Group)!.Observatory.Book.NewestOnTrunk.Configuration;
                Assert.Contains(committed.Members, member => member.Node == node.Node && member.Replica != former.Replica && member.Votes);
            });
        }
    });

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_shard_that_has_lost_every_copy_is_not_founded_again(int replicas) => StagedWorld.Play(new GroupShape(6), voters: 1, world =>
    {
        SimulatedNode config = world.Leader;
        var control = new ControlClient(world.Connect(config));
        world.Await(control.DrainAsync(config.Node));
        world.Await(control.CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 1, Replicas = replicas }));
        GroupId shard = Assert.Single(world.State.Groups.Keys);

        // A new config leader does not remember that it ordered the replicas.
        config.Crash();
        config.Start(ProcessVersion.Same);
        world.Pass(TimeSpan.FromSeconds(5));
        SimulatedNode[] holders = [.. world.Run.Nodes.Where(node => node.Find(shard) is not null)];
        Assert.Equal(replicas, holders.Length);

        Array.ForEach(holders, node => node.Crash());
        foreach (SimulatedNode node in holders)
        {
            Wipe(node);
            world.Pass(TimeSpan.FromSeconds(4));
        }

        Assert.All(holders, node => Assert.Null(node.Find(shard)));
        Assert.All(holders, node => Assert.Contains("'other/sh1'", Health.OfNode(node.Process!.Core.Status.Read()).ToString(), StringComparison.Ordinal));
    });

    [Fact]
    public void A_wiped_leader_does_not_elect_a_restarted_peer_that_lacks_its_last_writes() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        SimulatedNode leader = world.Leader;
        SimulatedNode[] others = [.. world.Run.Nodes.Where(node => node != leader)];
        (SimulatedNode behind, SimulatedNode whole) = (others[0], others[1]);
        world.Pass(TimeSpan.FromSeconds(1));
        behind.Crash();
        world.Pass(TimeSpan.FromSeconds(1));
        world.Await(new ControlClient(world.Connect(leader)).CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 1 }));

        whole.Crash();
        Wipe(leader);
        behind.Start(ProcessVersion.Same);
        world.Pass(TimeSpan.FromSeconds(5));
        Assert.Contains("has lost its storage", Health.OfNode(leader.Process!.Core.Status.Read()).ToString(), StringComparison.Ordinal);

        whole.Start(ProcessVersion.Same);
        world.Until(() => Health.OfNode(behind.Process!.Core.Status.Read()).Level != HealthLevel.Unhealthy);
        Assert.Contains(world.Run.OtherSpace.Name, world.State.Spaces.Keys);
    });

    private static void Wipe(SimulatedNode node)
    {
        if (node.IsRunning)
        {
            node.Crash();
        }

        node.Restore(new NodeDisk(node.Condition));
        node.Start(ProcessVersion.Same);
    }
}
