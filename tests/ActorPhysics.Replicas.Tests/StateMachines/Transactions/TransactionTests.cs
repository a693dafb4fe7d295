using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Transactions;
using static ActorPhysics.Replicas.Tests.StateMachines.Handoffs.ShardReplica;
using static ActorPhysics.Replicas.Tests.StateMachines.Transactions.TransactionReplica;

namespace ActorPhysics.Replicas.Tests.StateMachines.Transactions;

[Trait("Seed", "5.5")]
public sealed class TransactionTests
{
    private readonly TransactionReplica _left = new(1);
    private readonly TransactionReplica _right = new(2);
    private readonly PartAnchor[] _both = [Anchor(1, "a"), Anchor(2, "b")];

    [Fact]
    public void A_transaction_of_one_group_takes_effect_as_a_whole_or_not_at_all()
    {
        Assert.Equal(PartState.Committed, _left.Execute(Id(1), "a", KvCommands.Add("a", 10), KvCommands.Add("b", 5)).State);

        TransactionAnswer refused = _left.Execute(Id(2), "a", KvCommands.Add("b", 11), KvCommands.Add("a", -11, atLeast: 0));
        Assert.Equal((PartState.Aborted, AbortReason.Precondition), (refused.State, refused.Reason));
        Assert.Contains("'a'", refused.Detail, StringComparison.Ordinal);
        Assert.Equal(("10", "5"), (_left.Read("a"), _left.Read("b")));
    }

    [Theory]
    [InlineData(0, 4)]
    [InlineData(1, 3)]
    public void A_part_keeps_4_MiB_of_results(int excessBytes, int kept)
    {
        const int MiB = 1024 * 1024;
        byte[] GetWithResultOf(string key, int bytes)
        {
            _left.Plain(KvCommands.Put(key, new byte[MiB]));
            int overhead = _left.Plain(KvCommands.Get(key)).Result.Length - MiB;
            _left.Plain(KvCommands.Put(key, new byte[bytes - overhead]));
            return KvCommands.Get(key);
        }

        byte[] get = GetWithResultOf("a", MiB);
        TransactionAnswer answer = _left.Execute(Id(1), "a", get, get, get, GetWithResultOf("b", MiB + excessBytes));

        Assert.Equal((PartState.Committed, 4), (answer.State, answer.Results.Length));
        Assert.Equal(kept * MiB, answer.Results.Sum(result => result.Length));
    }

    [Theory]
    [InlineData(59_999UL, true)]
    [InlineData(60_000UL, false)]
    public void A_part_must_be_prepared_in_under_60_seconds(ulong ageMs, bool isPrepared)
    {
        _left.Live(2 * TransactionLimits.HorizonMs);

        Assert.Equal(isPrepared, _left.Prepare(Id(1, _left.Shard.Now - ageMs), 0, _both, KvCommands.Put("a", "x"u8)).State == PartState.Prepared);
    }

    [Fact]
    public void A_repeated_execution_tells_the_first_outcome_and_changes_nothing()
    {
        TransactionAnswer first = _left.Execute(Id(1), "a", KvCommands.Add("a", 10));
        TransactionAnswer again = _left.Execute(Id(1), "a", KvCommands.Add("a", 10));

        Assert.Equal("10", _left.Read("a"));
        Assert.Equal(first.Results.Single().ToArray(), again.Results.Single().ToArray());
        Assert.Equal(PartState.Aborted, _left.Execute(Id(2), "a", KvCommands.Add("a", -20, atLeast: 0)).State);
        _left.Plain(KvCommands.Add("a", 50));
        Assert.Equal(PartState.Aborted, _left.Execute(Id(2), "a", KvCommands.Add("a", -20, atLeast: 0)).State);
    }

    [Fact]
    [Trait("Pitfall", "51")]
    public void What_was_read_must_still_be_so()
    {
        _left.Plain(KvCommands.Put("a", "1"u8));
        byte[] seen = _left.Ask(KvQueries.Get("a")).Answer;
        PartOrder order = Order(Id(1), 0, "b", [], [Reads("a", seen)], KvCommands.Put("b", "saw 1"u8));
        PartOrder later = order with { Id = new TransactionPartId(Id(2), default) };

        Assert.Equal(PartState.Committed, _left.Begin(CommandKind.Execute, order).State);
        _left.Plain(KvCommands.Put("a", "1"u8));
        Assert.Equal(AbortReason.Conflict, _left.Begin(CommandKind.Execute, later).Reason);
    }

