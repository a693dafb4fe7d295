using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.PutBacks;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A payer is put back and repeats its credits, and the wallet is put back only afterwards.</summary>
public sealed class KeptRepeatTests
{
    private const string Payer = "payer/a";
    private const string Wallet = "wallet/b";

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);
    private readonly PutBack _payerLine;

    public KeptRepeatTests()
    {
        _shard.Commit(Wallet, new Outcome());
        _shard.Commit(Payer, Setting(Timer("pay", Start + 1000)));
        _payerLine = _shard.Export(Payer);
        _shard.Handle(Fire(Message(Wallet, "Credit")));
        Assert.Empty(_shard.Plan());
        Assert.Empty(ReadPairs().Pairs);
    }

    [Fact]
    public void The_wallet_gets_an_ignored_repeat_once_however_often_it_is_sent_again()
    {
        Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat(Message(Wallet, "Credit"))));
        PutBackTheWallet();

        Assert.Equal([Verdict.Done], ResendAndHandle());
        Assert.Equal([Verdict.Conflict], ResendAndHandle());
    }

    [Fact]
    public void A_repeat_that_was_ignored_and_not_yet_settled_comes_again()
    {
        Assert.Equal(Verdict.Conflict, _shard.Handle(Repeat(Message(Wallet, "Credit"))));
        _shard.Commit(Wallet, new Outcome { PutBack = new PutBack(), StateClock = 1 });

        Assert.Equal([Verdict.Done], ResendAndHandle());
    }

    [Fact]
    public void Many_come_in_their_order()
    {
        string[] names = [.. Enumerable.Range(0, 600).Select(number => $"Credit{number}")];
        _shard.Handle(Repeat([.. names.Select(name => Message(Wallet, name))]));
        HandleAll();
        PutBackTheWallet();

        Resend();

        Assert.Equal(names, HandleAll().Select(each => each.Name));
    }

    [Theory]
    [InlineData("put back")]
    [InlineData("forced")]
    [InlineData("erased")]
    public void Nothing_comes_from_a_state_that_has_been_replaced(string change)
    {
        _shard.Handle(Repeat(Message(Wallet, "Credit")));
        PutBackTheWallet();

        _shard.Commit(Payer, change switch
        {
            "put back" => new Outcome { PutBack = new PutBack { ReplacesTimers = true } },
            "forced" => new Outcome { StateClock = 0 },
            _ => new Outcome { Deleted = true, Erases = true },
        });

        Assert.Empty(ResendAndHandle());
    }

    [Fact]
    public void A_repeat_that_was_given_up_is_only_a_dead_letter()
    {
        _shard.End(Repeat(Message(Wallet, "Credit")), AttemptResult.Dead("Refused."));
        PutBackTheWallet();

        Assert.Empty(ResendAndHandle());
    }

    [Fact]
    public void The_repeats_are_gone_after_a_day()
    {
        _shard.Handle(Repeat(Message(Wallet, "Credit")));
        Assert.Empty(_shard.Plan());
        _shard.Wait(ReceiptRules.KeyLifetimeMs);
        Assert.Single(ReadPairs().Pairs);

        _shard.Wait(60_000);

        Assert.Empty(ReadPairs().Pairs);
        Assert.True(_shard.Machine.Tables.RepeatExpiries.IsEmpty);
    }

    [Fact]
    public void The_pairs_come_in_pages()
    {
        string[] wallets = [.. Enumerable.Range(0, EntityRequests.MaxPageRows + 5).Select(number => $"wallet/{number}")];
        _shard.Wait(1000);
        _shard.Commit(Payer, new Outcome { PutBack = _payerLine });
        _shard.Wait(1000);
        _shard.Handle(Assert.Single(_shard.Plan()), Sending(wallets.Select(wallet => Message(wallet))));

        RepeatsPage first = ReadPairs();
        RepeatsPage second = KeptRepeatsFeature.ReadPairs(_shard.Machine.Tables, first.Next);

        Assert.Equal((EntityRequests.MaxPageRows, true), (first.Pairs.Count, second.Next.IsEmpty));
        Assert.Equal(wallets.Order(StringComparer.Ordinal), first.Pairs.Concat(second.Pairs).Select(pair => pair.Receiver.ToStringUtf8()));
    }

    private RepeatsPage ReadPairs() => KeptRepeatsFeature.ReadPairs(_shard.Machine.Tables, ByteString.Empty);

    private void PutBackTheWallet()
    {
        Assert.Empty(_shard.Plan());
        _shard.Commit(Wallet, new Outcome { PutBack = new PutBack(), StateClock = 1 });
    }

    private void Resend()
    {
        var order = new ResendRepeats { Receiver = ByteString.CopyFromUtf8(Wallet), Through = ReadPairs().Clock };
        Verdict verdict;
        do
        {
            verdict = _shard.Apply(new EntityRequest { Key = ByteString.CopyFromUtf8(Payer), Resend = order });
        }
        while (verdict == Verdict.Conflict);
    }

    private Verdict[] ResendAndHandle()
    {
        Resend();
        return [.. HandleAll().Select(each => each.Verdict)];
    }

    private List<(string Name, Verdict Verdict)> HandleAll()
    {
        List<(string, Verdict)> handled = [];
        while (_shard.Plan() is [var attempt])
        {
            handled.Add((attempt.Item.Call.Message.Name, _shard.Handle(attempt)));
        }

        return handled;
    }

    /// <summary>Returns the attempt at the first message.</summary>
    private Attempt Fire(params Send[] sends)
    {
        _shard.Wait(1000);
        _shard.Handle(Assert.Single(_shard.Plan()), Sending(sends));
        return Assert.Single(_shard.Plan(), attempt => attempt.Item.Queue == OwedQueues.Messages);
    }

    private Attempt Repeat(params Send[] sends)
    {
        _shard.Wait(1000);
        _shard.Commit(Payer, new Outcome { PutBack = _payerLine.Clone() });
        return Fire(sends);
    }
}
