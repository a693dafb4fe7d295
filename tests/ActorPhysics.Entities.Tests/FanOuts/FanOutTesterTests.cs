using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Entities.Tests.FanOuts;

public sealed class FanOutTesterTests
{
    private static readonly string Large = new('x', 250_000);

    private readonly EntityTester<Book, BookState> _book = new();
    private readonly EntityTester<Sheet, SheetState> _sheet = new();

    [Theory]
    [MemberData(nameof(FanOutTests.Ways), MemberType = typeof(FanOutTests))]
    public async Task Large_requests_and_answers_all_arrive(string way)
    {
        bool isListed = way.StartsWith("listed", StringComparison.Ordinal);
        string[] texts = [.. Enumerable.Repeat(isListed ? Large : "a", 5)];
        foreach (string[] batch in texts.Chunk(isListed ? 1 : 5))
        {
            await _book.AskAsync(new AddPages(batch));
        }

        await _book.AskAsync(new Publish(way, AtOnce: 4));
        Assert.Equal(4, _book.Calls.Count + _book.Messages.Count(each => each.Entity == typeof(Sheet)));
        foreach (string text in texts)
        {
            await _book.AnswerAsync(new Answer<Print, string>(new Print(text), Large));
        }

        Assert.Equal(("Done", 5), (_book.State!.Step, _book.State.Seen.Count(each => each == "250000")));
    }

    [Fact]
    public async Task A_deletion_hands_on_all_answers()
    {
        await _book.AskAsync(new AddPages("a", "a", "a"));
        await _book.AskAsync(new Publish("children", Cancels: true));
        await _book.AnswerAsync(new Answer<Print, string>(new Print("a"), Large));
        await _book.AnswerAsync(new Answer<Print, string>(new Print("a"), Large));

        await _book.AskAsync(new Act("delete"));

        Assert.Equal(["late 250000", "late 250000"], _book.State!.Seen, StringComparer.Ordinal);
        Assert.Equal(_book.Messages[2].Id, Assert.Single(_book.CancelledChildren));
    }

    [Theory]
    [InlineData(257, 1, "each")]
    [InlineData(1001, 1, "DurableList")]
    [InlineData(1, 0, "atOnce")]
    [InlineData(1, 257, "atOnce")]
    public async Task A_step_past_a_limit_is_refused(int count, int atOnce, string hint)
    {
        await _book.AskAsync(new AddPages([.. Enumerable.Repeat("", count)]));

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _book.AskAsync(new Publish("calls", atOnce)));

        Assert.Contains(hint, refusal.Message, StringComparison.Ordinal);
        Assert.Empty(_book.Calls);
    }

    [Fact]
    public async Task A_child_gives_a_result_of_the_declared_type()
    {
        await Assert.ThrowsAsync<ArgumentException>(() => _sheet.StartAsChildAsync(new Print("mistyped")));
        await _sheet.StartAsChildAsync(new Print("a"));
        Assert.Null(_sheet.AnswerToParent<Print, string>());

        await _sheet.AnswerAsync(new Answer<Print, string>(new Print("a"), "A"));
        await _sheet.CancelAsChildAsync();

        Assert.Equal(new Answer<Print, string>(new Print("a"), "A") { From = "test" }, _sheet.AnswerToParent<Print, string>());
        Assert.Empty(_sheet.CancelledCalls);
    }

    [Fact]
    public async Task A_late_success_needs_a_handler_unless_the_step_drops_it()
    {
        var late = new Answer<Print, string>(new Print("a"), "A");
        var draft = new EntityTester<Draft, SheetState>();
        await draft.StartAsChildAsync(late.Request);
        await draft.CancelAsChildAsync();
        await _sheet.StartAsChildAsync(late.Request);
        await _sheet.CancelAsChildAsync();

        await draft.AnswerAsync(late);
        await Assert.ThrowsAsync<RefusedException>(() => _sheet.AnswerAsync(late));

        Assert.Equal(("CancelledByParent", true), (draft.State!.Step, draft.AnswerToParent<Print, string>()!.IsCancelled));
        Assert.True(draft.AnswerToParent<Print, string>()!.IsInDoubt);
    }

    internal sealed class Draft : Process<SheetState>
    {
        private Step Start(Print print) => Call("press", print, then: Printed).CancelOnLeave(dropLateAnswers: true);

        private Step Printed(Answer<Print, string> answer) => EndWith(answer.Reply);
    }
}
