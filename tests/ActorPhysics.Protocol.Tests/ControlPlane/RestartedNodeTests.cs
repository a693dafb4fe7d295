using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>Nodes 1 and 2 lead three of six groups each, and node 3 leads none.</summary>
public sealed class RestartedNodeTests : ControllerBench
{
    private static readonly NodeId Restarted = new(3);

    private ConfigState _state;

    public RestartedNodeTests()
        : base(plans: true)
    {
        _state = Founding(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 6 });
        _state = _state.Groups.Keys.Aggregate(_state, (each, group) => After(each, new NoteServing(group)));
        Controller.Step(new OfficeTaken(Now, _state), Effects);
        GroupReport[] groups = [.. _state.Groups.Values.Select(group => Led(group, epoch: 1))];
        Report(new NodeId(1), groups[..3]);
        Report(new NodeId(2), groups[3..]);
    }

    private static HostingReport Ready => new(Restarted, "n3", "n3:1", default, 1, IsWhole: true, [], []);

    [Fact]
    public void A_node_gets_leaders_only_once_it_has_caught_up()
    {
        Assert.Empty(TransfersAfter(Ready with { DeclinesLeaders = true }));
        Assert.NotEmpty(TransfersAfter(Ready));
    }

    [Fact]
    public void A_node_gets_other_leaders_in_place_of_those_that_it_declines()
    {
        GroupId[] preferred = [.. TransfersAfter(Ready).Select(move => move.Move.Group)];

        BeginMove[] moves = TransfersAfter(Ready with { DeclinedGroups = [.. preferred] });

        Assert.NotEmpty(moves);
        Assert.DoesNotContain(moves, move => preferred.Contains(move.Move.Group));
    }

    [Fact]
    public void A_node_gets_other_leaders_in_place_of_those_whose_transfer_failed()
    {
        BeginMove[] failed = TransfersAfter(Ready);
        foreach (BeginMove move in failed)
        {
            Decide(move);
            GroupRecord group = _state.Groups[move.Move.Group];
            Decide(new FinishMove(group.Group, group.Move!.Id, group.Configuration, GivenUp: "it lags"));
        }

        Assert.NotEmpty(failed);
        Assert.NotEmpty(TransfersAfter(Ready));
    }

    [Fact]
    public void A_planned_transfer_is_given_up_when_its_target_begins_to_stop()
    {
        Decide(TransfersAfter(Ready)[0]);

        TransfersAfter(Ready with { DeclinesLeaders = true });

        Assert.Contains(Effects.OfType<ProposeCommand>(), proposal => proposal.Command is FinishMove { GivenUp: not null });
    }

    private void Decide(ConfigCommand command)
    {
        _state = After(_state, command);
        Controller.Step(new StateDecided(Now, _state), Effects);
    }

    private BeginMove[] TransfersAfter(HostingReport report)
    {
        Controller.Step(new ReportArrived(Now, report), Effects);
        OrdersAfter(new ConfigPolicy().PlanEvery);
        IEnumerable<BeginMove> moves = Effects.OfType<ProposeCommand>().Select(proposal => proposal.Command).OfType<BeginMove>();
        return [.. moves.Where(move => move.Move is TransferLeader transfer && transfer.To == Restarted)];
    }
}
