using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Placement;

namespace ActorPhysics.Protocol.Tests.ControlPlane;

public sealed class ShardSplitterTests : ControllerBench
{
    private const long Limit = 1_000;
    private const int CalmPeriods = 3;

    private readonly Dictionary<ulong, long> _bytesByShard = [];
    private ConfigController _controller = null!;
    private ConfigState _state = ConfigState.Empty;
    private MonotonicTime _now = MonotonicTime.FromMilliseconds(1_000);
    private Func<HostingReport, HostingReport?> _edit = report => report;

    private ShardMap Map => _state.Spaces["orders"].Map;

    [Theory]
    [InlineData(3, 4)]
    [InlineData(4, 4)]
    [InlineData(5, 8)]
    [InlineData(10, 16)]
    [InlineData(40, 32)]
    public void Shards_of_equal_width_become_as_many_as_the_nodes_within_the_bound(int nodes, int shards)
    {
        Begin(nodes);

        SplitWhileProposed();

        Assert.Equal(shards, Map.Shards.Length);
        Assert.Single(Map.Shards.Select(shard => ShardChoice.WidthOf(shard.Range)).Distinct());
    }

    [Theory]
    [InlineData(Limit, Limit, null)]
    [InlineData(Limit + 1, Limit + 2, 3UL)]
    [InlineData(2 * Limit, (2 * Limit) + 1, 2UL)]
    public void The_largest_shard_above_the_limit_splits_unless_it_would_pause_its_nodes_for_too_long(long second, long third, ulong? chosen)
    {
        Begin();
        _bytesByShard[2] = second;
        _bytesByShard[3] = third;

        Assert.Equal(chosen, Pass(CalmPeriods)?.Shard.Value);
    }

    [Theory]
    [InlineData(Limit, null)]
    [InlineData(Limit - 1, 2UL)]
    public void A_backlog_is_no_reason_for_a_split(long backlog, ulong? chosen)
    {
        Begin();
        _bytesByShard[2] = 2 * Limit;
        _edit = report => report with { Led = [.. report.Led.Select(group => group with { BacklogSize = new ByteSize(backlog) })] };

        Assert.Equal(chosen, Pass(CalmPeriods)?.Shard.Value);
    }

    [Fact]
    public void More_nodes_do_not_split_a_shard_that_is_too_large()
    {
        Begin(nodes: 5);
        _bytesByShard[1] = 10 * Limit;

        Assert.Null(Pass(2 * CalmPeriods));
        Assert.Equal("the automatic split of orders/sh1", Assert.Single(_controller.Waits()).Change);
    }

    [Fact]
    public void A_shard_that_stays_large_is_halved_only_down_to_its_share_of_the_bound()
    {
        Begin();
        _bytesByShard[1] = Limit + 1;

        SplitWhileProposed();

        Assert.Equal(4 + 3, Map.Shards.Length);
    }

    [Theory]
    [InlineData("is silent")]
    [InlineData("catches up")]
    [InlineData("has an unfit replica")]
    [InlineData("runs an older release")]
    public void Nothing_splits_while_a_node(string plight)
    {
        Begin(nodes: 5);
        _edit = report => report.Node.Value != 5 ? report : plight switch
        {
            "catches up" => report with { DeclinesLeaders = true },
            "has an unfit replica" => report with { DeclinedGroups = [Map.Shards[0].Group] },
            "runs an older release" => report with { KnowsSetReplicas = false },
            _ => null,
        };

        Assert.Null(Pass(2 * CalmPeriods));
    }

    [Fact]
    public void Nothing_splits_while_an_absent_node_is_a_member_or_copies_are_missing()
    {
        Begin(nodes: 6);
        NodeId member = _state.Groups.Values.First().Configuration.Members[0].Node;
        Decide(new NoteNode(member, new LogTime(1)));
        Assert.Null(Pass(2 * CalmPeriods));

        Decide(new NoteNode(member, AbsentSince: null));
        Decide(new SetReplicas("orders", 4));
        Assert.Null(Pass(2 * CalmPeriods));
    }

