namespace ActorPhysics.Samples.Agents;

public sealed record AddPassages(ChatMessage[] Texts); // Plumbing

public sealed record SummarizeDocument;

public sealed record Acquire(string Resource, string Document) : IRequest<string>;

public sealed record Release(string Resource, string Document);

public sealed class DocumentState : ProcessState
{
    /// <summary>What a failure must release. A resource counts once it is asked for, because that call can end in doubt.</summary>
    public List<string> Resources { get; set; } = [];

    public ChatMessage? Summary { get; set; }

    public string? Failure { get; set; }
}

/// <summary>A saga that acquires resources, runs a child process for each passage, and has their results combined.</summary>
public sealed class Document : Process<DocumentState>
{
    private static readonly string[] Needed = ["budget", "index"];

    private DurableList<SummarizePassage> Passages => ListOf<SummarizePassage>("passages");

    private DurableList<ChatMessage> Summaries => ListOf<ChatMessage>("summaries");

    public void Handle(AddPassages add) => Array.ForEach(add.Texts, text => Passages.Add(new SummarizePassage(text))); // Plumbing

    public void Handle(SummarizeDocument _) => MoveTo(AcquireNext);

    public void Handle(Cancel _)
    {
        if (Exists && !State.HasEnded)
        {
            State.Failure = "Cancelled.";
            MoveTo(Failed);
        }
    }

    private Step AcquireNext()
    {
        State.Resources.Add(Needed[State.Resources.Count]);
        return Call("resources", new Acquire(State.Resources[^1], Id), then: Acquired).CancelOnLeave(dropLateAnswers: true);
    }

    private Step Acquired(Answer<Acquire, string> answer)
    {
        State.Failure = answer.Failure;
        return State.Failure is null ? GoTo(State.Resources.Count < Needed.Length ? AcquireNext : SummarizePassages) : GoTo(Failed);
    }

    private Step SummarizePassages() =>
        RunAll<Passage>(Passages, each: AddSummary, then: Combine, atOnce: 16).StopOnFailure().CancelOnLeave(dropLateAnswers: true);

    private void AddSummary(Answer<SummarizePassage, ChatMessage> answer)
    {
        State.Failure ??= answer.Failure;
        if (answer.Reply is { } summary)
        {
            Summaries.Add(summary);
        }
    }

    private Step Combine()
    {
        if (State.Failure is not null)
        {
            return GoTo(Failed);
        }

        Summaries.Add(new ChatMessage(ChatRole.User, "Now write one summary of the whole document."));
        var prompt = new Prompt("You have summarized a document passage by passage.", List: "summaries");
        return Call(Model.Destination, prompt, then: Summarized).CancelOnLeave(dropLateAnswers: true);
    }

    private Step Summarized(Answer<Prompt, ChatMessage> answer)
    {
        State.Summary = answer.Reply;
        State.Failure = answer.Failure;
        return State.Failure is null ? End() : GoTo(Failed);
    }

    private Step Failed()
    {
        foreach (string resource in Enumerable.Reverse(State.Resources))
        {
            Call("resources", new Release(resource, Id));
        }

        return End();
    }
}
