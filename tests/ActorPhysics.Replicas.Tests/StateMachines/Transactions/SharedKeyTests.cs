using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Replicas.Tests.Replicas;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;
using static ActorPhysics.Replicas.Tests.StateMachines.Transactions.TransactionReplica;

namespace ActorPhysics.Replicas.Tests.StateMachines.Transactions;

public sealed class SharedKeyTests
{
    private readonly TransactionReplica _group = new(1);

    public SharedKeyTests() => _group.Plain(KvCommands.Add("k", 10));

    [Fact]
    public void Adds_hold_a_key_together_across_a_restart_and_end_in_any_order()
    {
        Assert.All([Send(Add(1, -4, 0)), Send(Add(2, -6, 0)), Send(Add(3, 100))], vote => Assert.True(Assert.Single(vote.Results).IsEmpty));
        _group.Shard.Restart();
        Assert.True(Send(Add(4, -1)).IsNearBound);

        Commit(3);
        ValueVersion first = Version();
        Commit(1);
        Assert.Equal("KeyLocked", _group.Read("k"));
        Assert.Equal(CommandStatus.KeyLocked, _group.Plain(KvCommands.Delete("k")).Status);
        _group.Finish(Id(2), 0, "k");

        Assert.Equal("106", _group.Read("k"));
        Assert.True(Version().CompareTo(first) > 0);
    }

    [Theory]
    [InlineData(-6, 0L, -5, 0L)] // Both cannot be paid.
    [InlineData(-6, 0L, -5, null)] // The holder's bound would break.
    [InlineData(5, null, -11, 0L)] // The credit may abort.
    [InlineData(1, 11L, -1, null)] // A credit has a bound too.
    [InlineData(long.MaxValue - 10, null, 1, null)]
    [InlineData(long.MinValue, null, -11, null)]
    public void An_add_whose_success_depends_on_the_order_does_not_vote(long held, long? heldBound, long amount, long? bound)
    {
        Assert.Equal(PartState.Prepared, Send(Add(1, held, heldBound)).State);

        Assert.All([Send(Add(2, amount, bound)), Send(Add(3, amount, bound), CommandKind.Execute)], vote => Assert.Equal((PartState.Unknown, true), (vote.State, vote.IsNearBound)));
    }

    [Fact]
    public void An_overdraft_of_a_free_key_aborts() => Assert.Equal(AbortReason.Precondition, Send(Add(1, -11, 0)).Reason);

    [Fact]
    public void A_part_that_could_observe_the_key_waits()
    {
        Send(Add(1, 1));
        PartOrder add = Add(2, 1);
        PartOrder[] observers =
        [
            add with { WithoutResult = default },
            add with { Checks = [Reads("k", [])] },
            add with { Commands = add.Commands.Add(KvCommands.Get("k")) },
            add with { Commands = [KvCommands.Delete("k")] },
            add with { Snapshot = new LogTime(100) },
        ];

        Assert.All(observers, part => Assert.Equal(TransactionObstacle.Locked, Send(part).Obstacle));
    }

    [Fact]
    public void A_part_that_the_leader_did_not_mark_locks_exclusively()
    {
        Assert.False(_group.Begin(CommandKind.Prepare, Add(1, 1)).Results[0].IsEmpty);
        Assert.Equal(TransactionObstacle.Locked, Send(Add(2, 1)).Obstacle);
    }

    [Fact]
    public void The_other_keys_of_a_part_keep_their_locks_and_results()
    {
        Send(Add(1, 1));
        TransactionAnswer vote = Send(Add(2, 2) with { Commands = [KvCommands.Add("k", 2), KvCommands.Put("a", "v"u8)] });
        Assert.Equal("KeyLocked", _group.Read("a"));

        Commit(1);
        Commit(2);

        Assert.Equal(("13", "v"), (_group.Read("k"), _group.Read("a")));
        Assert.Equal(KvResult.Read(vote.Results[1].Span)!.Version, Version("a"));
    }

    [Fact]
    public void A_snapshot_read_has_the_adds_that_committed_by_its_moment()
    {
        _group.Shard.Now = 10;
        Assert.Null(_group.ReadAt(100, "k"));
        Send(Add(1, -4, 0));
        Send(Add(2, -6, 0));
        Commit(1, at: 150);
        _group.Shard.Now = 250;
        Assert.Equal(PartState.Committed, Send(Add(3, 100), CommandKind.Execute).State);
        Assert.Null(_group.ReadAt(100, "k"));

        _group.Shard.Now = 350;
        Commit(2, at: 50);

        Assert.Equal(("4", "0", "100"), (_group.ReadAt(100, "k"), _group.ReadAt(200, "k"), _group.ReadAt(300, "k")));
    }

    private static PartOrder Add(ulong id, long amount, long? atLeast = null) =>
        Order(Id(id), 0, "k", [Anchor(1, "k"), Anchor(2, "x")], [], KvCommands.Add("k", amount, atLeast)) with { WithoutResult = new byte[] { 1 } };

    private TransactionAnswer Send(PartOrder part, CommandKind kind = CommandKind.Prepare) =>
        TestParts.Answer(_group.Shard.Apply(new CommandView { Kind = kind, Payload = TransactionCodec.Encode(part), SharesKeys = true }).Result);

    private void Commit(ulong id, ulong at = 50) => Assert.Equal(PartState.Committed, _group.Finish(Id(id), 0, "k", new LogTime(at)).State);

    private ValueVersion Version(string key = "k") => KvResult.Read(_group.Ask(KvQueries.Get(key), isLinearizable: false).Answer)!.Version;
}
