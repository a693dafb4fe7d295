using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

/// <summary>A merge of two shards whose taker has fewer copies than its space promises.</summary>
public sealed class HandoffCopiesTests() : ControllerBench(plans: true)
{
    private ConfigState _state = ConfigState.Empty;

    private Handoff Merge => _state.Handoffs.Values.Single();

    private GroupRecord Taker => _state.Groups[Merge.Taker];

    [Theory]
    [InlineData(1, true, false)]
    [InlineData(2, false, false)]
    [InlineData(2, true, true)]
    public void The_giver_stops_serving_only_if_the_taker_can_take_writes(int inSync, bool hasCommitted, bool handsOut)
    {
        Begin(new AssignedShape(MinInSync: 2), replicas: 2);
        SetInSync(inSync, hasCommitted);
        Run();

        Assert.Equal(handsOut, Sent().Any(sent => sent.Order is HandOutOrder));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void The_giver_drops_the_keys_only_if_the_taker_has_min_in_sync(int inSync, bool releases)
    {
        Begin(new AssignedShape(MinInSync: 2), replicas: 2);
        Publish();
        SetInSync(inSync);
        Run();

        Assert.Equal(releases, Sent().Any(sent => sent.Order is ReleaseOrder));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void The_giver_drops_the_keys_only_if_a_recovered_taker_has_a_majority_of_its_replicas_again(int members, bool releases)
    {
        Begin(MajorityShape.Instance, replicas: 3);
        Publish();
        Recover(members);
        Run();

        Assert.Equal(releases, Sent().Any(sent => sent.Order is ReleaseOrder));
    }

    [Theory]
    [InlineData(1, typeof(CancelHandoff))]
    [InlineData(2, typeof(NoteServing))]
    public void A_merge_into_a_group_below_min_in_sync_is_given_up_at_once(int inSync, Type next)
    {
        Decide(new AssignedShape(MinInSync: 2), replicas: 2);
        SetInSync(inSync);
        Run();

        Assert.IsType(next, Assert.Single(Effects.OfType<ProposeCommand>()).Command);
    }

    [Fact]
    public void A_taker_that_the_handoff_waits_for_is_repaired_meanwhile()
    {
        Begin(new AssignedShape(MinInSync: 2), replicas: 2);
        Recover(members: 1);
        SetInSync(1);
        Run();
        OrdersAfter(new ConfigPolicy().PlanEvery);

        BeginMove repair = Assert.Single(Effects.OfType<ProposeCommand>().Select(proposed => proposed.Command).OfType<BeginMove>());
        Assert.IsType<AddReplica>(After(_state, repair).Groups[Merge.Taker].Move!.Move);
        Assert.Equal(ConfigOutcome.Busy, _state.Apply(new BeginMove(repair.Move, ByOperator: false), default).Item2.Outcome);
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void The_taker_of_a_split_first_grows_to_a_number_of_replicas_that_was_raised_meanwhile(int replicas, bool handsOut)
    {
        _state = Founding(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 1, Replicas = 3 });
        Shard shard = _state.Spaces["orders"].Map.Shards[0];
        _state = After(_state, new NoteServing(shard.Group));
        _state = After(After(_state, new SetReplicas("orders", 2)), new SplitShard("orders", shard.Id, At: null));
        _state = After(_state, new NoteServing(Taker.Group)).Apply(new SetReplicas("orders", replicas), default).Item1;
        Run();
        Assert.Equal(handsOut, Sent().Any(sent => sent.Order is HandOutOrder));

        OrdersAfter(new ConfigPolicy().PlanEvery);

        Assert.Equal(!handsOut, Effects.OfType<ProposeCommand>().Any(proposed => proposed.Command is BeginMove { Move: AddReplica }));
    }

    [Fact]
    public void A_lost_member_is_replaced_during_the_handoff_although_a_majority_is_left()
    {
        Begin(MajorityShape.Instance, replicas: 3);
        NodeId lost = _state.Nodes.Keys.First(node => _state.Groups.Values.All(group => group.Configuration.Members[0].Node != node));
        _state = After(After(_state, new RegisterNode(new NodeId(4), "n4", "n4:1", default, 1)), new NoteNode(lost, new LogTime(1)));
        Run();
        OrdersAfter(new PlacementPolicy().RepairAfter);

        BeginMove repair = Assert.Single(Effects.OfType<ProposeCommand>().Select(proposed => proposed.Command).OfType<BeginMove>(), begun => begun.Move.Group == Merge.Taker);
        Assert.Equal(new ReplaceReplica(Merge.Taker, lost, new NodeId(4), PlacementReason.LostReplica), After(_state, repair).Groups[Merge.Taker].Move!.Move);
    }

    private void Begin(QuorumShape quorums, int replicas)
    {
        Decide(quorums, replicas);
        _state = After(_state, new NoteServing(Merge.Taker));
    }

    private void Decide(QuorumShape quorums, int replicas)
    {
        _state = Founding(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 2, Replicas = replicas, Quorums = quorums });
        _state = _state.Groups.Keys.Aggregate(_state, (state, group) => After(state, new NoteServing(group)));
        _state = After(_state, new MergeShards("orders", _state.Spaces["orders"].Map.Shards[0].Id));
    }

    private void Publish()
    {
        var freeze = new HandoffFreeze(new Coordinate(Merge.Giver, new ConfigEpoch(1), new LeaderEpoch(1), new LogIndex(5)), new byte[] { 1 }, 10, 7);
        _state = After(After(_state, new NoteFrozen(Merge.Id, freeze)), new PublishHandoff(Merge.Id));
    }

    private void Recover(int members) =>
        _state = After(_state, new NoteConfiguration(Anew(Taker, incarnation: 5, [.. Taker.Configuration.Members.Take(members).Select(member => member.Node)])));

    private void SetInSync(int count, bool hasCommitted = true)
    {
        var voters = Taker.Configuration.Quorums.Members;
        LogPosition floor = hasCommitted ? new LogPosition(new LeaderEpoch(1), new LogIndex(1)) : default;
        _state = _state.With(new Assignment(Taker.Group, Taker.Configuration.Incarnation, 3, new LeaderEpoch(1), voters[0], voters[..count], floor));
    }

    private void Run()
    {
        Controller.Step(new OfficeTaken(Now, _state), Effects);
        var keys = new KeysReport(Merge.Version, KeyRange.All, default, default, Divides: true);
        foreach (NodeId node in _state.Nodes.Keys)
        {
            Report(node, [.. _state.Groups.Values.Where(group => group.Configuration.Members[0].Node == node)
                .Select(group => Led(group, epoch: 1) with { Keys = group.Group == Merge.Taker ? keys : null })]);
        }
    }
}
