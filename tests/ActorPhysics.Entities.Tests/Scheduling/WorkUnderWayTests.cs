using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using static ActorPhysics.Entities.Tests.Scheduling.PutBackWallet;
using static ActorPhysics.Entities.Tests.Scheduling.TestShard;

namespace ActorPhysics.Entities.Tests.Scheduling;

/// <summary>An entity that is no process is put back to before its timer, while what followed from that timer is under way.</summary>
public sealed class WorkUnderWayTests
{
    private const string Timers = OwedQueues.Timers;
    private const string Messages = OwedQueues.Messages;
    private const string Shop = "shop/a";

    private readonly PutBackWallet _wallet = new();

    public static TheoryData<string, bool, int> Cases
    {
        get
        {
            string[] kinds = ["pending call", "queued answer", "own message", "call after own message", "question", "own question", "questions"];
            TheoryData<string, bool, int> cases = [];
            foreach (string kind in kinds)
            {
                cases.Add(kind, false, 1);
                cases.Add(kind, true, 1);
                cases.Add(kind, true, 2);
            }

            return cases;
        }
    }

    private TestShard Shard => _wallet.Shard;

    private string ReasonOfLetter => Assert.Single(OwedListing.ReadDead(Shard.Machine.Tables)).Reason;

    [Theory]
    [MemberData(nameof(Cases))]
    public void The_work_is_handled_once_and_in_its_order(string kind, bool comesFirst, int putBacks)
    {
        (Send send, string held, string[] expected) = kind switch
        {
            "pending call" => (Call(Cards), Cards, new[] { "due", "Charge" }),
            "queued answer" => (Call(Cards), Messages, ["due", "Charge"]),
            "own message" => (Message(Key), Messages, ["due", "Note"]),
            "call after own message" => (Message(Key, "Pay"), Cards, ["due", "Pay", "Charge"]),
            "question" => (Question(Shop), Messages, ["due", "Answer<Quote>"]),
            "own question" => (Question(Key), Messages, ["due", "Quote", "Answer<Quote>"]),
            _ => (new Send(Message(Key, "Quotes")) { Questions = { Question(Shop), Question("shop/b") } }, Messages, ["due", "Quotes"]),
        };
        _wallet.Handlers["Pay"] = () => Sending(Call(Cards));
        PutBack line = ExportTimer(send);

        for (int time = 0; time < putBacks; time++)
        {
            _wallet.Run(held);
            _wallet.PutBack(line);
        }

        _wallet.Run(comesFirst ? Timers : held);
        _wallet.Run();

        Assert.Equal(expected, _wallet.Handled);
        Assert.Equal((0, false), (_wallet.DeadLetters, _wallet.HasNotes));
    }

    [Fact]
    public void An_unordered_call_that_ends_after_its_repeat_leaves_no_letter()
    {
        PutBack line = ExportTimer(new Send(Call(Cards)) { IsUnordered = true });
        _wallet.Run(Cards);
        Shard.Paused = PausedQueues.None;
        Attempt first = Assert.Single(Shard.Plan());
        _wallet.PutBack(line);
        _wallet.Run();

        Shard.End(first, new AttemptResult(new Settlement { Answer = new ServiceAnswer() }, DeliveryOutcome.Delivered));
        _wallet.Run();

        Assert.Equal(["due", "Charge"], _wallet.Handled);
        Assert.Equal(0, _wallet.DeadLetters);
    }

    [Theory]
    [InlineData(Cards)]
    [InlineData(Messages)]
    public void A_repeat_may_come_days_later(string held)
    {
        PutBack line = ExportTimer(Call(Cards));
        _wallet.Run(held);
        _wallet.PutBack(line);
        for (int minute = 0; minute < 2 * 24 * 60; minute++)
        {
            Shard.Wait(60_000);
            Shard.Commit(Shop, new Outcome());
        }

        _wallet.Run(Timers);
        _wallet.Run();

        Assert.Equal(["due", "Charge"], _wallet.Handled);
    }

