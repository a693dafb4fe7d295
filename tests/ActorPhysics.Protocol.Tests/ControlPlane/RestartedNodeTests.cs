using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

public sealed class RestartedNodeTests() : ControllerBench(plans: true)
{
    private static readonly NodeId Restarted = new(3);

    [Fact]
    public void A_node_gets_leaders_only_once_it_has_caught_up()
    {
        ConfigState state = Founding(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 6 });
        state = state.Groups.Keys.Aggregate(state, (each, group) => After(each, new NoteServing(group)));
        Controller.Step(new OfficeTaken(Now, state), Effects);
        GroupReport[] groups = [.. state.Groups.Values.Select(group => Led(group, epoch: 1))];
        Report(new NodeId(1), groups[..3]);
        Report(new NodeId(2), groups[3..]);

        Assert.False(GetsLeader(isCatchingUp: true));
        Assert.True(GetsLeader(isCatchingUp: false));
    }

    private bool GetsLeader(bool isCatchingUp)
    {
        Controller.Step(new ReportArrived(Now, new NodeReport(Restarted, "n3", "n3:1", default, 1, IsWhole: true, [], []) { DeclinesLeaders = isCatchingUp }), Effects);
        OrdersAfter(new ConfigPolicy().PlanEvery);
        return Effects.OfType<ProposeCommand>().Any(proposal => proposal.Command is BeginMove { Move: TransferLeader transfer } && transfer.To == Restarted);
    }
}
