using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A payer's timer credits a wallet under release 0.5.0. Both are put back after the upgrade.</summary>
public sealed class UntimedReceiptTests
{
    private const ulong Due = Start + 1000;
    private const string Payer = "payer/a";
    private const string Wallet = "wallet/b";

    private readonly TestShard _shard = new(EntityVersions.Release05);
    private readonly PutBack _payerLine;

    public UntimedReceiptTests()
    {
        _shard.Commit(Wallet, new Outcome());
        _shard.Commit(Payer, Setting(Timer("pay", Due)));
        _payerLine = _shard.Export(Payer);
        Assert.Equal(Verdict.Done, _shard.Handle(Fire()));
        Assert.Empty(_shard.Plan());
        _shard.Wait(60_000);
        _shard.Raise(EntityMachine.Definition.Version);
    }

    [Fact]
    public void A_state_from_before_the_timer_was_due_gets_the_credit_again_and_only_once()
    {
        PutBackWalletTo(Due - 1);

        Assert.Equal([Verdict.Done, Verdict.Conflict], (Verdict[])[_shard.Handle(Repeat()), _shard.Handle(Repeat())]);
    }

    [Fact]
    public void A_state_that_may_have_had_it_ignores_it()
    {
        PutBackWalletTo(Due);

        Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat()));
    }

    [Fact]
    public void A_wallet_that_is_not_put_back_ignores_it() => Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat()));

    [Theory]
    [InlineData(Due - 1, true)]
    [InlineData(Due + 30_000, false)]
    public void A_second_put_back_goes_by_the_first_time_too(ulong asOf, bool isHandled)
    {
        PutBackWalletTo(Due - 1);
        _shard.Handle(Repeat());
        PutBackWalletTo(asOf);

        Assert.Equal(isHandled ? Verdict.Done : Verdict.Conflict, _shard.Handle(Repeat()));
    }

    [Fact]
    public void An_own_message_that_a_put_back_rules_out_is_not_taken_for_one_of_the_earlier_release()
    {
        const string Saver = "wallet/saver";
        _shard.Commit(Saver, new Outcome());
        _shard.Commit(Payer, new Outcome { PutBack = _payerLine.Clone() });
        _shard.Wait(1000);
        _shard.Handle(Assert.Single(_shard.Plan()), Sending(Message(Saver, "Credit")));
        _shard.Handle(Assert.Single(_shard.Plan()), Sending(Message(Saver, "Save")));
        Attempt own = Assert.Single(_shard.Plan());

        _shard.Commit(Saver, new Outcome { PutBack = new PutBack { ForgetsSince = Due - 1 }, StateClock = 1, ImportedAsOf = Due - 1 });

        Assert.Equal(Verdict.Conflict, _shard.Handle(own));
    }

    private void PutBackWalletTo(ulong asOf) => _shard.Commit(Wallet, new Outcome { PutBack = new PutBack(), StateClock = 1, ImportedAsOf = asOf });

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
