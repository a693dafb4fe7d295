using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A payer's timer credits a wallet, and one or both of them are put back.</summary>
public sealed class UndoneReceiptTests
{
    private const string Payer = "payer/a";
    private const string Wallet = "wallet/b";

    private static readonly PausedQueues DuringImport = PausedQueues.None.With(OwedQueues.Timers, true).With(ImportMarks.Hold, true);

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);
    private readonly PutBack _payerLine;
    private readonly ulong _clockBefore;

    public UndoneReceiptTests()
    {
        _shard.Commit(Wallet, new Outcome());
        _shard.Commit(Payer, Setting(Timer("pay", Start + 1000)));
        _payerLine = _shard.Export(Payer);

        // An export from the archive repeats later erasures, which raises the shard's clock.
        TestShard backup = _shard.Restart();
        backup.Machine.Tables.RaiseClock((Start + 60_000) << StreamRequests.ClockCounterBits);
        _clockBefore = UndoneReceipts.ClockOfState(backup.Machine.Tables, "wallet/b"u8);
        Assert.Equal(Verdict.Done, _shard.Handle(Fire()));
    }

    private ulong ClockOfWallet => UndoneReceipts.ClockOfState(_shard.Machine.Tables, "wallet/b"u8);

    [Fact]
    public void The_wallet_gets_the_credit_again_if_both_are_put_back_and_only_once()
    {
        PutBackWalletTo(_clockBefore);

        Assert.Equal([Verdict.Done, Verdict.Conflict], (Verdict[])[_shard.Handle(Repeat()), _shard.Handle(Repeat())]);
    }

    [Fact]
    public void A_wallet_that_is_not_put_back_ignores_it() => Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat()));

    [Fact]
    public void A_state_from_the_very_moment_after_the_credit_ignores_it()
    {
        PutBackWalletTo(ClockOfWallet);

        Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat()));
    }

    [Fact]
    public void A_put_back_that_is_taken_back_undoes_nothing()
    {
        ulong after = ClockOfWallet;
        PutBackWalletTo(_clockBefore);
        PutBackWalletTo(after);

        Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat()));
    }

    [Fact]
    public void A_state_that_has_had_the_first_time_ignores_it_although_it_lacks_the_second()
    {
        ulong afterFirst = ClockOfWallet;
        PutBackWalletTo(_clockBefore);
        _shard.Handle(Repeat());
        PutBackWalletTo(afterFirst);

        Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat()));
    }

    [Fact]
    public void A_state_of_an_unknown_time_ignores_it()
    {
        PutBackWalletTo(_clockBefore);
        _shard.Commit(Wallet, new Outcome { StateClock = 0 });

        Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat()));
    }

    [Fact]
    public void A_state_from_between_two_put_backs_has_the_history_of_the_first()
    {
        ulong after = ClockOfWallet;
        PutBackWalletTo(_clockBefore);
        ulong between = ClockOfWallet;
        PutBackWalletTo(after);
        PutBackWalletTo(between);

        Assert.Equal(Verdict.Done, _shard.Handle(Repeat()));
    }

    [Fact]
    public void A_question_of_a_line_waits_while_the_timers_are_paused()
    {
        _shard.Commit(Payer, Sending(PutBackWallet.Question(Wallet)));
        PutBack line = _shard.Export(Payer);
        _shard.End(Assert.Single(_shard.Plan()), AttemptResult.Done() with { Settlement = Questions.SettlementOf(new CallReply()) });
        _shard.Handle(Assert.Single(_shard.Plan()));
        Assert.Empty(_shard.Plan());
        _shard.Paused = DuringImport;
        _shard.Wait(1000);

        _shard.Commit(Payer, new Outcome { PutBack = line });
        _shard.Wait(10_000);
        Assert.DoesNotContain(_shard.Plan(), attempt => Questions.IsQuestion(attempt.Item));

        _shard.Paused = PausedQueues.None;
        _shard.Wait(10_000);
        Assert.Contains(_shard.Plan(), attempt => Questions.IsQuestion(attempt.Item));
    }

    [Theory]
    [InlineData(true, true, false)]
    [InlineData(true, false, true)]
    [InlineData(false, true, true)]
    public void Any_message_of_an_entity_that_is_put_back_waits_for_the_import(bool isPutBack, bool imports, bool goesOut)
    {
        Assert.Empty(_shard.Plan());
        _shard.Paused = DuringImport.With(ImportMarks.Hold, imports);
        _shard.Commit(Payer, new Outcome { PutBack = isPutBack ? new PutBack() : null });

        _shard.Commit(Payer, Sending(Message(Wallet, "Credit after an answer")));

        Assert.Equal(goesOut ? 1 : 0, _shard.Plan().Count);
        _shard.Paused = _shard.Paused.With(OwedQueues.Timers, isPaused: false);
        _shard.Wait(10_000);
        Assert.Equal(goesOut ? 0 : 1, _shard.Plan().Count);
    }

    [Fact]
    public void A_state_from_after_a_put_back_still_lacks_the_credit()
    {
        PutBackWalletTo(_clockBefore);
        PutBackWalletTo(ClockOfWallet);

        Assert.Equal(Verdict.Done, _shard.Handle(Repeat()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_message_that_was_under_way_comes_again_for_a_receiver_that_lacks_it(bool putsBackWallet)
    {
        Assert.Empty(_shard.Plan());
        _shard.Commit(Payer, Sending(Message(Wallet, "Refund")));
        (PutBack line, ulong clock) = (ExportSent(_shard.Now, out EntityCall[] lost), ClockOfWallet);
        _shard.Handle(Assert.Single(_shard.Plan()));
        Assert.Empty(_shard.Plan());
        _shard.Paused = DuringImport;
        _shard.Wait(1000);

        _shard.Commit(Payer, new Outcome { PutBack = line });
        Assert.Empty(_shard.Plan());
        PutBackWalletTo(putsBackWallet ? clock : ClockOfWallet);
        _shard.Paused = PausedQueues.None;
        _shard.Wait(10_000);

        Assert.Equal(putsBackWallet ? Verdict.Done : Verdict.Conflict, _shard.Handle(Assert.Single(_shard.Plan())));
        Assert.Empty(lost);
    }

    [Fact]
    public void A_message_that_was_under_way_is_held_in_another_cluster_and_named_after_a_day()
    {
        Assert.Empty(_shard.Plan());
        _shard.Commit(Payer, Sending(Message(Wallet, "Refund")));
        var other = new TestShard(EntityMachine.Definition.Version, incarnation: 8) { Now = _shard.Now + 1000 };

        other.Commit(Payer, new Outcome { PutBack = ExportSent(_shard.Now, out _) });

        Assert.Contains("Refund: Held", Assert.Single(other.Machine.ReadDead()).Reason, StringComparison.Ordinal);
        Assert.Empty(ExportSent(_shard.Now + ReceiptRules.KeyLifetimeMs, out EntityCall[] lost).Sent);
        Assert.Equal(Wallet, Assert.Single(lost).Key.ToStringUtf8());
    }

    [Fact]
    public void A_repeat_whose_handler_fails_can_be_given_up()
    {
        PutBackWalletTo(_clockBefore);

        Assert.Equal(Verdict.Done, _shard.Apply(Repeat().ToClose("It throws.")));
    }

    private PutBack ExportSent(ulong nowMs, out EntityCall[] lost)
    {
        var line = new PutBack();
        var headStarts = new ExportedHeadStarts(_shard.State.MachineVersion, _shard.State.Time);
        lost = ExportedMessages.ReadAll(_shard.Machine.Tables, ByteString.CopyFromUtf8(Payer), headStarts, line, nowMs);
        return line;
    }

    private void PutBackWalletTo(ulong clock) => _shard.Commit(Wallet, new Outcome { PutBack = new PutBack(), StateClock = clock });

    /// <summary>Returns the attempt at the credit.</summary>
    private Attempt Fire()
    {
        _shard.Wait(1000);
        _shard.Handle(Assert.Single(_shard.Plan()), Sending(Message(Wallet, "Credit")));
        return Assert.Single(_shard.Plan());
    }

    private Attempt Repeat()
    {
        Assert.Empty(_shard.Plan());
        _shard.Wait(1000);
        _shard.Commit(Payer, new Outcome { PutBack = _payerLine.Clone() });
        return Fire();
    }
}
