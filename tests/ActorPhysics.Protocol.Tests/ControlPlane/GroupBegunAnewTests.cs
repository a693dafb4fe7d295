using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>A group that lost its quorum goes on in another incarnation, wherever the config group was with it.</summary>
[Trait("Pitfall", "39")]
public sealed class GroupBegunAnewTests : ControllerBench
{
    private static readonly NodeId First = new(1);
    private static readonly NodeId Second = new(2);
    private static readonly NodeId Third = new(3);

    [Fact]
    public void Who_is_to_hold_a_replica_is_told_in_which_incarnation_the_group_is()
    {
        GroupRecord founded = Serving(out ConfigState serving);
        ConfigState anew = After(serving, new NoteConfiguration(Anew(founded, incarnation: 5, First)));
        ConfigState growing = After(anew, new BeginMove(new AddReplica(founded.Group, Second, MemberRole.Voter, PlacementReason.MissingReplica), ByOperator: false));
        Controller.Step(new OfficeTaken(Now, growing), Effects);
        Report(First, Led(growing.Groups[founded.Group], epoch: 3));

        SendOrder sent = Assert.Single(Sent());
        Assert.Equal(Second, sent.To);
        Assert.Equal(new GroupIncarnation(5), Assert.IsType<HostOrder>(sent.Order).Incarnation);
    }

    [Fact]
    public void A_group_that_begins_anew_before_it_ever_served_serves_all_the_same()
    {
        ConfigState state = Founding();
        GroupRecord group = state.Groups.Values.Single();
        Controller.Step(new OfficeTaken(Now, state), Effects);
        Effects.Clear();
        GroupConfiguration anew = Anew(group, incarnation: 5, Second);
        Report(Second, Led(group with { Configuration = anew }, epoch: 3));
        NoteConfiguration heard = Assert.IsType<NoteConfiguration>(Assert.Single(Effects.OfType<ProposeCommand>()).Command);
        Assert.Equal(anew, heard.Configuration);
        Effects.Clear();

        ConfigState known = After(state, heard);
        Controller.Step(new StateDecided(Now, known), Effects);

        NoteServing serves = Assert.IsType<NoteServing>(Assert.Single(Effects.OfType<ProposeCommand>()).Command);
        Controller.Step(new StateDecided(Now, After(known, serves)), Effects);

        // Its founding replicas are of the past, those too that were never hosted.
        Assert.Empty(OrdersAfter(TimeSpan.FromSeconds(3)));
    }

    [Fact]
    public void What_was_done_for_a_handoff_is_ordered_again_when_the_giver_begins_anew_in_the_middle()
    {
        GroupRecord giver = Serving(out ConfigState serving);
        ConfigState split = After(serving, new SplitShard("orders", serving.Spaces["orders"].Map.Shards[0].Id, At: null));
        Handoff handoff = split.Handoffs.Values.Single();
        var freeze = new HandoffFreeze(new Coordinate(giver.Group, new ConfigEpoch(1), new LeaderEpoch(1), new LogIndex(5)), new byte[] { 1 }, 10, 7);
        ConfigState releasing = After(After(After(split, new NoteServing(handoff.Taker)), new NoteFrozen(handoff.Id, freeze)), new PublishHandoff(handoff.Id));
        Controller.Step(new OfficeTaken(Now, releasing), Effects);
        Report(First, Led(giver, epoch: 1));
        SendOrder release = Assert.Single(Sent(), sent => sent.Order is ReleaseOrder);
        End(release, OrderEnd.Done);
        Assert.Contains(Effects.OfType<ProposeCommand>(), proposed => proposed.Command is FinishHandoff);

        // Whoever released the parcel is gone, and the survivor may still have it.
        ConfigState anew = After(releasing, new NoteConfiguration(Anew(giver, incarnation: 5, First)));
        Controller.Step(new StateDecided(Now, anew), Effects);
        Effects.Clear();
        Report(First, Led(anew.Groups[giver.Group], epoch: 3));

        Assert.Equal(release.Order, Assert.Single(Sent(), sent => sent.To == First).Order);
    }

    [Fact]
    public void The_former_members_of_a_group_may_lead_themselves_and_neither_hide_its_leader_nor_are_given_orders()
    {
        GroupRecord founded = Serving(out ConfigState serving);
        ConfigState anew = After(serving, new NoteConfiguration(Anew(founded, incarnation: 5, First, Second)));
        GroupRecord group = anew.Groups[founded.Group];
        ConfigState moving = After(anew, new BeginMove(new TransferLeader(group.Group, First, Second, PlacementReason.LeaderBalance), ByOperator: true));
        Controller.Step(new OfficeTaken(Now, moving), Effects);

        Report(Third, Led(founded, epoch: 9));
        Assert.Empty(OrdersAfter(TimeSpan.FromSeconds(1)));

        Report(First, Led(group, epoch: 3));
        SendOrder transfer = Assert.Single(Sent());
        Assert.Equal(First, transfer.To);

        // Who leads tells what changed, once. What the others say does not make it unsaid.
        Report(Third, Led(founded, epoch: 10));
        End(transfer, OrderEnd.Unknown);
        Assert.Equal(First, Assert.Single(OrdersAfter(TimeSpan.FromSeconds(1))).To);
    }

