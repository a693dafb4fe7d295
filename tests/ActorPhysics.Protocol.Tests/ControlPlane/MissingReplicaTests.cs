using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>A group serves as soon as a majority of its founding replicas live; the others are not forgotten.</summary>
[Trait("Seed", "5.1")]
public sealed class MissingReplicaTests : ControllerBench
{
    [Fact]
    public void A_founding_replica_whose_order_was_lost_is_ordered_until_it_lives_although_its_group_serves_by_then()
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        Controller.Step(new OfficeTaken(Now, state), Effects);
        SendOrder[] orders = Sent();
        Assert.Equal(3, orders.Length);
        End(orders[0], OrderEnd.Done);
        End(orders[1], OrderEnd.Done);
        ReportHosted(node: 1, group, replica: 1);

        // Two of three are enough for a leader; nobody knows of the third.
        Controller.Step(new StateDecided(Now, After(state, new NoteServing(group.Group))), Effects);
        End(orders[2], OrderEnd.Unknown);

        SendOrder again = Assert.Single(OrdersAfter(TimeSpan.FromSeconds(3)));
        Assert.Equal(orders[2].To, again.To);
        Assert.Equal(orders[2].Order, again.Order);
        End(again, OrderEnd.Unknown);
        SendOrder andAgain = Assert.Single(OrdersAfter(TimeSpan.FromSeconds(3)));
        End(andAgain, OrderEnd.Done);
        Assert.Empty(OrdersAfter(TimeSpan.FromSeconds(3)));
    }

    [Fact]
    public void A_replica_that_a_whole_report_lacks_is_ordered_until_it_lives()
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        Controller.Step(new OfficeTaken(Now, After(state, new NoteServing(group.Group))), Effects);
        ReportHosted(node: 2, group, replica: 2);
        Report(new NodeId(1));

        // The second node may have lost its disk since that report.
        Assert.Empty(OrdersAfter(TimeSpan.FromSeconds(1)));

        SendOrder order = Assert.Single(OrdersOnceSecondNodeConfirms(group));
        Assert.Equal(new NodeId(1), order.To);
        End(order, OrderEnd.Unknown);
        Assert.Equal(order.Order, Assert.Single(OrdersAfter(TimeSpan.FromSeconds(3))).Order);
    }

    [Theory]
    [InlineData(false, true, true)]
    [InlineData(true, true, false)]
    [InlineData(true, false, true)]
    public void A_missing_founder_keeps_its_id_only_before_the_members_change_or_if_nobody_leads(bool hasChanged, bool isLed, bool isOrdered)
    {
        GroupRecord group = TakeOffice(hasChanged);
        Report(new NodeId(1), isLed ? [Led(group, epoch: 1)] : []);
        Report(new NodeId(3));

        Assert.Equal(isOrdered, OrdersOnceSecondNodeConfirms(group).Any(IsFounderOfThirdNode));
    }

    [Theory]
    [InlineData(12, false)]
    [InlineData(2, true)]
    public void A_missing_founder_among_later_members_keeps_its_id_only_if_it_knows_one_that_runs(ulong second, bool isOrdered)
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        GroupConfiguration founding = group.Configuration;
        Member[] members = [founding.Members[0] with { Replica = new ReplicaId(11) }, founding.Members[1] with { Replica = new ReplicaId(second) }, founding.Members[2]];
        var changed = GroupConfiguration.Create(
            founding.Group, founding.Incarnation, founding.Epoch.Next, [.. members], QuorumSystem.Majority([.. members.Select(member => member.Replica)]), founding.FailureModel);
        Controller.Step(new OfficeTaken(Now, After(After(state, new NoteServing(group.Group)), new NoteConfiguration(changed))), Effects);

        ReportHosted(node: 1, group, replica: 11);
        Report(new NodeId(3));

        Assert.Equal(isOrdered, OrdersOnceSecondNodeConfirms(group, second).Any(IsFounderOfThirdNode));
    }

    [Fact]
    public void A_group_whose_leader_has_yet_to_report_does_not_count_as_one_that_nobody_leads()
    {
        GroupRecord group = TakeOffice(hasChanged: true);
        ReportHosted(node: 2, group, replica: 2);
        Report(new NodeId(3));
        Assert.DoesNotContain(OrdersOnceSecondNodeConfirms(group), IsFounderOfThirdNode);

        Report(new NodeId(1), Led(group, epoch: 1));

        Assert.DoesNotContain(Sent(), IsFounderOfThirdNode);
        Assert.DoesNotContain(OrdersOnceSecondNodeConfirms(group), IsFounderOfThirdNode);
    }

    [Fact]
    public void A_change_of_members_counts_before_the_config_group_has_noted_it()
    {
        GroupRecord group = TakeOffice(hasChanged: false);
        Report(new NodeId(1), Led(group, epoch: 1) with { Configuration = Changed(group.Configuration) });
        Report(new NodeId(3));

        Assert.DoesNotContain(OrdersOnceSecondNodeConfirms(group), IsFounderOfThirdNode);
    }

    [Fact]
    public void A_replica_of_a_forgotten_group_is_retired_although_it_starts_after_the_whole_report()
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        ConfigState retiring = After(After(state, new NoteServing(group.Group)), new DeleteSpace("orders"));
        Controller.Step(new OfficeTaken(Now, After(retiring, new ForgetGroup(group.Group))), Effects);
        Report(new NodeId(3));
        Assert.Empty(OrdersAfter(TimeSpan.FromSeconds(1)));

        var late = new ReplicaOnNode(group.Group, group.Charter.Incarnation, new ReplicaId(3));
        Controller.Step(new ReportArrived(Now, new HostingReport(new NodeId(3), "n3", "n3:1", default, 1, IsWhole: false, [], [late])), Effects);

        SendOrder order = Assert.Single(Sent());
        Assert.Equal((new NodeId(3), group.Group), (order.To, Assert.IsType<RetireOrder>(order.Order).Group));
    }

    [Fact]
    public void A_node_that_was_absent_when_its_group_was_forgotten_is_told_when_it_is_back_though_it_does_not_tell_everything_again()
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        ConfigState serving = After(state, new NoteServing(group.Group));
        ConfigState absent = After(serving, new NoteNode(new NodeId(3), new LogTime(1)));
        ConfigState retiring = After(absent, new DeleteSpace("orders"));
        Controller.Step(new OfficeTaken(Now, retiring), Effects);
        foreach (SendOrder order in OrdersAfter(2 * new ConfigPolicy().GiveUpAfter))
        {
            End(order, order.To == new NodeId(3) ? OrderEnd.Unknown : OrderEnd.Done);
        }

        ConfigState forgotten = After(retiring, new ForgetGroup(group.Group));
        Controller.Step(new StateDecided(Now, forgotten), Effects);
        Assert.Empty(OrdersAfter(TimeSpan.FromSeconds(3)));

        ConfigState back = After(forgotten, new NoteNode(new NodeId(3), AbsentSince: null));
        Controller.Step(new StateDecided(Now, back), Effects);
        SendOrder lost = Assert.Single(OrdersAfter(TimeSpan.FromSeconds(3)));
        Assert.Equal(new NodeId(3), lost.To);
        Assert.IsType<RetireOrder>(lost.Order);
        End(lost, OrderEnd.Unknown);
        End(Assert.Single(OrdersAfter(TimeSpan.FromSeconds(3))), OrderEnd.Done);
        Assert.Empty(OrdersAfter(TimeSpan.FromSeconds(3)));
    }

    [Fact]
    public void A_transfer_is_over_when_the_office_was_handed_over_and_went_on_to_a_third()
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        ConfigState serving = After(state, new NoteServing(group.Group));
        ConfigState moving = After(serving, new BeginMove(new TransferLeader(group.Group, new NodeId(1), new NodeId(2), PlacementReason.LeaderBalance), ByOperator: true));
        Controller.Step(new OfficeTaken(Now, moving), Effects);
        Report(new NodeId(1), Led(group, epoch: 1));
        SendOrder order = Assert.Single(Sent(), sent => sent.Order is TransferOrder);
        End(order, OrderEnd.Done);

        // The new leader died before it said a word.
        Effects.Clear();
        Report(new NodeId(1), Led(group, epoch: 3));
        FinishMove finish = Assert.IsType<FinishMove>(Assert.Single(Effects.OfType<ProposeCommand>()).Command);
        Assert.NotNull(finish.GivenUp);
    }

    [Fact]
    public void The_newcomer_of_a_move_has_a_name_that_no_earlier_change_gave_away_on_another_node()
    {
        ConfigState state = After(After(Founding(), new RegisterNode(new NodeId(4), "n4", "n4:1", default, 1)), new RegisterNode(new NodeId(5), "n5", "n5:1", default, 1));
        GroupRecord group = state.Groups.Values.Single();
        ConfigState serving = After(state, new NoteServing(group.Group));
        ConfigState first = After(serving, new BeginMove(new ReplaceReplica(group.Group, new NodeId(1), new NodeId(4), PlacementReason.ReplicaBalance), ByOperator: true));
        Controller.Step(new OfficeTaken(Now, first), Effects);
        Report(new NodeId(1), Led(group, epoch: 1));
        SendOrder hosted = Assert.Single(Sent(), sent => sent.To == new NodeId(4));

        // It may have been hosted there, and is given up; whoever is in office next knows nothing of that.
        ConfigState over = After(first, new FinishMove(group.Group, first.LastChange, group.Configuration, "n4 is absent"));
        ConfigState second = After(over, new BeginMove(new ReplaceReplica(group.Group, new NodeId(1), new NodeId(5), PlacementReason.ReplicaBalance), ByOperator: true));
        Effects.Clear();
        Controller.Step(new OfficeTaken(Now, second), Effects);
        Report(new NodeId(1), Led(group, epoch: 1));
        SendOrder other = Assert.Single(Sent(), sent => sent.To == new NodeId(5));

        Assert.NotEqual(Assert.IsType<HostOrder>(hosted.Order).Replica, Assert.IsType<HostOrder>(other.Order).Replica);
    }

    /// <summary>Seed 233388879850 of <c>simulate --spaces</c>: the node refused every other newcomer for ever, and could not be drained to.</summary>
    [Fact]
    public void A_replica_that_a_change_left_on_its_node_is_the_newcomer_of_the_next_change_there()
    {
        ConfigState state = After(Founding(), new RegisterNode(new NodeId(4), "n4", "n4:1", default, 1));
        GroupRecord group = state.Groups.Values.Single();
        ConfigState serving = After(state, new NoteServing(group.Group));
        var move = new BeginMove(new ReplaceReplica(group.Group, new NodeId(1), new NodeId(4), PlacementReason.ReplicaBalance), ByOperator: true);
        ConfigState first = After(serving, move);
        Controller.Step(new OfficeTaken(Now, first), Effects);
        Report(new NodeId(1), Led(group, epoch: 1));
        Report(new NodeId(4));
        SendOrder hosted = Assert.Single(Sent(), sent => sent.To == new NodeId(4));
        End(hosted, OrderEnd.Done);

        // The group began to take it in, but the entry that said so was pruned with its leader.
        ConfigState second = After(After(first, new FinishMove(group.Group, first.LastChange, group.Configuration, "n4 is absent")), move);
        Effects.Clear();
        Controller.Step(new StateDecided(Now, second), Effects);
        Report(new NodeId(1), Led(group, epoch: 2));

        // The node would refuse another name; this one lives there already.
        SendOrder again = Assert.Single(Sent());
        Assert.Equal(hosted.Order, again.Order);
        End(again, OrderEnd.Done);
        ChangeMembersOrder change = Assert.Single(Sent().Select(sent => sent.Order).OfType<ChangeMembersOrder>());
        Assert.Contains(change.Target.Members, member => member.Node == new NodeId(4) && member.Replica == ((HostOrder)hosted.Order).Replica);
    }

    private static bool IsFounderOfThirdNode(SendOrder sent) => sent is { To.Value: 3, Order: HostOrder };

    private static GroupConfiguration Changed(GroupConfiguration former) =>
        GroupConfiguration.Create(former.Group, former.Incarnation, former.Epoch.Next, former.Members, former.Quorums, former.FailureModel);

    private void ReportHosted(ulong node, GroupRecord group, ulong replica)
    {
        var hosted = new ReplicaOnNode(group.Group, group.Charter.Incarnation, new ReplicaId(replica));
        Controller.Step(
            new ReportArrived(
                Now, new HostingReport(
                    new NodeId(node), $"n{node}", $"n{node}:1", default, 1, IsWhole: true, [], [hosted])), Effects);
    }

    /// <summary>Lets the controller notice what is missing, and then hear that the group's data still exists.</summary>
    private SendOrder[] OrdersOnceSecondNodeConfirms(GroupRecord group, ulong replica = 2)
    {
        SendOrder[] earlier = [.. OrdersAfter(TimeSpan.FromSeconds(1)), .. OrdersAfter(TimeSpan.FromSeconds(1))];
        Effects.Clear();
        ReportHosted(node: 2, group, replica);
        return [.. earlier, .. Sent()];
    }

    private GroupRecord TakeOffice(bool hasChanged)
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        state = After(state, new NoteServing(group.Group));
        state = hasChanged ? After(state, new NoteConfiguration(Changed(group.Configuration))) : state;
        Controller.Step(new OfficeTaken(Now, state), Effects);
        return state.Groups[group.Group];
    }
}
