using ActorPhysics.Entities;

namespace ActorPhysics.Simulation.Spaces.Entities;

/// <summary>Gives a member the values that follow from a number. Its secret is in the state, the event and the reply.</summary>
internal sealed record Enrol(int Number, string? Email) : IRequest<string>
{
    public static string SecretOf(int number) => $"secret-{number}-";

    public static int TeamOf(int number) => number % 2;

    public static decimal ScoreOf(int number) => ((number * 37 % 41) - 20) / 4m;
}

internal sealed record Forget;

/// <summary>Without its attribute, a question that fails would keep the secret in a dead letter.</summary>
[MayBeLostOnErasure]
internal sealed record Vouch(string Secret) : IRequest<bool>;

internal sealed record Enrolled(int Number, string Secret);

[OrderedIndex(nameof(Email), IsUnique = true)]
[OrderedIndex(nameof(Team), nameof(Score))]
internal sealed class MemberState
{
    public string? Email { get; set; }

    public int Team { get; set; }

    public decimal Score { get; set; }

    public string Secret { get; set; } = "";

    /// <summary>The numbers of all requests since the last erasure.</summary>
    public List<int> Changes { get; } = [];
}

/// <summary>An entity with a unique and an ordered index, events and erasure.</summary>
internal sealed class MemberEntity : Entity<MemberState>
{
    public const string Name = "member";

    public string Handle(Enrol enrol)
    {
        State.Email = enrol.Email;
        State.Team = Enrol.TeamOf(enrol.Number);
        State.Score = Enrol.ScoreOf(enrol.Number);
        State.Secret = Enrol.SecretOf(enrol.Number);
        State.Changes.Add(enrol.Number);
        this.Record(new Enrolled(enrol.Number, State.Secret));
        if (Id.StartsWith('m'))
        {
            this.Ask<MemberEntity>("referee", new Vouch(State.Secret), TimeSpan.FromMinutes(1));
        }

        return State.Secret;
    }

    public bool Handle(Vouch _) => Exists;

    /// <summary>Like most users' handlers, it does not think of an erasure.</summary>
    public void Handle(Answer<Vouch, bool> answer) => State.Secret = answer.Request.Secret;

    public void Handle(Forget _) => this.Erase();
}