    [Fact]
    public void A_restart_of_a_node_and_a_split_that_was_given_up_each_begin_the_wait_again()
    {
        Begin(nodes: 5);
        Assert.Null(Pass(CalmPeriods - 1));
        _edit = report => report with { DeclinesLeaders = true };
        Assert.Null(Pass(1));
        _edit = report => report;
        Assert.Null(Pass(CalmPeriods - 1));

        Decide(Pass(1)!);
        Handoff handoff = _state.Handoffs.Values.Single();
        Decide(new CancelHandoff(handoff.Id));
        Decide(new ForgetGroup(handoff.Taker));

        Assert.Null(Pass(CalmPeriods));
        Assert.NotNull(Pass(1));
    }

    [Fact]
    public void One_split_is_under_way_at_a_time_and_a_late_copy_of_its_proposal_is_refused()
    {
        Begin(nodes: 5);
        SplitShard split = Pass(CalmPeriods)!;
        Decide(split);
        Assert.Null(Pass(2 * CalmPeriods));

        FinishHandoff();

        Assert.Equal(ConfigOutcome.Refused, _state.Apply(split, default).Item2.Outcome);
    }

    [Fact]
    public void A_space_that_an_operator_has_merged_keeps_its_shards()
    {
        Begin(nodes: 5);
        Decide(new MergeShards("orders", Map.Shards[0].Id));
        FinishHandoff();
        _bytesByShard[1] = Limit + 1;

        Assert.Null(Pass(2 * CalmPeriods));
    }

    [Theory]
    [InlineData(StateStorage.Memory, 10 * Limit, false, 2UL)]
    [InlineData(StateStorage.Disk, 10 * Limit, false, null)]
    [InlineData(StateStorage.Disk, 1000 * Limit, false, 2UL)]
    [InlineData(StateStorage.Disk, 1000 * Limit, true, null)]
    public void A_shard_that_copies_ahead_splits_at_any_size_above_its_limit_once_it_has_purged(
        StateStorage storage, long bytes, bool isPurging, ulong? chosen)
    {
        Begin(storage: storage);
        _bytesByShard[2] = bytes;
        ReportCopying(isPurging);

        Assert.Equal(chosen, Pass(CalmPeriods)?.Shard.Value);
        Assert.Empty(_controller.Waits());
    }

    [Fact]
    public void Merged_shards_that_copy_ahead_split_again_only_for_their_size()
    {
        Begin(nodes: 5);
        Decide(new MergeShards("orders", Map.Shards[0].Id));
        FinishHandoff();
        ReportCopying(isPurging: false);
        Assert.Null(Pass(2 * CalmPeriods));

        _bytesByShard[1] = Limit + 1;
        Assert.Equal(1UL, Pass(CalmPeriods)?.Shard.Value);
    }