    [Fact]
    public void A_parcel_is_released_when_its_handoff_is_over_and_not_when_a_newer_office_may_have_begun_it()
    {
        GroupRecord founded = Serving(out ConfigState serving);
        ConfigState split = After(serving, new SplitShard("orders", serving.Spaces["orders"].Map.Shards[0].Id, At: null));
        ConfigState anew = After(After(split, new CancelHandoff(split.LastHandoff)), new NoteConfiguration(Anew(founded, incarnation: 5, First)));
        GroupReport report = Led(anew.Groups[founded.Group], epoch: 3);
        Controller.Step(new OfficeTaken(Now, anew), Effects);
        Effects.Clear();

        Report(First, report with { Keys = Keeping(anew.LastHandoff.Next) });
        Assert.DoesNotContain(Sent(), sent => sent.Order is ReleaseOrder or HandOutOrder);

        Report(First, report with { Keys = Keeping(anew.LastHandoff) });
        Assert.Equal(new ReleaseOrder(founded.Group, anew.LastHandoff), Assert.Single(Sent(), sent => sent.Order is ReleaseOrder).Order);

        static KeysReport Keeping(HandoffId parcel) => new(new ShardMapVersion(1), KeyRange.All, parcel, default, Divides: true);
    }

    [Fact]
    public void A_giver_that_began_anew_long_ago_need_not_report_again_before_its_parcel_is_fetched()
    {
        GroupRecord founded = Serving(out ConfigState serving);
        ConfigState anew = After(serving, new NoteConfiguration(Anew(founded, incarnation: 5, First, Second, Third)));
        ConfigState split = After(anew, new SplitShard("orders", anew.Spaces["orders"].Map.Shards[0].Id, At: null));
        Handoff handoff = split.Handoffs.Values.Single();
        ConfigState freezing = After(split, new NoteServing(handoff.Taker));
        Controller.Step(new OfficeTaken(Now, freezing), Effects);
        GroupRecord giver = freezing.Groups[founded.Group];
        Report(First, Led(giver, epoch: 3) with { Keys = new KeysReport(new ShardMapVersion(1), KeyRange.All, default, default, true) });
        Report(Second, Led(freezing.Groups[handoff.Taker], epoch: 1) with { Keys = new KeysReport(default, null, default, default, true) });
        SendOrder handOut = Assert.Single(Sent(), sent => sent.Order is HandOutOrder);
        var freeze = new HandoffFreeze(new Coordinate(giver.Group, giver.Configuration.Epoch, new LeaderEpoch(3), new LogIndex(9)), new byte[] { 1 }, 10, 7);
        Controller.Step(new OrderEnded(Now, handOut.Number, new OrderOutcome(OrderEnd.Done, Freeze: freeze)), Effects);
        Controller.Step(new StateDecided(Now, After(freezing, new NoteFrozen(handoff.Id, freeze))), Effects);
        Assert.Contains(Sent(), sent => sent.Order is FetchOrder);
    }

    [Fact]
    public void A_parcel_is_kept_while_its_taker_lacks_the_keys_although_the_giver_has_not_reported_since_it_handed_out()
    {
        GroupRecord giver = Serving(out ConfigState serving);
        ConfigState split = After(serving, new SplitShard("orders", serving.Spaces["orders"].Map.Shards[0].Id, At: null));
        Handoff handoff = split.Handoffs.Values.Single();
        var freeze = new HandoffFreeze(new Coordinate(giver.Group, new ConfigEpoch(1), new LeaderEpoch(1), new LogIndex(5)), new byte[] { 1 }, 10, 7);
        ConfigState freezing = After(split, new NoteServing(handoff.Taker));
        Controller.Step(new OfficeTaken(Now, freezing), Effects);
        Report(First, Led(giver, epoch: 1) with { Keys = new KeysReport(new ShardMapVersion(1), KeyRange.All, default, default, true) });
        ConfigState releasing = After(After(freezing, new NoteFrozen(handoff.Id, freeze)), new PublishHandoff(handoff.Id));
        Effects.Clear();
        ConfigState anew = After(releasing, new NoteConfiguration(Anew(releasing.Groups[handoff.Taker], incarnation: 5, Second)));
        Controller.Step(new StateDecided(Now, anew), Effects);
        Report(Second, Led(anew.Groups[handoff.Taker], epoch: 3) with { Keys = new KeysReport(default, null, default, default, true) });
        Assert.DoesNotContain(Sent(), sent => sent.Order is ReleaseOrder);
        Assert.Contains(Sent(), sent => sent.Order is FetchOrder);
    }

    private GroupRecord Serving(out ConfigState serving)
    {
        ConfigState founding = Founding();
        serving = After(founding, new NoteServing(founding.Groups.Keys.Single()));
        return serving.Groups.Values.Single();
    }
}