    [Theory]
    [InlineData(Cards)]
    [InlineData(Messages)]
    public void A_call_that_a_client_has_caused_gets_its_answer(string held)
    {
        PutBack line = ExportTimer(Message(Shop));
        Shard.Commit(Key, Sending(Call(Cards, "TopUp")));
        _wallet.Run(held);
        _wallet.PutBack(line);

        _wallet.Run(Timers);

        Assert.Equal(["TopUp"], _wallet.Handled);
    }

    [Fact]
    public void A_call_gets_its_answer_if_the_timers_are_left_out()
    {
        ExportTimer(Call(Cards));
        _wallet.Run(Cards);
        _wallet.PutBack(new PutBack());

        _wallet.Run();

        Assert.Equal(["Charge"], _wallet.Handled);
    }

    [Fact]
    public void A_call_gets_its_answer_if_a_timer_of_its_root_is_not_due()
    {
        _wallet.Handlers["Open"] = () => Setting(Timer("expiry", Start + 3_600_000));
        _wallet.Handlers["Bill"] = () => Sending(Call(Cards));
        Shard.Commit("clerk/a", Sending(Message(Key, "Open"), Message(Key, "Bill")));
        _wallet.Postpones = "Bill";
        _wallet.Run();
        PutBack line = Shard.Export(Key);
        _wallet.Postpones = null;
        _wallet.Run(Cards);
        _wallet.PutBack(line);

        _wallet.Run();

        Assert.Single(line.Timers);
        Assert.Equal(["Charge"], _wallet.Handled);
    }

