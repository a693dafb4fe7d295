using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>Where replicas and leaders go while nodes are dead, lagging or stopping.</summary>
public sealed class StagedPlacementTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_split_places_no_replica_on_a_node_that_has_just_died(bool silently) => StagedWorld.Play(new GroupShape(4), voters: 3, world =>
    {
        var control = new ControlClient(world.Connect(world.Leader));
        Shard shard = CreateShard(world, control);
        SimulatedNode dead = FollowerOf(world, shard.Group);
        if (silently)
        {
            dead.Pause(TimeSpan.FromHours(1));
        }
        else
        {
            dead.Crash();
        }

        Assert.Equal(ControlOutcome.Done, world.Await(control.SplitAsync("other", shard.Id)).Outcome);

        Shard added = Assert.Single(world.State.Spaces["other"].Map.Shards, each => each.Id != shard.Id);
        Assert.DoesNotContain(world.State.Groups[added.Group].Charter.Founding.Members, member => member.Node == dead.Node);
    });

    [Fact]
    public void A_split_does_not_wait_for_a_node_that_no_other_could_replace() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        var control = new ControlClient(world.Connect(world.Leader));
        Shard shard = CreateShard(world, control);
        FollowerOf(world, shard.Group).Crash();

        Assert.Equal(ControlOutcome.Done, world.Await(control.SplitAsync("other", shard.Id)).Outcome);
    });

    [Fact]
    public void A_versioned_machine_is_split_although_a_member_of_the_taker_is_dead() =>
        StagedWorld.Play(new GroupShape(3), voters: 3, hasStreams: true, plot: world =>
        {
            world.Pass(TimeSpan.FromSeconds(5));
            (string name, SpaceRecord streams) = Assert.Single(world.State.Spaces);
            Shard shard = streams.Map.Shards[0];
            FollowerOf(world, shard.Group).Crash();

            Assert.Equal(ControlOutcome.Done, world.Await(new ControlClient(world.Connect(world.Leader)).SplitAsync(name, shard.Id)).Outcome);
        });

    [Fact]
    public void A_stopping_node_passes_on_a_leadership_that_it_is_handed() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        SimulatedNode stopping = world.Run.Nodes.First(node => node != world.Leader);
        stopping.Act(() => _ = LeadershipHandover.RunAsync(stopping.Process!.Core));

        _ = world.Connect(world.Leader).TransferLeadershipAsync(SpaceRun.ConfigGroup, stopping.Node);

        world.Until(() => LeaderOf(world, SpaceRun.ConfigGroup) == stopping);
        world.Until(() => LeaderOf(world, SpaceRun.ConfigGroup) is { } leader && leader != stopping);
    });

    [Fact]
    public void A_replica_that_never_catches_up_does_not_keep_other_leaders_from_its_node() => StagedWorld.Play(new GroupShape(5), voters: 5, world =>
    {
        world.Await(new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 10 }));
        world.Pass(TimeSpan.FromSeconds(5));
        GroupRecord lost = world.State.Groups.Values.First(group => !NodesOf(world, group.Group).Contains(world.Leader));
        SimulatedNode[] members = NodesOf(world, lost.Group);
        SimulatedNode restarted = members[0];

        // The group has no quorum, so its replica on the restarted node hears no leader.
        Array.ForEach(members, node => node.Crash());
        restarted.Start(ProcessVersion.Same);
        world.Pass(TimeSpan.FromSeconds(10));
        foreach (GroupId group in world.State.Groups.Keys.Where(group => LeaderOf(world, group) == restarted))
        {
            SimulatedNode other = NodesOf(world, group).First(node => node != restarted && node.IsRunning);
            Task transfer = world.Connect(other).TransferLeadershipAsync(group, other.Node);
            world.Until(() => transfer.IsCompleted);
        }

        Assert.False(Leads());
        world.Until(Leads);
        Assert.Contains(restarted.Process!.Core.Replicas.All, group => group.Id == lost.Group && group.Fitness == ReplicaFitness.CatchingUp);

        bool Leads() => world.State.Groups.Keys.Any(group => LeaderOf(world, group) == restarted);
    });

    private static Shard CreateShard(StagedWorld world, ControlClient control)
    {
        world.Await(control.CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 1 }));
        world.Pass(TimeSpan.FromSeconds(5));
        return world.State.Spaces["other"].Map.Shards[0];
    }

    private static SimulatedNode? LeaderOf(StagedWorld world, GroupId group) => world.Run.LeaderOf(group)?.Node;

    private static SimulatedNode[] NodesOf(StagedWorld world, GroupId group) =>
        [.. world.Run.Nodes.Where(node => world.State.Groups[group].Configuration.Members.Any(member => member.Node == node.Node))];

    /// <summary>A member's node that leads neither this group nor the config group.</summary>
    private static SimulatedNode FollowerOf(StagedWorld world, GroupId group) =>
        NodesOf(world, group).First(node => node != world.Leader && node != LeaderOf(world, group));
}
