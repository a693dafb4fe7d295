using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

public sealed class CausalDrainTests : ControllerBench
{
    [Fact]
    public void A_draining_member_is_replaced_by_a_node_that_became_free_by_leaving_the_space()
    {
        (NodeId second, NodeId third) = (new NodeId(2), new NodeId(3));
        ConfigState state = Founding(SpaceSettings.Causal("carts"));
        state = After(After(state, new RegisterNode(new NodeId(4), "n4", "n4:1", default, 1)), new DrainNode(third, Drain: true));
        state = After(After(state, new DrainNode(second, Drain: true)), new DrainNode(third, Drain: false));
        state = After(state, new ChangeCausalMember("carts", third, CausalMemberChange.Remove, state.FindCausal("carts")!.Version));
        Controller.Step(new OfficeTaken(Now, state), Effects);

        Report(second);

        ConfigCommand proposed = Assert.Single(Effects.OfType<ProposeCommand>()).Command;
        CausalSpaceRecord space = state.Apply(proposed, default).Next.FindCausal("carts")!;
        Assert.Contains(third, space.Members);
        Assert.Equal(second, Assert.Single(space.Leaving));
    }
}
