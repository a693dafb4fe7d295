using ActorPhysics.Client.Control;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Simulation.Plans;

namespace ActorPhysics.Simulation.Tests.Spaces;

/// <summary>What an operator is told while the shards change.</summary>
public sealed class StagedReportTests
{
    [Fact]
    public void A_space_is_said_to_be_created_only_until_its_shards_have_leaders() => StagedWorld.Play(new GroupShape(3), voters: 3, world =>
    {
        _ = new ControlClient(world.Connect(world.Leader)).CreateSpaceAsync(world.Run.OtherSpace);
        world.Until(IsSaidToBeCreated);
        world.Until(() => !IsSaidToBeCreated());

        SpaceRecord space = world.State.Spaces["other"];
        Assert.Equal(SpaceStage.Founding, space.Stage);
        Assert.All(space.Map.Shards, shard => Assert.NotNull(world.Run.LeaderOf(shard.Group)));

        bool IsSaidToBeCreated() => world.Leader.Process!.Core.Status.Read().Problems
            .Any(problem => problem.Description.Contains("'other' is being created", StringComparison.Ordinal));
    });
}
