using ActorPhysics.Entities;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Akka.Testing.Tests.Processes;

internal sealed record OpenOffer(string Kind = "");

internal sealed record Withdraw;

internal sealed record RemoveOffer(string How);

internal sealed record Rate(string Agency) : IRequest<string>;

/// <summary>The names of the steps and agencies that fail.</summary>
internal sealed class Outages
{
    public string[] Names { get; set; } = [];

    public string Pass(string name) => Names.Contains(name) ? throw new IOException($"{name} is broken") : name;
}

internal sealed class OfferState : ProcessState
{
    public string Kind { get; set; } = "";

    public bool IsWithdrawn { get; set; }

    /// <summary>The step in which each late answer was handled.</summary>
    public List<string?> LateIn { get; } = [];
}

/// <summary>Waits for a withdrawal, for the end of a day, or for one of two agencies.</summary>
internal sealed class Offer(Outages outages) : Process<OfferState>
{
    public void Handle(OpenOffer open)
    {
        State.Kind = open.Kind;
        MoveTo(Open);
    }

    public void Handle(Withdraw _) => State.IsWithdrawn = true;

    public void Handle(Answer<Rate, string> _) => State.LateIn.Add(State.Step);

    public void Handle(RemoveOffer removal)
    {
        Action remove = removal.How switch
        {
            "delete" => Delete,
            "erase" => this.Erase,
            _ => () => ExpireAfter(TimeSpan.Zero),
        };
        remove();
    }

    private bool IsWithdrawn() => State.IsWithdrawn;

    private Step Open() => When(IsWithdrawn, then: Withdrawn)
        .Or(After(TimeSpan.FromDays(1), then: Lapsed))
        .Or(Call("first", new Rate("first"), then: Rated, new CallOptions { Deadline = State.Kind == "urgent" ? Now.AddHours(1) : null }))
        .Or(Call("second", new Rate("second"), then: RatedBySecond));

    private Step Withdrawn() => End();

    private Step Lapsed() => EndIn(nameof(Lapsed));

    private Step Rated(Answer<Rate, string> _) => EndIn(nameof(Rated));

    private Step RatedBySecond(Answer<Rate, string> _) => End();

    private Step EndIn(string step)
    {
        outages.Pass(step);
        if (State.Kind == "misdirected")
        {
            Send<Diary>("a", new Withdraw());
        }

        return End();
    }
}
