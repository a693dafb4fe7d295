using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Entities.Tests.FanOuts;

internal sealed record Print(string Text, DateTimeOffset? Stamp = null) : IRequest<string>;

internal sealed record Bind(string Text) : IRequest<string>, IHasSubject
{
    string IHasSubject.Subject => Text;
}

internal sealed record AddPages(params string[] Texts);

/// <param name="Way">What the step waits for.</param>
internal sealed record Publish(string Way, int AtOnce = 2, bool Stops = false, bool Cancels = false, int Days = 1);

internal sealed record Act(string What);

internal sealed class BookState : ProcessState
{
    public Publish Order { get; set; } = new("");

    public string[] Texts { get; set; } = [];

    public bool IsWithdrawn { get; set; }

    public bool SkipsTurn { get; set; }

    /// <summary>How many of the texts get no turn.</summary>
    public int Omitted { get; set; }

    /// <summary>Whether each request of a turn holds the time.</summary>
    public bool IsStamped { get; set; }

    public List<string> Seen { get; set; } = [];
}

/// <summary>A build that has neither the steps nor the method for each answer.</summary>
internal class EarlierBook : Process<BookState>
{
    protected DurableList<Print> Pages => ListOf<Print>("pages");

    public void Handle(Answer<Print, string> late) => State.Seen.Add($"late {TextOf(late)}");

    protected static string TextOf(Answer<Print, string> answer) => answer switch
    {
        { IsCancelled: true } => "cancelled",
        { IsInDoubt: true } => "doubt",
        { Failure: not null } => "failed",
        _ => answer.Reply!.Length > 100 ? $"{answer.Reply.Length}" : answer.Reply,
    };
}

internal sealed class Book : EarlierBook
{
    private DurableList<string> Prints => ListOf<string>("prints");

    public void Handle(AddPages pages)
    {
        State.Texts = pages.Texts.Sum(text => text.Length) < 1000 ? pages.Texts : [];
        Array.ForEach(pages.Texts, text => Pages.Add(new Print(text)));
    }

    public void Handle(Publish publish)
    {
        State.Order = publish;
        MoveTo(Work);
    }

    public void Handle(Act act)
    {
        Action action = act.What switch
        {
            "withdraw" => () => State.IsWithdrawn = true,
            "skip a turn" => () => State.SkipsTurn = true,
            "skip no turn" => () => State.SkipsTurn = false,
            "omit" => () => State.Omitted = 1,
            "omit none" => () => State.Omitted = 0,
            "stamp" => () => State.IsStamped = true,
            "clear" => Pages.Clear,
            "set" => () => Pages.Set(0, new Print("other")),
            "delete" => Delete,
            "erase" => this.Erase,
            "expire" => () => ExpireAfter(TimeSpan.Zero),
            _ => () => MoveTo(Withdrawn),
        };
        action();
    }

    private Step Work()
    {
        (string way, int atOnce, bool stops, bool cancels, int days) = State.Order;
        Print[] prints = [.. State.Texts.Select(text => new Print(text))];
        Step step = way switch
        {
            "call" => Call("press", prints[0], then: GotOne),
            "calls" => CallAll("press", prints, then: GotAll, atOnce: atOnce),
            "subjects" => CallAll("press", State.Texts.Select(text => new Bind(text)), then: Bound, atOnce: atOnce),
            "listed calls" => CallAll("press", Pages, then: Done, each: Keep, atOnce),
            "later call" => After(TimeSpan.FromHours(1), then: CallOne),
            "later children" => After(TimeSpan.FromHours(1), then: Spread),
            "children in turn" or "calls in turn" => After(TimeSpan.FromHours(1), then: Begin),
            "named child" => Run<Sheet>("one", prints[0], then: GotOne),
            "children" => RunAll<Sheet>(prints, then: GotAll, atOnce: atOnce),
            _ => RunAll<Sheet>(Pages, then: Done, each: Keep, atOnce),
        };
        step = stops ? step.StopOnFailure() : step;
        return (cancels ? step.CancelOnLeave() : step).Or(When(IsWithdrawn, then: Withdrawn)).Or(After(TimeSpan.FromDays(days), then: Lapsed));
    }

    private Step CallOne() => Call("press", new Print(State.Texts[0]), then: GotOne);

    private Step Spread() => RunAll<Sheet>(State.Texts.Select(text => new Print(text)), then: GotAll);

    private Step Begin() => State.SkipsTurn ? Turn([]) : TakeTurn();

    private Step TakeTurn() => Turn([new Print(State.Texts[State.Omitted + State.Seen.Count], State.IsStamped ? Now : null)]);

    private Step Turn(Print[] prints) =>
        State.Order.Way == "calls in turn" ? CallAll("press", prints, then: GotTurn) : RunAll<Sheet>(prints, then: GotTurn);

    private Step GotTurn(Answers<Print, string> answers)
    {
        State.Seen.AddRange(answers.Select(TextOf));
        return State.Omitted + State.Seen.Count < State.Texts.Length ? TakeTurn() : GoTo(Done);
    }

    private void Keep(Answer<Print, string> answer)
    {
        if (answer.Reply == "PULP")
        {
            Delete();
            return;
        }

        Prints.Add(TextOf(answer));
        if (Pages.Count < 10)
        {
            State.Seen.Add(TextOf(answer));
            Call("mail", new Act($"kept {Prints.Count}"));
        }
    }

    private bool IsWithdrawn() => State.IsWithdrawn;

    private Step GotOne(Answer<Print, string> answer) => GotAll(new([answer]));

    private Step GotAll(Answers<Print, string> answers)
    {
        State.Seen.AddRange(answers.Select(TextOf));
        return GoTo(Done);
    }

    private Step Bound(Answers<Bind, string> _) => End();

    private Step Done()
    {
        Call("mail", new Act("done"));
        return End();
    }

    private Step Withdrawn() => End();

    private Step Lapsed() => End();
}

internal sealed class SheetState : ProcessState;

internal sealed class Sheet : Process<SheetState>
{
    protected override Step CancelledByParent()
    {
        Call("mail", new Act("undo"));
        return End();
    }

    private Step Start(Print print)
    {
        Action? action = print.Text switch
        {
            "delete" or "quick" => Delete,
            "erase" => this.Erase,
            "expire" => () => ExpireAfter(TimeSpan.Zero),
            _ => null,
        };
        action?.Invoke();
        return print.Text switch
        {
            "refuse" => throw new RefusedException("It is unfit."),
            "quick" => EndWith("QUICK"),
            "mistyped" => EndWith(1),
            "delete" or "erase" or "end" => End(),
            "nested" => Run<Sheet>(new Print("inner"), then: Printed),
            _ => Call("press", print, then: Printed),
        };
    }

    private Step Printed(Answer<Print, string> answer) => answer.Failure is null ? EndWith(answer.Reply) : EndWithFailure(answer.Failure);
}