    [Theory]
    [InlineData(11 * Limit, 2UL)]
    [InlineData(10 * Limit, 3UL)]
    [InlineData(Limit, null)]
    public void A_copy_begins_only_if_each_of_its_nodes_has_room_for_it(long roomBytes, ulong? chosen)
    {
        Begin();
        _bytesByShard[2] = 10 * Limit;
        _bytesByShard[3] = 2 * Limit;
        ReportCopying(isPurging: false);
        Func<HostingReport, HostingReport?> copying = _edit;
        _edit = report => copying(report with { DiskRoomBytes = report.Node.Value == 3 ? roomBytes : null });

        Assert.Equal(chosen, Pass(CalmPeriods)?.Shard.Value);
        Assert.Equal(chosen != 2, _controller.Waits().Any(wait => wait.Reason.Contains("disk quota of n3;", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(0, "orders")]
    [InlineData(1, null)]
    public void A_split_that_waits_for_disk_space_does_not_hold_up_other_spaces(long roomBytes, string? next)
    {
        Begin();
        Decide(new CreateSpace(new SpaceSettings { Name = "other", Specification = "kv", InitialShards = 1 }));
        Shard waiting = _state.Spaces["other"].Map.Shards[0];
        Decide(new NoteServing(waiting.Group));
        Decide(new SplitShard("other", waiting.Id, At: null));
        GroupId taker = _state.Handoffs.Values.Single().Taker;
        Decide(new NoteServing(taker));
        _bytesByShard[1] = Limit + 1;
        _edit = report => report.Node.Value == 2 ? report with { DiskRoomBytes = roomBytes, Led = [Led(_state.Groups[taker], epoch: 1)] } : report;

        Assert.Equal(next, Pass(CalmPeriods)?.Space);
    }

    private void ReportCopying(bool isPurging) => _edit = report => report with
    {
        Led = [.. report.Led.Select(group => group with { Keys = group.Keys! with { CopiesAhead = true, IsInTransit = isPurging } })],
    };

    private void Begin(int nodes = 3, StateStorage storage = StateStorage.Memory)
    {
        var splits = new SplitPolicy { Spaces = ["orders"], SplitAbove = new ByteSize(Limit), MostShards = 32, CalmPeriods = CalmPeriods };
        _controller = new ConfigController(new ConfigPolicy { Plans = false, Splits = splits with { SplitCopyingAbove = new(10 * Limit) } });
        _state = Founding(new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = 4, Storage = storage });
        _controller.Step(new OfficeTaken(_now, _state), Effects);
        for (ulong node = 4; node <= (ulong)nodes; node++)
        {
            Decide(new RegisterNode(new NodeId(node), $"n{node}", $"n{node}:1", default, 1));
        }

        foreach (Shard shard in Map.Shards)
        {
            Decide(new NoteServing(shard.Group));
        }
    }

    private void Decide(ConfigCommand command)
    {
        _state = After(_state, command);
        _controller.Step(new StateDecided(_now, _state), Effects);
    }

    private void SplitWhileProposed()
    {
        while (Pass(CalmPeriods) is { } split)
        {
            Decide(split);
            FinishHandoff();
        }
    }

    private void FinishHandoff()
    {
        Handoff handoff = _state.Handoffs.Values.Single();
        var frozenAt = new Coordinate(handoff.Giver, ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex(1));
        Decide(new NoteServing(handoff.Taker));
        Decide(new NoteFrozen(handoff.Id, new HandoffFreeze(frozenAt, default, 0, 0)));
        Decide(new PublishHandoff(handoff.Id));
        Decide(new FinishHandoff(handoff.Id));
        if (handoff.IsMerge)
        {
            Decide(new ForgetGroup(handoff.Giver));
        }
    }

    /// <summary>Lets planning periods pass, in each of which every node reports. Returns the first split that is proposed.</summary>
    private SplitShard? Pass(int periods)
    {
        Effects.Clear();
        for (int period = 0; period < periods; period++)
        {
            _now += TimeSpan.FromSeconds(1);
            foreach (HostingReport report in _state.Nodes.Values.Select(ReportOf).Select(_edit).OfType<HostingReport>())
            {
                _controller.Step(new ReportArrived(_now, report), Effects);
            }

            _controller.Step(new TimeCame(_now, default), Effects);
        }

        return Effects.OfType<ProposeCommand>().Select(effect => effect.Command).OfType<SplitShard>().FirstOrDefault();
    }

    /// <summary>Node 1 leads every shard.</summary>
    private HostingReport ReportOf(NodeRecord node) =>
        new(node.Node, node.Name, node.Address, default, 1, IsWhole: true, node.Node.Value == 1 ? [.. Map.Shards.Select(ReportOf)] : [], [])
        {
            KnowsSetReplicas = true,
        };

    private GroupReport ReportOf(Shard shard) => Led(_state.Groups[shard.Group], epoch: 1) with
    {
        Keys = new KeysReport(Map.Version, shard.Range, Outgoing: default, Incoming: default, Divides: true),
        StateSize = new ByteSize(_bytesByShard.GetValueOrDefault(shard.Id.Value)),
    };
}
