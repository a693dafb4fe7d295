using System.Buffers;
using System.Globalization;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Replicas.Tests.StateMachines.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;
using static ActorPhysics.Replicas.Tests.StateMachines.Handoffs.ShardReplica;
using static ActorPhysics.Replicas.Tests.StateMachines.Transactions.TransactionReplica;

namespace ActorPhysics.Replicas.Tests.StateMachines;

public sealed class RewindTests
{
    private const ulong Today = 1_000_000_000;
    private const ulong Tomorrow = Today + 86_400_000;

    private static readonly byte[] PutA = KvCommands.Put("a", "x"u8);
    private static readonly byte[] PutB = KvCommands.Put("b", "x"u8);

    private readonly TransactionReplica _left = new(1);
    private readonly TransactionReplica _right = new(2);
    private readonly PartAnchor[] _both = [Anchor(1, "a"), Anchor(2, "b")];

    [Theory]
    [InlineData(Today + TransactionLimits.MaxAheadMs, Today + TransactionLimits.MaxAheadMs)]
    [InlineData(Today + TransactionLimits.MaxAheadMs + 1, Today)]
    public void Only_a_time_beyond_the_bound_is_set_back(ulong before, ulong after)
    {
        Move(_left, before);

        Rewind(_left, Today);

        Assert.Equal(new LogTime(after), _left.Shard.State.Time);
    }

    [Fact]
    public void A_session_lives_on_and_expires_by_the_new_time()
    {
        Move(_left, Tomorrow);
        _left.Shard.Open(nonce: 7);

        Rewind(_left, Today);
        Assert.Equal(1, _left.Shard.State.SessionCount);

        Move(_left, Today + SessionLimits.Default.IdleTimeoutMs + 1);
        Assert.Equal(0, _left.Shard.State.SessionCount);
    }

    [Fact]
    public void A_transaction_that_was_too_old_never_prepares_and_a_new_one_does()
    {
        Move(_left, Tomorrow);
        Assert.Equal(PartState.Aborted, _left.Probe(Id(1, Today), 0, "a").State);
        Rewind(_left, Today);
        Move(_left, Today + 1);

        TransactionAnswer late = _left.Prepare(Id(1, Today), 0, _both, PutA);

        Assert.Equal((PartState.Unknown, TransactionObstacle.ClockAhead), (late.State, late.Obstacle));
        Assert.Equal(PartState.Prepared, _left.Prepare(Id(2, late.Time.UnixMilliseconds), 0, _both, PutA).State);
    }

    [Theory]
    [InlineData(Today)]
    [InlineData(Tomorrow)]
    public void A_commit_that_was_forgotten_is_neither_repeated_nor_reported_as_aborted(ulong start)
    {
        Move(_left, start);
        _left.Execute(Id(1, start), "a", KvCommands.Add("a", 1));
        Move(_left, Tomorrow);
        _left.Live(2 * TransactionLimits.HorizonMs);
        Rewind(_left, Today);
        Move(_left, Today + 1);

        Assert.Equal(PartState.Forgotten, _left.Probe(Id(1, start), 0, "a").State);
        Assert.Equal(PartState.Forgotten, _left.Execute(Id(1, start), "a", KvCommands.Add("a", 1)).State);
        Assert.Equal(PartState.Committed, _left.Execute(Id(2, Today + TransactionLimits.MaxAheadMs + 1), "a", KvCommands.Add("a", 1)).State);
        Assert.Equal("2", _left.Read("a"));
    }

    [Fact]
    public void A_forgotten_commit_is_not_taken_for_an_abort_when_the_clocks_reach_its_start()
    {
        Move(_left, Tomorrow);
        _left.Execute(Id(1, Tomorrow), "a", PutA);
        _left.Live(2 * TransactionLimits.HorizonMs);
        Rewind(_left, Today);
        Move(_left, Tomorrow);
        var settlement = new TransactionSettlement(Id(1, Tomorrow), parts: 2);

        TransactionAnswer home = _left.Probe(Id(1, Tomorrow), 0, "a");
        settlement.Hear(PartNumber.Home, home.State, home.Time, home.Reason, home.Detail);
        settlement.Hear(new PartNumber(1), PartState.Committed, new LogTime(Tomorrow));

        Assert.True(settlement.MayBeForgotten);
        Assert.Equal(PartState.Committed, _left.Execute(Id(2, Tomorrow), "a", PutA).State);
    }

    [Fact]
    public void A_commit_at_a_wrong_time_finishes_everywhere_and_moves_no_log()
    {
        TransactionId id = Id(1, Today);
        Move(_left, Today + 40_000);
        Move(_right, Today);
        LogTime wrong = _left.Prepare(id, 0, _both, PutA).Time;
        _right.Prepare(id, 1, _both, PutB);
        Rewind(_left, Today);

        Assert.Equal(PartState.Committed, _left.Finish(id, 0, "a", wrong).State);
        Assert.Equal(TransactionObstacle.ClockAhead, _right.Finish(id, 1, "b", wrong).Obstacle);
        Assert.Equal(wrong, _right.Shard.State.RefusedCommitTime);
        Rewind(_right, Today);

        Assert.Equal(PartState.Committed, _right.Finish(id, 1, "b", wrong).State);
        Assert.Equal(("x", "x"), (_left.Read("a"), _right.Read("b")));
        Assert.All([_left, _right], group => Assert.Equal(new LogTime(Today), group.Shard.State.Time));
    }

