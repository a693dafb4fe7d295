using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>One node leads both shards of a space, so the planner wants one of them led elsewhere.</summary>
public sealed class GivenUpTransferTests() : ControllerBench(plans: true)
{
    private static readonly NodeId First = new(1);

    private ConfigState _state = ConfigState.Empty;

    [Fact]
    public void A_transfer_that_was_given_up_is_asked_for_again_only_after_a_rest()
    {
        TransferLeader transfer = Begin();

        Finish(transfer, givenUp: "n1 still leads");

        Assert.DoesNotContain(transfer, PlannedIn(rounds: 9));
        Assert.Contains(transfer, PlannedIn(rounds: 2));
    }

    [Fact]
    public void A_group_does_not_rest_after_a_transfer_that_succeeded()
    {
        TransferLeader transfer = Begin();
        Report(transfer.To, Led(_state.Groups[transfer.Group], epoch: 2));

        Finish(transfer, givenUp: null);

        Report(First, Led(_state.Groups[transfer.Group], epoch: 3));
        Assert.Contains(transfer, PlannedIn(rounds: 9));
    }

    private TransferLeader Begin()
    {
        _state = Founding(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 2 });
        _state = _state.Groups.Keys.Aggregate(_state, (state, group) => After(state, new NoteServing(group)));
        Controller.Step(new OfficeTaken(Now, _state), Effects);
        TransferLeader transfer = Assert.IsType<TransferLeader>(Assert.Single(PlannedIn(rounds: 1)));
        Decide(new BeginMove(transfer, ByOperator: false));
        return transfer;
    }

    private void Finish(TransferLeader transfer, string? givenUp) =>
        Decide(new FinishMove(transfer.Group, _state.LastChange, _state.Groups[transfer.Group].Configuration, givenUp));

    private void Decide(ConfigCommand command) => Controller.Step(new StateDecided(Now, _state = After(_state, command)), Effects);

    private List<PlacementMove> PlannedIn(int rounds)
    {
        var moves = new List<PlacementMove>();
        for (int round = 0; round < rounds; round++)
        {
            foreach (NodeId node in _state.Nodes.Keys)
            {
                Report(node, node == First ? [.. _state.Groups.Values.Select(group => Led(group, epoch: 1))] : []);
            }

            OrdersAfter(new ConfigPolicy().PlanEvery);
            moves.AddRange(Effects.OfType<ProposeCommand>().Select(proposed => proposed.Command).OfType<BeginMove>().Select(begun => begun.Move));
        }

        return moves;
    }
}
