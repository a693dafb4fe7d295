using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

public sealed class GrowthTests : ControllerBench
{
    private static readonly SpaceSettings Single = new() { Name = "orders", Specification = "kv", Replicas = 1 };

    private readonly ConfigController _controller = new(new ConfigPolicy { Plans = false, GrowingSpaces = ["orders"], GrowsConfigGroup = true });
    private MonotonicTime _now = MonotonicTime.FromMilliseconds(1_000);

    [Fact]
    public void The_config_group_takes_two_voters_in_one_change_once_both_host_a_replica()
    {
        TakeOffice();
        SendOrder[] joins = Tick(Voters(1), Fit(1), Fit(2), Fit(3));
        Assert.Equal([2UL, 3], joins.Where(sent => sent.Order is JoinOrder).Select(sent => sent.To.Value));
        Assert.Contains(new SetReplicas("orders", 3), Proposed());

        Finish(joins[0]);
        Assert.Empty(Tick(Voters(1), Fit(1), Fit(2), Fit(3)));

        Finish(joins[1]);
        var change = Assert.IsType<ChangeMembersOrder>(Assert.Single(Tick(Voters(1), Fit(1), Fit(2), Fit(3))).Order);
        Assert.Equal([1UL, 2, 3], change.Target.Members.Where(member => member.Votes).Select(member => member.Node.Value));
    }

    [Fact]
    public void A_founder_that_takes_no_replicas_stays_a_member_and_is_not_registered()
    {
        TakeOffice();

        SendOrder[] joins = Tick(Voters(4), Fit(1), Fit(2), Fit(3), Fit(4) with { Weight = HostingReport.NoWeight });

        Assert.Equal([1UL, 2], joins.Where(sent => sent.Order is JoinOrder).Select(sent => sent.To.Value));
        Assert.Contains(new SetReplicas("orders", 3), Proposed());
        Assert.Empty(Proposed().OfType<RegisterNode>());
    }

    [Fact]
    public void A_sole_voter_on_a_drained_node_gets_company()
    {
        _controller.Step(new OfficeTaken(_now, After(Founding(Single), new DrainNode(new NodeId(1), Drain: true))), Effects);

        SendOrder[] orders = Tick(Voters(1), Fit(1), Fit(2), Fit(3));

        Assert.Equal([2UL, 3], orders.Where(sent => sent.Order is JoinOrder).Select(sent => sent.To.Value));
    }

    [Fact]
    public void A_wrong_clock_does_not_keep_a_cluster_at_one_copy()
    {
        TakeOffice();

        SendOrder[] joins = Tick(Voters(1), Fit(1) with { DeclinesLeaders = true, HasWrongClock = true }, Fit(2), Fit(3));

        Assert.Equal(2, joins.Length);
        Assert.Contains(new SetReplicas("orders", 3), Proposed());
    }

    [Theory]
    [InlineData("is silent")]
    [InlineData("catches up")]
    [InlineData("runs an older release")]
    public void Nothing_grows_while_the_third_node(string plight)
    {
        TakeOffice();
        HostingReport[] third = plight switch
        {
            "catches up" => [Fit(3) with { DeclinesLeaders = true }],
            "runs an older release" => [Fit(3) with { KnowsSetReplicas = false }],
            _ => [],
        };

        Assert.Empty(Tick(Voters(1), [Fit(1), Fit(2), .. third]));
        Assert.Empty(Proposed().OfType<SetReplicas>());
    }

    [Fact]
    public void The_number_is_not_logged_until_all_nodes_are_known_to_understand_it()
    {
        var command = new SetReplicas("orders", 3);
        TakeOffice();
        Tick(Voters(1), Fit(1), Fit(2));
        Assert.True(_controller.ObjectionTo(command, Voters(1))?.MayPass);

        Tick(Voters(1), Fit(3) with { KnowsSetReplicas = false });
        Assert.Contains("n3 runs a release", _controller.ObjectionTo(command, Voters(1))?.Reason, StringComparison.Ordinal);

        Tick(Voters(1), Fit(3));
        Assert.Null(_controller.ObjectionTo(command, Voters(1)));
        Assert.Contains("n4 is a member", _controller.ObjectionTo(command, Voters(1, 2, 4))?.Reason, StringComparison.Ordinal);
        Assert.Contains("would grow", _controller.ObjectionTo(command with { Replicas = 2 }, Voters(1))?.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("orders", 0, "not between 1 and 64")]
    [InlineData("orders", 1, "min-in-sync")]
    [InlineData("orders", 4, "would need 4 nodes")]
    [InlineData("other", 2, "no space 'other'")]
    [InlineData("carts", 2, "causal")]
    public void An_impossible_number_is_refused(string space, int replicas, string reason)
    {
        ConfigState state = Founding(Single with { Replicas = 3, Quorums = new AssignedShape(2) });
        state = After(state, new CreateSpace(SpaceSettings.Causal("carts")));

        (ConfigState next, ConfigResult result) = state.Apply(new SetReplicas(space, replicas), default);

        Assert.Same(state, next);
        Assert.Contains(reason, result.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, 3, false)]
    [InlineData(3, 1, true)]
    public void One_survivor_is_durable_enough_by_the_present_number_of_replicas(int founded, int replicas, bool isDurable)
    {
        ConfigState state = After(Founding(Single with { Replicas = founded }), new SetReplicas("orders", replicas));
        GroupRecord group = state.Groups.Values.Single();

        Assert.Equal(isDurable, state.HasPromisedCopies(group with { Configuration = Anew(group, incarnation: 7, new NodeId(1)) }));
    }

    private static HostingReport Fit(ulong node) =>
        new(new NodeId(node), $"n{node}", $"n{node}:1", default, 1, IsWhole: true, [], []) { KnowsSetReplicas = true };

    private static GroupConfiguration Voters(params ulong[] nodes) => GroupConfiguration.Create(
        new GroupId(9),
        new GroupIncarnation(1),
        ConfigEpoch.Founding,
        [.. nodes.Select(node => new Member(new ReplicaId(node), new NodeId(node), MemberRole.Voter))],
        QuorumSystem.Majority([.. nodes.Select(node => new ReplicaId(node))]),
        CrashRecovery.Instance);

    private void TakeOffice()
    {
        ConfigState state = Founding(Single);
        _controller.Step(new OfficeTaken(_now, After(state, new NoteServing(state.Groups.Keys.Single()))), Effects);
    }

    private void Finish(SendOrder order) => _controller.Step(new OrderEnded(_now, order.Number, new OrderOutcome(OrderEnd.Done)), Effects);

    private IEnumerable<ConfigCommand> Proposed() => Effects.OfType<ProposeCommand>().Select(effect => effect.Command);

    /// <summary>The orders about the config group in the next planning period.</summary>
    private SendOrder[] Tick(GroupConfiguration own, params HostingReport[] reports)
    {
        Effects.Clear();
        _now += TimeSpan.FromSeconds(1);
        Array.ForEach(reports, report => _controller.Step(new ReportArrived(_now, report), Effects));
        _controller.Step(new TimeCame(_now, default) { Own = new OwnGroup(new NodeId(1), own, IsCommitted: true) }, Effects);
        return [.. Sent().Where(sent => sent.Order.Group == own.Group)];
    }
}
