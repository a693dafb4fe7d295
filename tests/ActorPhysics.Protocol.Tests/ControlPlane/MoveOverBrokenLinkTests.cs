using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>A move must not put a serving group where a broken link stops its writes.</summary>
public sealed class MoveOverBrokenLinkTests : ControllerBench
{
    private static readonly NodeId Newcomer = new(4);

    [Theory]
    [InlineData(2, 0, false)]
    [InlineData(2, 2, false)]
    [InlineData(3, 3, false)]
    [InlineData(3, 0, true)]
    [InlineData(3, 2, true)]
    public void A_move_waits_for_a_link_only_if_writes_would_need_it(int replicas, int minInSync, bool begins)
    {
        GroupRecord group = BeginMoveWithLinkDown(replicas, minInSync);
        Assert.Equal(begins, Sent().Any(sent => sent.To == Newcomer));

        ReportUnlinked(Newcomer);
        Report(group.Configuration.Members[0].Node, Led(group, epoch: 1));

        Assert.Contains(Sent(), sent => sent.To == Newcomer && sent.Order is HostOrder);
    }

    [Fact]
    public void A_move_that_has_waited_too_long_is_given_up_and_names_the_link()
    {
        GroupRecord group = BeginMoveWithLinkDown(replicas: 2, minInSync: 0);

        OrdersAfter(new ConfigPolicy().GiveUpAfter + TimeSpan.FromSeconds(1));

        FinishMove finish = Assert.Single(Effects.OfType<ProposeCommand>().Select(proposal => proposal.Command).OfType<FinishMove>());
        Assert.Equal($"the link between {group.Configuration.Members[1].Node} and n4 is down, and the group's writes would need both", finish.GivenUp);
    }

    /// <summary>The first member leads and is to leave. The newcomer cannot reach the second.</summary>
    private GroupRecord BeginMoveWithLinkDown(int replicas, int minInSync)
    {
        var space = new SpaceSettings { Name = "orders", Specification = "kv", Replicas = replicas };
        ConfigState state = Founding(minInSync == 0 ? space : space with { Quorums = new AssignedShape(minInSync) });
        GroupRecord group = state.Groups.Values.Single();
        (NodeId leader, NodeId staying) = (group.Configuration.Members[0].Node, group.Configuration.Members[1].Node);
        state = After(After(state, new RegisterNode(Newcomer, "n4", "n4:1", default, 1)), new NoteServing(group.Group));
        Controller.Step(new OfficeTaken(Now, After(state, new BeginMove(new ReplaceReplica(group.Group, leader, Newcomer, PlacementReason.ReplicaBalance), ByOperator: true))), Effects);
        ReportUnlinked(Newcomer, staying);
        Report(leader, Led(group, epoch: 1));
        return group;
    }

    private void ReportUnlinked(NodeId node, params NodeId[] unlinked) =>
        Controller.Step(
            new ReportArrived(
                Now, new HostingReport(node, $"{node}", $"{node}:1", default, 1, IsWhole: true, [],
                    [])
                { Unlinked = [.. unlinked] }), Effects);
}