    [Theory]
    [InlineData(Cards)]
    [InlineData(Messages)]
    public void An_answer_that_is_not_repeated_is_a_letter_that_can_be_requeued(string held)
    {
        PutBack line = ExportTimer(Call(Cards));
        _wallet.Run(held);
        _wallet.PutBack(line);
        _wallet.Handlers.Remove("due");
        _wallet.Run();
        Assert.Equal(["due"], _wallet.Handled);
        Assert.Contains("A put-back has undone", ReasonOfLetter, StringComparison.Ordinal);

        Assert.Equal(1, Shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        _wallet.Run();

        Assert.Equal(["due", "Charge"], _wallet.Handled);
        Assert.Equal((0, false), (_wallet.DeadLetters, _wallet.HasNotes));
    }

    [Fact]
    public void No_answer_is_lost_to_the_periods_that_a_timer_skips()
    {
        PutBack line = ExportTimer(Call(Cards), periodMs: 1000);
        _wallet.Run(Cards);
        _wallet.Run(Cards);
        _wallet.Run(Cards);
        _wallet.PutBack(line);
        _wallet.Run(Cards);
        _wallet.Run(Timers);

        Assert.Equal(2, Shard.ChangeDead(DeadLetterAction.Requeue).Changed);
        _wallet.Run(Timers);

        Assert.Equal(["due", "Charge", "Charge", "Charge"], _wallet.Handled);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_letter_from_before_the_put_back_waits_for_its_repeat(bool wasGivenUp)
    {
        PutBack line = ExportTimer(Call(Cards));
        _wallet.GivesUp = wasGivenUp ? "Charge" : null;
        _wallet.Run(wasGivenUp ? [] : [Messages]);
        _wallet.GivesUp = null;
        _wallet.PutBack(line);

        Assert.True(Shard.ChangeDead(DeadLetterAction.Requeue) is { Changed: 0, InDoubt: 1 });
        Assert.EndsWith("requeue it afterwards if it stays.", ReasonOfLetter, StringComparison.Ordinal);
        _wallet.Run();

        Assert.Equal(["due", "Charge"], _wallet.Handled);
        Assert.Equal(0, _wallet.DeadLetters);
    }

    [Theory]
    [InlineData("due", 0)]
    [InlineData("due", 3_600_000)]
    [InlineData("Pay", 0)]
    public void A_letter_waits_while_the_work_before_it_is_given_up(string givenUp, ulong periodMs)
    {
        _wallet.Handlers["Pay"] = () => Sending(Call(Cards));
        PutBack line = ExportTimer(Message(Key, "Pay"), periodMs);
        _wallet.GivesUp = "Charge";
        _wallet.Run();
        _wallet.PutBack(line);
        _wallet.GivesUp = givenUp;
        _wallet.Run();
        _wallet.GivesUp = null;
        _wallet.Handlers.Remove("Pay");

        Assert.True(Requeue("Charge") is { Changed: 0, InDoubt: 1 });
        Assert.Equal(1, Requeue(givenUp).Changed);
        Assert.True(Requeue("Charge") is { Changed: 0, InDoubt: 1 });
        _wallet.Run();
        Assert.DoesNotContain("requeue it afterwards", ReasonOfLetter, StringComparison.Ordinal);
        Assert.Contains("has overtaken it", ReasonOfLetter, StringComparison.Ordinal);
        Assert.Equal(1, Shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
        _wallet.Run();

        Assert.Equal(["due", "Pay", "Charge"], _wallet.Handled);

        DeadLetterChange Requeue(string name) =>
            Shard.ChangeDead(new DeadLetterFilter { Reason = name }, DeadLetterAction.Requeue, after: null);
    }

    [Fact]
    public void A_letter_that_is_forced_takes_the_place_of_its_repeat()
    {
        PutBack line = ExportTimer(Call(Cards));
        _wallet.Run(Messages);
        _wallet.PutBack(line);

        Assert.Equal(1, Shard.ChangeDead(DeadLetterAction.ForceRequeue).Changed);
        _wallet.Run(Timers);
        _wallet.Run();

        Assert.Equal(["Charge", "due"], _wallet.Handled);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_firing_that_was_given_up_is_not_handled_beside_its_repeat(bool isRequeued)
    {
        PutBack line = ExportTimer(Message(Shop), periodMs: 3_600_000);
        _wallet.GivesUp = "due";
        _wallet.Run();
        _wallet.GivesUp = null;
        Assert.Equal(isRequeued ? 1 : 0, isRequeued ? Shard.ChangeDead(DeadLetterAction.Requeue).Changed : 0);
        _wallet.PutBack(line);

        Shard.ChangeDead(DeadLetterAction.Requeue);
        _wallet.Run();

        Assert.Equal(["due"], _wallet.Handled);
    }

    [Theory]
    [InlineData(Cards)]
    [InlineData(Messages)]
    public void What_followed_from_an_awaited_answer_is_handled_once(string held)
    {
        _wallet.Handlers["Reserve"] = () => Sending(Call(Cards));
        Shard.Commit(Key, Sending(Call("bank", "Reserve")));
        PutBack line = Shard.Export(Key);
        _wallet.Run(Cards);
        _wallet.Run(held);
        _wallet.PutBack(line);

        _wallet.Run("bank");
        _wallet.Run();

        Assert.Equal(["Reserve", "Charge"], _wallet.Handled);
        Assert.Equal(0, _wallet.DeadLetters);
    }

    [Theory]
    [InlineData(Cards)]
    [InlineData(Messages)]
    public void A_put_back_that_is_taken_back_gets_the_answer(string held)
    {
        PutBack early = ExportTimer(Call(Cards));
        _wallet.Run(held);
        PutBack late = Shard.Export(Key);
        _wallet.PutBack(early);
        _wallet.PutBack(late);

        _wallet.Run();

        Assert.Equal(["Charge"], _wallet.Handled);
        Assert.Equal((0, false), (_wallet.DeadLetters, _wallet.HasNotes));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_awaited_call_is_made_again_if_the_undone_work_has_cancelled_it(bool hasEnded)
    {
        Shard.Commit(Key, Sending(new Send(Call(Cards)) { Name = "pay" }));
        PutBack line = Shard.Export(Key);
        Attempt running = Assert.Single(Shard.Plan());
        AttemptResult cancelled = new(Sends.SettlementOf(running.Item, Ending.Cancelled, mayHaveHappened: true), DeliveryOutcome.Failed);
        Shard.Commit(Key, Sending(new Send { Cancel = "pay" }));
        if (hasEnded)
        {
            Shard.End(running, cancelled);
            _wallet.Run(Messages);
        }

        _wallet.PutBack(line);
        if (!hasEnded)
        {
            Shard.End(running, cancelled);
        }

        _wallet.Run();

        Assert.False(Assert.Single(_wallet.Answers).IsCancelled);
        Assert.Equal((0, false), (_wallet.DeadLetters, _wallet.HasNotes));
    }

    [Fact]
    public void An_awaited_call_keeps_its_name_when_its_undone_replacement_ends()
    {
        _wallet.Handlers["Charge"] = () => Sending(new Send(Call("bank", "Transfer")) { Name = "pay" });
        Shard.Commit(Key, Sending(new Send(Call(Cards)) { Name = "pay" }));
        PutBack line = Shard.Export(Key);
        _wallet.Run("bank");
        _wallet.PutBack(line);
        _wallet.Handlers.Clear();
        _wallet.Run(Cards);

        Shard.Commit(Key, Sending(new Send { Cancel = "pay" }));

        Assert.Equal(Ending.Cancelled, OwedListing.ReadAll(Shard.Machine.Tables).Single(item => item.Queue == Cards).Ending);
    }

    [Fact]
    public void A_state_that_has_had_the_answer_does_not_get_that_of_a_repeat()
    {
        PutBack early = ExportTimer(Call(Cards));
        _wallet.Run();
        PutBack late = Shard.Export(Key);
        _wallet.PutBack(early);
        _wallet.Run(Cards);
        _wallet.PutBack(late);

        _wallet.Run();

        Assert.Equal((0, 1), (_wallet.Handled.Count, _wallet.DeadLetters));
        Assert.True(Shard.ChangeDead(DeadLetterAction.Requeue) is { Changed: 0, InDoubt: 1 });
        Assert.EndsWith("may have had it already.", ReasonOfLetter, StringComparison.Ordinal);
    }

    [Fact]
    public void A_letter_of_an_entity_with_many_timers_does_not_promise_a_later_requeue()
    {
        Shard.Commit(Key, Setting([.. Enumerable.Range(0, 300).Select(number => Timer($"idle {number}", Start + 3_600_000))]));
        PutBack line = ExportTimer(Call(Cards));
        _wallet.Run(Messages);
        _wallet.PutBack(line);
        _wallet.Handlers.Clear();

        _wallet.Run();

        Assert.True(Shard.ChangeDead(DeadLetterAction.Requeue) is { Changed: 0, InDoubt: 1 });
        Assert.Contains("Force it", ReasonOfLetter, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_awaited_call_replaces_the_one_that_has_taken_its_name(bool isCancelled)
    {
        Shard.Commit(Key, Sending(new Send(Call(Cards, "First")) { Name = "pay" }));
        PutBack line = Shard.Export(Key);
        Shard.Commit(Key, Sending(new Send(Call(Cards, "Second")) { Name = "pay" }));
        _wallet.Run(Cards);
        _wallet.PutBack(line);
        Shard.Commit(Key, isCancelled ? Sending(new Send { Cancel = "pay" }) : new Outcome());

        _wallet.Run();

        Assert.Equal([("First", isCancelled), ("Second", true)], _wallet.Handled.Zip(_wallet.Answers.Select(answer => answer.IsCancelled)).Order());
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_repeat_that_gets_no_attempt_has_the_success_of_its_first_time(bool isCancelled, bool succeedsFirst)
    {
        PutBack line = ExportTimer(new Send(Call(Cards)) { Name = "pay", Deadline = isCancelled ? 0 : Start + 60_000 });
        _wallet.Run(Cards);
        Shard.Paused = PausedQueues.None;
        Attempt first = Assert.Single(Shard.Plan());
        var success = new AttemptResult(new Settlement { Answer = new ServiceAnswer { Body = ByteString.Empty } }, DeliveryOutcome.Delivered);
        _wallet.PutBack(line);
        if (succeedsFirst)
        {
            Shard.End(first, success);
            _wallet.Run(Timers);
            Assert.Contains("The answer is a success.", ReasonOfLetter, StringComparison.Ordinal);
        }

        _wallet.Run(Cards);
        Shard.Commit(Key, isCancelled ? Sending(new Send { Cancel = "pay" }) : new Outcome());
        Shard.Wait(60_000);
        if (!succeedsFirst)
        {
            _wallet.Run(Cards);
            Shard.End(first, success);
        }

        _wallet.Run(Cards);

        Assert.True(Assert.Single(_wallet.Answers).HasBody);
        Assert.Equal((0, false, 0), (_wallet.DeadLetters, _wallet.HasNotes, Shard.Queue(Cards).Pending));
    }

    [Theory]
    [InlineData("Charge", true)]
    [InlineData("Note", true)]
    [InlineData("Order", false)]
    public void An_export_names_an_entity_whose_answer_or_own_message_was_given_up(string givenUp, bool isNamed)
    {
        Shard.Commit(Key, Sending(Call(Cards), Message(Key), Message(Shop, "Order")));
        _wallet.GivesUp = givenUp;
        _wallet.Run();
        List<bool> named = [];

        BackupStates.Read(LaterErasureTests.BackupOf(Shard), ByteString.CopyFromUtf8(Key), entity => named.Add(entity.AwaitsAnswer));

        Assert.Equal((1, isNamed), (_wallet.DeadLetters, Assert.Single(named)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_late_reply_is_not_handled_beside_the_reply_to_the_repeated_question(bool isQueued)
    {
        Shard.Commit(Key, Sending(Question(Shop, deadline: Start + 500)));
        PutBack line = Shard.Export(Key);
        line.Awaited[0].Send.Deadline = 0;
        _wallet.Postpones = "Quote";
        _wallet.Run();
        _wallet.Postpones = isQueued ? "LateAnswer<Quote>" : "Quote";
        _wallet.Run();
        Assert.Equal(["Answer<Quote>"], _wallet.Handled);
        _wallet.PutBack(line);
        _wallet.Postpones = null;

        _wallet.Run();

        Assert.Equal(["Answer<Quote>"], _wallet.Handled);
        Assert.Equal((0, false), (_wallet.DeadLetters, _wallet.HasNotes));
    }

    [Fact]
    public void Work_of_staged_timers_is_handled_once()
    {
        PutBack line = ExportTimer(Call(Cards));
        _wallet.Run(Messages);
        var page = new PutBackPage { Token = 5, Number = 1, StagedTimers = { line.Timers } };
        Shard.Apply(new EntityRequest { Key = ByteString.CopyFromUtf8(Key), PutBackPage = page });
        _wallet.PutBack(new PutBack { Token = 5, IsStaged = true, ReplacesTimers = true });

        _wallet.Run(Timers);
        _wallet.Run();

        Assert.Equal(["due", "Charge"], _wallet.Handled);
    }

    [Theory]
    [InlineData(Cards)]
    [InlineData(Messages)]
    public void An_erasure_leaves_no_data_in_a_letter_that_may_be_lost(string held)
    {
        Send charge = Call(Cards);
        charge.Message.Json = ByteString.CopyFromUtf8("\"Anna\"");
        charge.MayBeLost = true;
        PutBack line = ExportTimer(charge);
        _wallet.Run(held);
        _wallet.PutBack(line);

        Shard.Commit(Key, new Outcome { Deleted = true, Erases = true });
        _wallet.Run();

        Assert.All(OwedListing.ReadAll(Shard.Machine.Tables), item => Assert.Empty(item.Call.Message.Json));
        Assert.Equal(held == Cards ? (1, 0) : (0, 1), (_wallet.Handled.Count, _wallet.DeadLetters));
    }

    private PutBack ExportTimer(Send send, ulong periodMs = 0)
    {
        _wallet.Handlers["due"] = () => Sending(send);
        Shard.Commit(Key, Setting(Timer("due", Start + 1000, periodMs)));
        return Shard.Export(Key);
    }
}
