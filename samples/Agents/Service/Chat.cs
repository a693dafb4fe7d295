namespace ActorPhysics.Samples.Agents;

public sealed record AddMessage(ChatMessage Message);

public sealed record Review(bool Approves);

/// <param name="Draft">What the user has seen of the reply. A call's tokens are not stored.</param>
public sealed record Cancel(ChatMessage? Draft = null);

public sealed class ChatState : ProcessState
{
    /// <summary>The tool calls of the model's last message that have no result yet.</summary>
    public List<ToolCall> Pending { get; set; } = [];

    public string? Failure { get; set; }
}

/// <summary>A conversation. In each turn the model and its tools alternate, until the model replies without a tool call.</summary>
public sealed class Chat : Process<ChatState>
{
    private DurableList<ChatMessage> History => ListOf<ChatMessage>("history");

    private bool IsBusy => Exists && !State.HasEnded;

    public void Handle(AddMessage add)
    {
        if (IsBusy)
        {
            throw new RefusedException("Wait for the reply, or cancel it.");
        }

        History.Add(add.Message);
        State.Failure = null;
        MoveTo(AskModel);
    }

    public void Handle(Review review)
    {
        if (State.Step != nameof(WaitForReview))
        {
            throw new RefusedException("There is no tool call to review.");
        }

        MoveTo(review.Approves ? RunTools : Decline);
    }

    public void Handle(Cancel cancel)
    {
        if (cancel.Draft is not null && State.Step == nameof(AskModel))
        {
            History.Add(cancel.Draft);
        }

        if (IsBusy)
        {
            MoveTo(Cancelled);
        }
    }

    private Step AskModel() =>
        Call(Model.Destination, new Prompt("Help the user.", List: "history", OffersTools: true), then: Replied).CancelOnLeave(dropLateAnswers: true);

    private Step Replied(Answer<Prompt, ChatMessage> answer)
    {
        if (answer.Reply is not { } message)
        {
            State.Failure = answer.Failure;
            return GoTo(Failed);
        }

        History.Add(message);
        State.Pending = [.. message.Contents.OfType<FunctionCallContent>().Select(function => new ToolCall(function))];
        return State.Pending.Count == 0 ? End() : GoTo(State.Pending.Exists(Tools.NeedsApproval) ? WaitForReview : RunTools);
    }

    private Step WaitForReview() => After(TimeSpan.FromDays(1), then: Decline);

    private Step RunTools() => CallAll(Tools.Destination, State.Pending, each: AddResult, then: AskModel).CancelOnLeave(dropLateAnswers: true);

    private void AddResult(Answer<ToolCall, ChatMessage> answer)
    {
        History.Add(answer.Reply ?? answer.Request.WithResult($"Failed: {answer.Failure}"));
        State.Pending.RemoveAt(0);
    }

    private Step Decline()
    {
        AnswerPending("The user did not allow this.");
        return GoTo(AskModel);
    }

    private Step Cancelled()
    {
        AnswerPending("Cancelled. The tool may have run.");
        return End();
    }

    private Step Failed() => End();

    /// <summary>Providers refuse a history in which a tool call has no result.</summary>
    private void AnswerPending(string result)
    {
        State.Pending.ForEach(tool => History.Add(tool.WithResult(result)));
        State.Pending = [];
    }
}
