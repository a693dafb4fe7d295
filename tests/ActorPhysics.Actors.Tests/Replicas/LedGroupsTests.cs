using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Actors.Tests.Replicas;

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
}
