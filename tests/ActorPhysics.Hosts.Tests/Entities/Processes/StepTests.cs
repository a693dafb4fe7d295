using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Hosts.Tests.Entities.Processes;

public sealed class StepTests
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly EntityTester<Bill, BillState> _bill = new();

    [Fact]
    public async Task Answers_and_a_delay_take_a_process_to_its_end_and_leave_a_timeline()
    {
        await DeclineAsync(_bill);
        Assert.Equal(("Dun", _bill.Now.AddHours(25), false), (_bill.State!.Step, _bill.State.OverdueAt, _bill.State.HasEnded));

        await _bill.AdvanceAsync(Day);
        await _bill.AnswerAsync(new Answer<Collect, string>(new("bad", 2), "receipt"));

        Assert.Equal((7, true, null), (_bill.State.Number, _bill.State.HasEnded, _bill.State.OverdueAt));
        Assert.Equal(
            ["TakeNumber", "Numbered Charge", "Charged Dun", "Charge", "Charged Paid"],
            _bill.Events.Cast<StepEntered>().Select(each => string.Join(' ', each.Via.Append(each.Step))));
    }

    [Fact]
    public async Task A_condition_ends_the_wait_once_and_cancels_the_delay()
    {
        await DeclineAsync(_bill);

        await _bill.AskAsync(new NewCard("good"));
        await _bill.AskAsync(new NewCard("good"));

        Assert.Empty(_bill.Timers);
        Assert.Equal([new Collect("bad", 1), new Collect("good", 2)], _bill.Calls.Select(call => call.Request));
    }

    [Fact]
    public async Task A_condition_that_holds_already_is_not_waited_for()
    {
        await ChargeAsync(_bill);
        await _bill.AskAsync(new NewCard("good"));
        await _bill.AnswerAsync(new Answer<Collect, string>(new("bad", 1), null, "declined"));

        Assert.Equal(("Charge", 2), (_bill.State!.Step, _bill.State.Attempts));
    }

    [Fact]
    public async Task An_answer_to_an_earlier_visit_of_the_same_step_is_late()
    {
        await ChargeAsync(_bill);
        await ChargeAsync(_bill);

        await _bill.AnswerAsync(new Answer<Collect, string>(new("bad", 1), "first"));
        Assert.Equal("Charge", _bill.State!.Step);
        await _bill.AnswerAsync(new Answer<Collect, string>(new("bad", 1), "second"));

        Assert.Equal(("Paid", "first"), (_bill.State.Step, Assert.Single(_bill.State.Late)));
    }

    [Fact]
    public async Task A_late_answer_without_a_handler_is_refused()
    {
        await _bill.AskAsync(new IssueBill("good"));
        await _bill.AskAsync(new VoidBill());

        RefusedException refusal = await Assert.ThrowsAsync<RefusedException>(() => _bill.AnswerAsync(new Answer<NextNumber, int>(new(), 7)));

        Assert.Contains("Add Handle(Answer<NextNumber", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_build_that_lacks_a_step_can_still_interrupt_it()
    {
        var next = new EntityTester<NextBill, BillState>();
        await DeclineAsync(next);
        _bill.Json = next.Json;

        await _bill.AskAsync(new NewCard("good"));
        EntityException missing = await Assert.ThrowsAsync<EntityException>(() => _bill.AdvanceAsync(Day));
        await _bill.AskAsync(new VoidBill());
        await _bill.AdvanceAsync(Day);

        Assert.Contains("no condition IsGoodCard", missing.Message, StringComparison.Ordinal);
        Assert.Equal(("Voided", 0), (_bill.State!.Step, _bill.Timers.Count));
    }

    [Theory]
    [InlineData("lambda", "no lambda")]
    [InlineData("dropped", "not returned")]
    [InlineData("loop", "100 steps without waiting")]
    [InlineData("nested", "return GoTo(Loop)")]
    [InlineData("answer", "Declare it as Step Numbered(Answer<Collect, String> answer)")]
    [InlineData("plain", "Name that step with 'then'")]
    [InlineData("caught", "has caught the exception of a step")]
    [InlineData("condition", "must only read the state")]
    [InlineData("deleted", "cannot wait after Delete")]
    public async Task A_mistake_is_named_and_changes_nothing(string mistake, string reason)
    {
        var tester = new EntityTester<Careless, BillState>();

        Exception fault = await Assert.ThrowsAnyAsync<Exception>(() => tester.AskAsync(new NewCard(mistake)));

        Assert.Contains(reason, fault.Message, StringComparison.Ordinal);
        Assert.Null(tester.State);
    }

    [Fact]
    public void A_state_cannot_hide_the_step() => Assert.Contains(
        "HidingState.Step hides", Assert.Throws<ArgumentException>(() => new EntityTester<Hiding, HidingState>()).Message, StringComparison.Ordinal);

    private static async Task ChargeAsync<T>(EntityTester<T, BillState> bill)
        where T : Bill
    {
        await bill.AskAsync(new IssueBill("bad"));
        await bill.AnswerAsync(new Answer<NextNumber, int>(new(), 7) { From = "all" });
    }

    private static async Task DeclineAsync<T>(EntityTester<T, BillState> bill)
        where T : Bill
    {
        await ChargeAsync(bill);
        await bill.AnswerAsync(new Answer<Collect, string>(new("bad", 1), null, "declined"));
    }

    internal sealed class HidingState : ProcessState
    {
        public new int Step { get; set; }
    }

    internal sealed class Hiding : Process<HidingState>;

    internal sealed class Careless : Process<BillState>
    {
        public void Handle(NewCard mistake)
        {
            Action make = mistake.Card switch
            {
                "lambda" => () => MoveTo(() => End()),
                "dropped" => () => GoTo(Loop),
                "loop" => () => MoveTo(Loop),
                "nested" => () => MoveTo(Nested),
                "answer" => () => MoveTo(WrongAnswer),
                "plain" => () => Call("cards", new NextNumber()),
                "caught" => () => Record.Exception(() => MoveTo(Loop)),
                "condition" => () => MoveTo(Check),
                _ => () => MoveTo(Deleted),
            };
            make();
        }

        private Step Loop() => GoTo(Loop);

        private Step WrongAnswer() => Call("cards", new Collect("", 0), then: Numbered);

        private Step Numbered(Answer<NextNumber, int> _) => End();

        private Step Check() => When(Sends, then: Loop);

        private bool Sends()
        {
            Call("mail", new VoidBill());
            return false;
        }

        private Step Nested()
        {
            MoveTo(Loop);
            return End();
        }

        private Step Deleted()
        {
            Delete();
            return After(Day, then: Loop);
        }
    }
}