    [Fact]
    public void Prepared_keys_belong_to_the_transaction_until_it_is_decided()
    {
        SessionId session = _left.Shard.Open(7);
        var put = new CommandView { Session = session, Sequence = new CommandSequence(1), Payload = KvCommands.Put("a", "mine"u8) };
        _left.Plain(KvCommands.Put("a", "old"u8));
        TransactionAnswer vote = _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "new"u8));
        Assert.Equal(PartState.Prepared, vote.State);

        Assert.Equal(CommandStatus.KeyLocked, _left.Shard.Apply(put).Status);
        Assert.Equal(nameof(QueryOutcome.KeyLocked), _left.Read("a"));
        Assert.Equal("old", _left.Read("a", isLinearizable: false));
        Assert.Equal(QueryOutcome.KeyLocked, _left.Ask(KvQueries.Range()).Outcome);
        Assert.Equal(QueryOutcome.Answered, _left.Ask(KvQueries.Range(from: "b")).Outcome);
        Assert.Equal(CommandStatus.Applied, _left.Plain(KvCommands.Put("c", "free"u8)).Status);

        TransactionAnswer end = _left.Finish(Id(1), 0, "a", vote.Time);
        Assert.Equal((PartState.Committed, "new"), (end.State, _left.Read("a")));
        Assert.Equal(vote.Results.Single().ToArray(), end.Results.Single().ToArray());

        // Nothing was kept of the command that was turned away: it takes effect under the same sequence.
        Assert.Equal((CommandStatus.Applied, false), (_left.Shard.Apply(put).Status, _left.Read("a") == "new"));
    }

    [Fact]
    public void Keys_that_were_only_read_can_be_read_by_all_and_written_by_nobody()
    {
        byte[] nothing = _left.Ask(KvQueries.Get("a")).Answer;
        TransactionAnswer first = _left.Begin(CommandKind.Prepare, Order(Id(1), 0, "a", _both, [Reads("a", nothing)]));
        TransactionAnswer second = _left.Begin(CommandKind.Prepare, Order(Id(2), 0, "a", _both, [Reads("a", nothing)]));
        Assert.Equal((PartState.Prepared, PartState.Prepared), (first.State, second.State));
        Assert.Equal("", _left.Read("a"));

        TransactionAnswer writer = _left.Prepare(Id(3), 0, _both, KvCommands.Put("a", "x"u8));
        Assert.Equal((TransactionObstacle.Locked, Id(1)), (writer.Obstacle, writer.Holder));
        Assert.Equal(_both, writer.HolderParts);
        Assert.Equal(CommandStatus.KeyLocked, _left.Plain(KvCommands.Put("a", "x"u8)).Status);

        _left.Finish(Id(1), 0, "a");
        Assert.Equal(Id(2), _left.Prepare(Id(3), 0, _both, KvCommands.Put("a", "x"u8)).Holder);
        _left.Finish(Id(2), 0, "a");
        Assert.Equal(PartState.Prepared, _left.Prepare(Id(3), 0, _both, KvCommands.Put("a", "x"u8)).State);
    }

    [Fact]
    [Trait("Pitfall", "50")]
    public void A_prepare_that_comes_after_its_probe_finds_a_tombstone()
    {
        Assert.Equal(PartState.Aborted, _left.Probe(Id(1), 0, "a").State);
        TransactionAnswer late = _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "late"u8));

        Assert.Equal((PartState.Aborted, AbortReason.Wounded), (late.State, late.Reason));
        Assert.Equal("", _left.Read("a"));
    }

    [Fact]
    [Trait("Pitfall", "48")]
    public void A_part_that_voted_yes_stays_prepared_whoever_probes_it_and_however_late()
    {
        _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "x"u8));
        _left.Shard.Now = 10 * TransactionLimits.HorizonMs;

        Assert.Equal(PartState.Prepared, _left.Probe(Id(1), 0, "a").State);
    }

    [Fact]
    [Trait("Pitfall", "49")]
    public void The_first_decision_that_the_home_hears_is_the_decision()
    {
        TransactionAnswer vote = _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "x"u8));
        Assert.Equal(PartState.Committed, _left.Finish(Id(1), 0, "a", vote.Time).State);
        Assert.Equal(PartState.Committed, _left.Finish(Id(1), 0, "a").State);
        Assert.Equal("x", _left.Read("a"));

        Assert.Equal(PartState.Aborted, _right.Finish(Id(1), 1, "b").State);
        Assert.Equal(PartState.Aborted, _right.Finish(Id(1), 1, "b", vote.Time).State);
    }

    [Fact]
    [Trait("Pitfall", "26")]
    public void A_home_keeps_a_commit_until_all_parts_have_heard_and_other_ends_until_the_horizon()
    {
        TransactionAnswer vote = _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "x"u8));
        _left.Finish(Id(1), 0, "a", vote.Time);
        _left.Probe(Id(2), 0, "a");
        _left.Live(2 * TransactionLimits.HorizonMs);

        Assert.Equal(PartState.Committed, _left.Probe(Id(1), 0, "a").State);
        Assert.Equal(PartState.Forgotten, _left.Probe(Id(2), 0, "a").State);
        Assert.Equal(PartState.Forgotten, _left.Prepare(Id(2), 0, _both, KvCommands.Put("a", "late"u8)).State);
        _left.Settle(Id(1), "a");
        Assert.Equal(PartState.Forgotten, _left.Probe(Id(1), 0, "a").State);
    }

    [Fact]
    public void Whoever_could_not_ask_while_the_group_was_away_is_told_afterwards()
    {
        _left.Execute(Id(1), "a", KvCommands.Put("a", "x"u8));
        _left.Shard.Now = 100 * TransactionLimits.HorizonMs;
        _left.Shard.Apply(CommandKind.NoteTime, []);
        _left.Shard.Restart();

        Assert.Equal(PartState.Committed, _left.Probe(Id(1), 0, "a").State);
        Assert.Equal((PartState.Aborted, AbortReason.TimedOut), (_left.Probe(Id(2), 0, "a").State, _left.Probe(Id(2), 0, "a").Reason));
        Assert.Equal(PartState.Forgotten, _left.Execute(Id(2), "a", KvCommands.Put("a", "late"u8)).State);

        _left.Live(TransactionLimits.HorizonMs);
        Assert.Equal(PartState.Forgotten, _left.Probe(Id(1), 0, "a").State);
        Assert.Equal(PartState.Forgotten, _left.Probe(Id(2), 0, "a").State);
    }

    [Fact]
    public void A_commit_moves_the_logs_time_to_that_of_the_transaction()
    {
        _left.Shard.Now = 100;
        _right.Shard.Now = 5000;
        _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "x"u8));
        TransactionAnswer later = _right.Prepare(Id(1), 1, _both, KvCommands.Put("b", "x"u8));

        Assert.Equal(new LogTime(5000), _left.Finish(Id(1), 0, "a", later.Time).LogTime);
        Assert.Equal(new LogTime(5000), _left.Shard.State.Time);
    }

    [Fact]
    public void A_start_from_the_future_is_not_taken()
    {
        Assert.Equal(TransactionObstacle.ClockAhead, _left.Execute(Id(1, TransactionLimits.MaxAheadMs + 1), "a", KvCommands.Put("a", "x"u8)).Obstacle);
        Assert.Equal(PartState.Committed, _left.Execute(Id(1, TransactionLimits.MaxAheadMs), "a", KvCommands.Put("a", "x"u8)).State);
    }

    [Fact]
    [Trait("Pitfall", "25")]
    public void Everything_about_transactions_survives_a_snapshot()
    {
        _left.Execute(Id(1), "c", KvCommands.Put("c", "done"u8));
        TransactionAnswer vote = _left.Prepare(Id(2), 0, _both, KvCommands.Put("a", "x"u8));
        TransactionAnswer open = _left.Prepare(Id(3), 0, _both, KvCommands.Put("d", "y"u8));
        _left.Finish(Id(3), 0, "d", open.Time);
        _left.Probe(Id(4), 0, "a");
        _left.Shard.Restart();

        Assert.Equal(PartState.Committed, _left.Execute(Id(1), "c", KvCommands.Put("c", "again"u8)).State);
        Assert.Equal("done", _left.Read("c"));
        Assert.Equal(nameof(QueryOutcome.KeyLocked), _left.Read("a"));
        Assert.Equal(PartState.Aborted, _left.Prepare(Id(4), 0, _both, KvCommands.Put("e", "late"u8)).State);
        Assert.Equal(PartState.Committed, _left.Finish(Id(2), 0, "a", vote.Time).State);
        Assert.Equal("x", _left.Read("a"));
        _left.Shard.Now = 2 * TransactionLimits.HorizonMs;
        Assert.Equal(PartState.Committed, _left.Probe(Id(3), 0, "d").State);
    }

    [Fact]
    [Trait("Pitfall", "46")]
    public void Keys_of_a_prepared_part_stay_and_their_handoff_has_its_turn_next()
    {
        var giver = new TransactionReplica(1, Keys(KeyRange.All));
        var taker = new TransactionReplica(2, Keys(null));
        PartAnchor[] parts = [Anchor(1, "m"), Anchor(9, "elsewhere")];
        giver.Prepare(Id(1), 0, parts, KvCommands.Put("m", "x"u8));
        HandOut order = giver.Shard.Order(1, Range("k", null), taker.Shard, 2);

        Assert.Equal(HandoffRefusal.Busy, giver.Shard.HandOut(order).Handoff.Refusal);
        Assert.Equal(TransactionObstacle.Handoff, giver.Prepare(Id(2), 0, [Anchor(1, "n"), parts[1]], KvCommands.Put("n", "x"u8)).Obstacle);
        Assert.Equal(PartState.Prepared, giver.Prepare(Id(3), 0, [Anchor(1, "b"), parts[1]], KvCommands.Put("b", "x"u8)).State);
        giver.Finish(Id(1), 0, "m");
        giver.Shard.Give(1, Range("k", null), taker.Shard, 2);

        // Whoever owns the key now knows what became of the part; the one that had it before knows it too.
        Assert.Equal(PartState.Aborted, taker.Prepare(Id(1), 0, parts, KvCommands.Put("m", "late"u8)).State);
        Assert.Equal(PartState.Aborted, giver.Prepare(Id(1), 0, parts, KvCommands.Put("m", "late"u8)).State);
        Assert.Equal(PartState.Prepared, taker.Prepare(Id(4), 0, parts, KvCommands.Put("m", "y"u8)).State);
    }

    [Fact]
    public void Whoever_takes_keys_learns_only_of_transactions_that_have_a_part_there()
    {
        var giver = new TransactionReplica(1, Keys(KeyRange.All));
        var taker = new TransactionReplica(2, Keys(null));
        giver.Execute(Id(1), "a", KvCommands.Put("a", "x"u8));
        giver.Execute(Id(2), "m", KvCommands.Put("m", "x"u8));
        giver.Shard.Give(1, Range("k", null), taker.Shard, 2);

        Assert.Equal(Id(2), Assert.Single(taker.Shard.State.Transactions!.Capture().Finished).Id.Transaction);
    }

    [Fact]
    public void A_handoff_that_never_comes_bars_its_range_for_a_while_only()
    {
        var giver = new TransactionReplica(1, Keys(KeyRange.All));
        PartAnchor[] parts = [Anchor(1, "m"), Anchor(9, "elsewhere")];
        giver.Prepare(Id(1), 0, parts, KvCommands.Put("m", "x"u8));
        giver.Shard.HandOut(giver.Shard.Order(1, Range("k", null), new TransactionReplica(2, Keys(null)).Shard, 2));
        giver.Shard.Now = TransactionLimits.HandoffGraceMs;

        Assert.Equal(PartState.Prepared, giver.Prepare(Id(2), 0, [Anchor(1, "n"), parts[1]], KvCommands.Put("n", "x"u8)).State);
    }

    [Fact]
    public void Many_transactions_are_concluded_by_one_command()
    {
        var group = new TransactionReplica(1, Keys(Range(null, "k")));
        TransactionAnswer first = group.Prepare(Id(1), 0, [Anchor(1, "a"), _both[1]], KvCommands.Put("a", "x"u8));
        group.Prepare(Id(2), 0, [Anchor(1, "b"), _both[1]], KvCommands.Put("b", "y"u8));

        TransactionAnswer[] answers = group.Conclude(
            (CommandKind.Finish, FinishOf(Id(1), 0, "a", first.Time)),
            (CommandKind.Finish, FinishOf(Id(2), 0, "b")),
            (CommandKind.Finish, FinishOf(Id(3), 0, "m")),
            (CommandKind.Settle, PartNamed(Id(1), 0, "a")));

        Assert.Equal([PartState.Committed, PartState.Aborted, PartState.Unknown, PartState.Unknown], answers.Select(answer => answer.State));
        Assert.Equal(TransactionObstacle.Elsewhere, answers[2].Obstacle);
        Assert.Equal(("x", ""), (group.Read("a"), group.Read("b")));
        Assert.Empty(group.Shard.State.Transactions!.OpenDecisions);
    }

    [Fact]
    public void A_group_that_closes_takes_no_part_any_more_and_tells_what_is_not_over()
    {
        TransactionAnswer vote = _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "x"u8));
        Assert.Equal((TransactionObstacle.Locked, Id(1)), (_left.Close().Obstacle, _left.Close().Holder));
        _left.Shard.Now = 2 * TransactionLimits.HorizonMs;
        Assert.Equal(TransactionObstacle.Handoff, _left.Prepare(Id(2, start: _left.Shard.Now), 0, [Anchor(1, "c"), _both[1]], KvCommands.Put("c", "x"u8)).Obstacle);

        // The other part may not have heard of the commit.
        _left.Finish(Id(1), 0, "a", vote.Time);
        Assert.Equal(Id(1), _left.Close().Holder);
        _left.Settle(Id(1), "a");
        Assert.Equal(TransactionObstacle.None, _left.Close().Obstacle);
    }

    [Fact]
    public void A_decision_that_is_open_goes_with_the_key_of_its_home()
    {
        var giver = new TransactionReplica(1, Keys(KeyRange.All));
        var taker = new TransactionReplica(2, Keys(null));
        PartAnchor[] parts = [Anchor(1, "m"), Anchor(9, "elsewhere")];
        TransactionAnswer vote = giver.Prepare(Id(1), 0, parts, KvCommands.Put("m", "x"u8));
        giver.Finish(Id(1), 0, "m", vote.Time);
        giver.Shard.Give(1, Range("k", null), taker.Shard, 2);
        giver.Live(2 * TransactionLimits.HorizonMs);
        taker.Live(2 * TransactionLimits.HorizonMs);

        Assert.Equal(PartState.Committed, taker.Probe(Id(1), 0, "m").State);
        Assert.Throws<InvalidDataException>(() => giver.Probe(Id(1), 0, "m"));
    }

    [Fact]
    public void An_open_decision_is_settled_where_the_key_of_its_home_is_now()
    {
        var giver = new TransactionReplica(1, Keys(KeyRange.All));
        var taker = new TransactionReplica(2, Keys(null));
        PartAnchor[] parts = [Anchor(1, "m"), Anchor(9, "elsewhere")];
        TransactionAnswer vote = giver.Prepare(Id(1), 0, parts, KvCommands.Put("m", "x"u8));
        giver.Finish(Id(1), 0, "m", vote.Time);
        giver.Shard.Give(1, Range("k", null), taker.Shard, 2);

        InvalidDataException elsewhere = Assert.Throws<InvalidDataException>(() => giver.Settle(Id(1), "m"));
        Assert.StartsWith(nameof(CommandStatus.WrongShard), elsewhere.Message, StringComparison.Ordinal);
        taker.Settle(Id(1), "m");
        Assert.Empty(taker.Shard.State.Transactions!.OpenDecisions);
    }

    [Fact]
    public void What_follows_a_commit_in_the_same_entry_has_its_time()
    {
        _left.Prepare(Id(1), 0, _both, KvCommands.Put("a", "x"u8));
        var entry = new CommandBatchWriter();
        var finish = new FinishOrder(new TransactionPartId(Id(1), default), SpaceKey.OfText("a"), IsCommitted: true, new LogTime(5000), default, "");
        entry.Add(new CommandView { Kind = CommandKind.Finish, Payload = TransactionCodec.Encode(finish) });
        entry.Add(new CommandView { Kind = CommandKind.Prepare, Payload = TransactionCodec.Encode(Order(Id(2), 0, "a", _both, [], KvCommands.Put("a", "y"u8))) });
        ReplicatedState state = _left.Shard.State;
        using var results = new AppliedBatch();
        state.ApplyCommands(state.Applied with { Index = state.Applied.Index.Next }, default, entry.WrittenSpan, results);

        Assert.Equal(new LogTime(5000), Assert.Single(state.Transactions!.Prepared).Time);
    }

    [Fact]
    public void A_part_whose_keys_are_not_all_here_is_not_taken()
    {
        var group = new TransactionReplica(1, Keys(Range(null, "k")));

        Assert.Equal(TransactionObstacle.Scattered, group.Execute(Id(1), "a", KvCommands.Put("a", "x"u8), KvCommands.Put("m", "x"u8)).Obstacle);
        InvalidDataException elsewhere = Assert.Throws<InvalidDataException>(() => group.Execute(Id(1), "m", KvCommands.Put("m", "x"u8)));
        Assert.StartsWith(nameof(CommandStatus.WrongShard), elsewhere.Message, StringComparison.Ordinal);
        Assert.Equal("", group.Read("a"));
    }

    [Fact]
    public void A_machine_that_says_nothing_about_transactions_takes_part_as_one_key()
    {
        var group = new TransactionReplica(1, machine: CounterMachine.Definition);
        byte[] add = "5"u8.ToArray();
        TransactionAnswer vote = group.Prepare(Id(1), 0, _both, add, add);

        Assert.Equal(PartState.Prepared, vote.State);
        Assert.Equal(CommandStatus.KeyLocked, group.Plain(add).Status);
        Assert.Equal(PartState.Committed, group.Finish(Id(1), 0, "a", vote.Time).State);
        Assert.Equal(CommandStatus.Applied, group.Plain(add).Status);
    }
}
