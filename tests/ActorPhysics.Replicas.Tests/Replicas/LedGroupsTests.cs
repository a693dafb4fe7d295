using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.ControlPlane;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class LedGroupsTests
{
    [Fact]
    public void A_replica_that_starts_after_the_whole_report_is_reported_until_a_report_arrives()
    {
        var configLeader = new NodeId(2);
        var world = new ReplicaWorld(voters: 3);
        List<ReportedReplica> running = [];
        var groups = new LedGroups(() => running);
        groups.WasTold(groups.Take(configLeader, world.Loop.Now), configLeader, sendEverything: false);

        running.Add(new ReportedReplica(world.Actor, Commands: 0));
        LedGroups.Picture lost = groups.Take(configLeader, world.Loop.Now), repeated = groups.Take(configLeader, world.Loop.Now);
        groups.WasTold(repeated, configLeader, sendEverything: false);

        Assert.All([lost, repeated], picture => Assert.Equal((false, world.Actor.Group), (picture.IsWhole, Assert.Single(picture.Hosted).Group)));
        Assert.Empty(groups.Take(configLeader, world.Loop.Now).Hosted);
    }

    [Fact]
    public void A_group_in_an_unanswered_report_is_told_again_though_nothing_has_changed()
    {
        var configLeader = new NodeId(2);
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        var groups = new LedGroups(() => [new ReportedReplica(world.Actor, Commands: 0)]);
        LedGroups.Picture told = groups.Take(configLeader, world.Loop.Now);
        groups.WasTold(told, configLeader, sendEverything: false);
        Assert.Empty(groups.Take(configLeader, world.Loop.Now).Led);

        groups.MayHaveBeenTold(told with { IsWhole = false, Led = [told.Led[0] with { Load = 1_000 }] });

        Assert.Equal(1, Assert.Single(groups.Take(configLeader, world.Loop.Now).Led).Load);
    }
}
