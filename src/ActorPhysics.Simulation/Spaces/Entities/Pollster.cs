using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>With one peer it asks that alone, and otherwise all together.</summary>
internal sealed record StartPoll(int Number, string[] Peers, int TimeoutMs);

internal sealed record Question(int Number) : IRequest<string>
{
    public static bool IsRefused(int number) => number % 5 == 0;
}

internal sealed record PollAnswer(int Number, string? From, string? Reply, string? Failure, bool IsInDoubt, bool IsTimedOut);

internal sealed class PollsterState
{
    public List<StartPoll> Polls { get; } = [];

    /// <summary>The numbers of the questions that it has replied to.</summary>
    public List<int> Replied { get; } = [];

    public List<PollAnswer> Answers { get; } = [];
}

/// <summary>An entity that asks its peers, and lists all that it has handled. It has no handler for late replies.</summary>
internal sealed class Pollster : Entity<PollsterState>
{
    public const string Name = "pollster";

    public static string[] Ids { get; } = ["p0", "p1", "p2"];

    public void Handle(StartPoll poll)
    {
        State.Polls.Add(poll);
        var timeout = TimeSpan.FromMilliseconds(poll.TimeoutMs);
        if (poll.Peers is [var only])
        {
            this.Ask<Pollster>(only, new Question(poll.Number), timeout);
        }
        else
        {
            this.AskAll<Pollster, Question>(poll.Peers.Select(peer => (peer, new Question(poll.Number))), timeout);
        }
    }

    public string Handle(Question question)
    {
        State.Replied.Add(question.Number);
        return Question.IsRefused(question.Number) ? throw new RefusedException($"not {Id}") : $"{Id} {question.Number}";
    }

    public void Handle(Answer<Question, string> answer) =>
        State.Answers.Add(new PollAnswer(answer.Request.Number, answer.From, answer.Reply, answer.Failure, answer.IsInDoubt, answer.IsTimedOut));

    public void Handle(Answers<Question, string> answers)
    {
        foreach (Answer<Question, string> answer in answers)
        {
            Handle(answer);
        }
    }
}
