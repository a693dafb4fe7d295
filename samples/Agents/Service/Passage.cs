namespace ActorPhysics.Samples.Agents;

public sealed record SummarizePassage(ChatMessage Text) : IRequest<ChatMessage>;

public sealed class PassageState : ProcessState;

/// <summary>A child of a <see cref="Document"/>. It summarizes one passage, and has a wordy summary shortened once.</summary>
public sealed class Passage : Process<PassageState>
{
    private const int LongestSummary = 1000;

    private Step Start(SummarizePassage passage)
    {
        ExpireAfter(TimeSpan.FromDays(30));
        return Call(Model.Destination, new Prompt("Summarize this passage.", passage.Text), then: Drafted).CancelOnLeave(dropLateAnswers: true);
    }

    private Step Drafted(Answer<Prompt, ChatMessage> draft)
    {
        // A draft so large that it went to the file store shows no text here, and is kept as it is.
        if (draft.Reply is not { Text.Length: > LongestSummary } wordy)
        {
            return Finish(draft);
        }

        var prompt = new Prompt("Shorten this to three sentences.", new ChatMessage(ChatRole.User, wordy.Text));
        return Call(Model.Destination, prompt, then: Finish).CancelOnLeave(dropLateAnswers: true);
    }

    private Step Finish(Answer<Prompt, ChatMessage> answer) => answer.Failure is null ? EndWith(answer.Reply!) : EndWithFailure(answer.Failure);
}
