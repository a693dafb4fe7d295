using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

namespace ActorPhysics.Hosting.Tests.Configuration;

public sealed class LoopCountTests
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(4, 1)]
    [InlineData(6, 2)]
    [InlineData(10, 4)]
    [InlineData(64, 8)]
    public void The_processors_decide_for_built_in_machines(int processors, int loops) =>
        Assert.Equal(loops, LoopCount.Choose(processors, StateMachineRegistry.WithBuiltIns()));

    [Fact]
    public void The_machines_of_an_application_share_one_thread()
    {
        var own = new StateMachineDefinition("own", 1, KvMachine.Definition.Create);

        Assert.Equal(1, LoopCount.Choose(processors: 64, StateMachineRegistry.WithBuiltIns().Add(own)));
    }
}
