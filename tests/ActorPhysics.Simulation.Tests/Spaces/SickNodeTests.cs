using ActorPhysics.Client;
using ActorPhysics.Client.Control;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Hosting.Monitoring;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Simulation.Plans;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Tests.Spaces;

public sealed class SickNodeTests
{
    [Fact]
    public void An_idle_node_whose_disk_hangs_is_named_and_no_other_may_stop() => Play(world =>
    {
        SimulatedNode sick = world.Leader;
        NodeId other = world.Run.Nodes.First(node => node != sick).Node;
        Assert.Empty(StopCheck.Obstacles(other, Statuses(world), []));

        sick.Condition.Writes.Hang();
        Pass(world, seconds: 11);

        Assert.Empty(LedBy(world, sick));
        Assert.StartsWith($"unhealthy\n{sick.Node} is stalled: a write has waited", HealthOf(sick).ToString(), StringComparison.Ordinal);
        Assert.Equal(HealthLevel.Degraded, Health.OfCluster(Statuses(world)).Level);
        Assert.False(Health.OfCluster(Statuses(world)).IsSound);
        Assert.Contains(
            $"group 'config' has no quorum without {other}, as {sick.Node} waits for its disk", StopCheck.Obstacles(other, Statuses(world), []));
        Assert.Empty(StopCheck.Obstacles(sick.Node, Statuses(world), []));
    });

    [Fact]
    public void A_node_that_stays_stalled_counts_as_absent_until_its_disk_answers() => Play(world =>
    {
        SimulatedNode sick = world.Leader;

        sick.Condition.Writes.Hang();
        world.Until(() => world.State.Nodes[sick.Node].AbsentSince is not null);
        sick.Condition.Mend();
        world.Until(() => world.State.Nodes[sick.Node].AbsentSince is null);

        Pass(world, seconds: 15);
        Assert.Equal("healthy", HealthOf(sick).ToString());
    });

    [Fact]
    public void A_throttled_node_loses_its_leaders_and_gets_some_back_only_after_its_probation() => Play(world =>
    {
        SimulatedNode sick = world.Leader;
        Sickness throttling = Throttle(world, sick);
        Pass(world, seconds: 6);

        Assert.Empty(LedBy(world, sick));
        Assert.StartsWith($"degraded\n{sick.Node} is slow: its process is paused", HealthOf(sick).ToString(), StringComparison.Ordinal);
        LeaderEpoch[] epochs = Epochs(world);
        throttling.End();
        Pass(world, seconds: 29);

        Assert.Equal("healthy", HealthOf(sick).ToString());
        Assert.Equal(epochs, Epochs(world));
        world.Until(() => LedBy(world, sick).Length > 0);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_leaders_of_a_node_that_ends_go_past_a_slow_one(bool crashes) => Play(world =>
    {
        (SimulatedNode sick, SimulatedNode ending) = (world.Run.Nodes[0], world.Run.Nodes[1]);
        Throttle(world, sick);
        Pass(world, seconds: 10);

        if (crashes)
        {
            ending.Crash();
        }
        else
        {
            ending.Act(() => LeadershipHandover.Begin(ending.Process!.Core));
        }

        world.Until(() => LedBy(world, sick).Length > 0 || LedBy(world, world.Run.Nodes[2]).Length == world.Run.Living.Count());
        Assert.Empty(LedBy(world, sick));
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void When_all_nodes_are_sick_alike_no_leader_moves_and_no_probe_fails(bool disksHang) => Play(world =>
    {
        LeaderEpoch[] epochs = Epochs(world);
        foreach (SimulatedNode node in world.Run.Nodes)
        {
            new Sickness(world.Run, node, disksHang ? OutageKind.HungDisk : OutageKind.ThrottledNode).Begin();
        }

        for (int second = 0; second < 30; second++)
        {
            Pass(world, seconds: 1);
            Assert.All(world.Run.Nodes, node => Assert.NotEqual(HealthLevel.Unhealthy, HealthOf(node).Level));
        }

        Assert.Equal(epochs, Epochs(world));
        Assert.Equal(disksHang ? HealthLevel.Unhealthy : HealthLevel.Healthy, Health.OfCluster(Statuses(world)).Level);
    });

    /// <summary>A primary commits nothing without its own disk, so its transfer never ends.</summary>
    [Fact]
    public void A_stalled_primary_is_replaced() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        var control = new ControlClient(world.Connect(world.Leader));
        world.Await(control.CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 1, Quorums = new AssignedShape(2) }));
        Pass(world, seconds: 5);
        GroupId group = world.State.Spaces["other"].Map.Shards[0].Group;
        SimulatedReplica primary = world.Run.LeaderOf(group)!;

        primary.Node.Condition.Writes.Hang();
        _ = new KvClient(world.Connect(primary.Node), group).PutAsync("key", "value"u8.ToArray()).AsTask();
        world.Until(() => primary.Actor!.Boundaries.Appended > primary.Actor.Boundaries.Durable);
        LogIndex written = primary.Actor!.Boundaries.Appended;
        Pass(world, seconds: 12);

        SimulatedReplica successor = world.Run.LeaderOf(group)!;
        Assert.NotSame(primary, successor);
        Assert.True(successor.Actor!.Boundaries.Committed > written);
    });

    private static void Play(Action<StagedWorld> plot) => StagedWorld.Play(new GroupShape(3), voters: 3, quiesces: true, plot: world =>
    {
        world.Await(new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(world.Run.OtherSpace with { InitialShards = 6 }));
        Pass(world, seconds: 15);
        Assert.All(world.Run.Nodes, node => Assert.NotEmpty(LedBy(world, node)));
        plot(world);
    });

    private static Sickness Throttle(StagedWorld world, SimulatedNode node)
    {
        var throttling = new Sickness(world.Run, node, OutageKind.ThrottledNode);
        throttling.Begin();
        return throttling;
    }

    private static void Pass(StagedWorld world, int seconds) => world.Pass(TimeSpan.FromSeconds(seconds));

    private static Health HealthOf(SimulatedNode node) => Health.OfNode(node.Process!.Core.Status.Read());

    private static NodeStatus[] Statuses(StagedWorld world) => [.. world.Run.Nodes.Select(node => node.Process!.Core.Status.Read())];

    private static GroupId[] LedBy(StagedWorld world, SimulatedNode node) =>
        [.. world.Run.Living.Select(group => group.Founding.Group).Where(group => world.Run.LeaderOf(group)?.Node == node)];

    private static LeaderEpoch[] Epochs(StagedWorld world) =>
        [.. world.Run.Living.Select(group => world.Run.ReplicasOf(group.Founding.Group).Max(replica => replica.Actor!.Epoch))];
}
