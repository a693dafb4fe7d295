using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>A payer's questions and own messages are under way at a backup, and it is put back with the wallets that it has asked.</summary>
public sealed class ExportedWaitTests
{
    private const string Payer = "payer/a";

    private static readonly string[] Wallets = ["wallet/0", "wallet/1", "wallet/2"];

    private readonly TestShard _shard = new(EntityMachine.Definition.Version);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Several_questions_get_their_answers_once_and_in_their_places(bool haveEnded)
    {
        _shard.Commit(Payer, Sending(new Send(Message(Payer, "Answers")) { Questions = { Wallets.Select(Question) } }));
        List<Attempt> open = _shard.Plan();
        Handle(open.Single(each => ReceiverOf(each) == Wallets[1]));
        open.RemoveAll(each => ReceiverOf(each) == Wallets[1]);
        Assert.Empty(_shard.Plan());
        PutBack line = Export();
        if (haveEnded)
        {
            Assert.Equal(3, HandleAll(open).Count);
        }

        PutBackAll(line);

        List<Attempt> handled = HandleAll(haveEnded ? [] : open);
        Assert.Equal([Payer, Wallets[0], Wallets[2]], handled.Select(ReceiverOf).Order(StringComparer.Ordinal));
        Message answers = handled.Single(each => ReceiverOf(each) == Payer).Item.Call.Message;
        Assert.Equal(Wallets, answers.Parts.Select(part => part.Answer.Body.ToStringUtf8()));
        Assert.Empty(_shard.Machine.ReadDead());
    }

    [Fact]
    public void A_question_that_had_timed_out_comes_again_with_its_late_answer()
    {
        _shard.Commit(Payer, Sending(new Send(Question(Wallets[0])) { Deadline = Start + 100 }));
        List<Attempt> open = _shard.Plan();
        _shard.Wait(100);
        Assert.True(Assert.Single(HandleAll([])).Item.Call.Message.Answer.IsTimedOut);
        PutBack line = Export();
        HandleAll(open);

        PutBackAll(line);

        Assert.Equal(["Withdraw", "LateAnswer<Withdraw>"], HandleAll([]).Select(each => each.Item.Call.Message.Name));
    }

    [Fact]
    public void A_question_whose_answer_is_still_queued_reaches_its_wallet_again()
    {
        _shard.Commit(Payer, Sending(Question(Wallets[0])));
        PutBack line = Export();
        Handle(Assert.Single(_shard.Plan()));
        List<Attempt> answer = _shard.Plan();

        PutBackAll(line);

        Assert.Equal([Payer, Wallets[0]], HandleAll(answer).Select(ReceiverOf));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_own_message_comes_once(bool wasHandled)
    {
        _shard.Commit(Payer, Sending(Message(Payer, "Finish")));
        PutBack line = Export();
        if (wasHandled)
        {
            Assert.Single(HandleAll([]));
        }

        PutBackAll(line);

        Assert.Equal("Finish", Assert.Single(HandleAll([])).Item.Call.Message.Name);
    }

    private static Send Question(string wallet) => new(Message(wallet, "Withdraw")) { WantsAnswer = true };

    private static string ReceiverOf(Attempt attempt) => attempt.Item.Call.Key.ToStringUtf8();

    private PutBack Export()
    {
        PutBack line = _shard.Export(Payer);
        var headStarts = new ExportedHeadStarts(_shard.State.MachineVersion, _shard.State.Time);
        Assert.Empty(ExportedMessages.ReadAll(_shard.Machine.Tables, ByteString.CopyFromUtf8(Payer), headStarts, line, _shard.Now));
        line.ForgetsSince = _shard.Now;
        _shard.Wait(1000);
        return line;
    }

    private void PutBackAll(PutBack line)
    {
        _shard.Wait(1000);
        foreach (string entity in (string[])[Payer, Wallets[0], Wallets[2]])
        {
            _shard.Commit(entity, new Outcome { PutBack = entity == Payer ? line : new PutBack(), StateClock = 1, ImportedAsOf = line.ForgetsSince });
        }
    }

    /// <summary>A wallet replies with its own key.</summary>
    private Verdict Handle(Attempt attempt)
    {
        var reply = new CallReply { Json = attempt.Item.Call.Key, IsRecorded = true };
        Verdict verdict = _shard.Commit(ReceiverOf(attempt), new Outcome { Origin = attempt.ToOrigin(), Reply = reply });
        _shard.End(attempt, EntityDeliverer.ResultOf(attempt, reply));
        return verdict;
    }

    /// <summary>Returns those that have taken effect.</summary>
    private List<Attempt> HandleAll(List<Attempt> begun)
    {
        List<Attempt> handled = [];
        for (List<Attempt> next = [.. begun, .. _shard.Plan()]; next.Count > 0; next = _shard.Plan())
        {
            handled.AddRange(next.FindAll(attempt => Handle(attempt) == Verdict.Done));
        }

        return handled;
    }
}