    [Fact]
    public void A_part_from_before_the_rewind_is_in_doubt_at_every_moment()
    {
        Move(_left, Tomorrow);
        _left.Prepare(Id(1, Tomorrow), 0, _both, PutA);
        Rewind(_left, Today);
        _left.ReadAt(Today, "a");
        Move(_left, Today + 15_000);

        Assert.Equal("", _left.ReadAt(Today + 14_000, "other"));
        Assert.Null(_left.ReadAt(Today + 14_000, "a"));
    }

    [Fact]
    public void A_moment_that_may_have_been_read_is_not_read_again_with_another_outcome()
    {
        const ulong Moment = Today + 20_000;
        Move(_left, Today);
        _left.Shard.Apply(CommandKind.TrackWrites, []);
        Move(_left, Today + 25_000);
        Assert.Equal("", _left.ReadAt(Moment, "a"));

        Rewind(_left, Today);
        _left.Shard.Apply(CommandKind.TrackWrites, []);
        _left.Plain(PutA);
        Move(_left, Moment + 1000);

        Assert.Null(_left.ReadAt(Moment, "a"));
        PartOrder write = Order(Id(1, Moment), 0, "a", [], [], PutA) with { Snapshot = new LogTime(Moment) };
        Assert.Equal(AbortReason.Conflict, _left.Begin(CommandKind.Execute, write).Reason);
    }

    [Fact]
    public void The_marks_move_with_the_keys_and_the_wrong_time_does_not()
    {
        var giver = new TransactionReplica(1, Keys(Range(null, "m")));
        var taker = new TransactionReplica(2, Keys(Range("m", null)));
        Move(giver, Tomorrow);
        Rewind(giver, Today);

        giver.Shard.Give(1, Range("a", "m"), taker.Shard, version: 2);

        Assert.Equal(new LogTime(Today), taker.Shard.State.Time);
        Assert.Equal(TransactionObstacle.ClockAhead, taker.Execute(Id(1, Today), "a", PutA).Obstacle);
    }

    [Fact]
    public void A_users_machine_never_sees_its_time_go_back()
    {
        var group = new TransactionReplica(1, machine: new StateMachineDefinition("teller", 1, () => new TimeTeller()));
        Move(group, Tomorrow);

        Rewind(group, Today);

        Assert.Equal($"{Tomorrow}", group.Plain([1]).Text);
        Assert.Equal($"{Today}", group.Plain([TimeTeller.OfDay]).Text);
        Move(group, Tomorrow + 5);
        Assert.Equal($"{Tomorrow + 5}", group.Plain([1]).Text);
    }

    [Fact]
    public void A_prepared_part_commits_at_the_time_that_it_voted_with()
    {
        var group = new TransactionReplica(1, machine: new StateMachineDefinition("teller", 1, () => new TimeTeller()));
        Move(group, Today);
        TransactionAnswer vote = group.Prepare(Id(1, Today), 0, _both, [1]);
        Move(group, Tomorrow);
        Rewind(group, Today);

        TransactionAnswer end = group.Finish(Id(1, Today), 0, "a", vote.Time);

        Assert.Equal($"{Today}", Encoding.UTF8.GetString(end.Results[0].Span));
    }

    private static void Move(TransactionReplica group, ulong time)
    {
        group.Shard.Now = time;
        group.Shard.Apply(CommandKind.NoteTime, []);
    }

    /// <summary>The restart shows that a snapshot holds all that the rewind has left.</summary>
    private static void Rewind(TransactionReplica group, ulong time)
    {
        group.Shard.Now = time;
        group.Shard.Apply(CommandKind.RewindTime, []);
        group.Shard.Restart();
    }

    /// <summary>Answers every command with its time.</summary>
    private sealed class TimeTeller : IReplicatedStateMachine, IStateCapture
    {
        public const byte OfDay = 2;

        public MachineOutcome Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            LogTime time = command[0] == OfDay ? context.TimeOfDay : context.Time;
            Encoding.UTF8.GetBytes(time.UnixMilliseconds.ToString(CultureInfo.InvariantCulture), result);
            return MachineOutcome.Done;
        }

        public MachineOutcome Query(ReadOnlySpan<byte> query, IBufferWriter<byte> answer) => MachineOutcome.Done;

        public IStateCapture Capture() => this;

        public void WriteTo(Stream output) => output.WriteByte(0);

        public void Restore(Stream snapshot) => snapshot.ReadByte();

        public void Dispose()
        {
        }
    }
}
