using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Simulation.Spaces.Entities;

internal sealed record BeginErrand(int PatienceMs);

internal sealed record Interrupt;

internal sealed record Nudge;

internal sealed record Stamp(string Job, bool OnlyEven);

internal sealed record DrawTicket(int Round) : IRequest<int>;

[OrderedIndex(nameof(Stamped))]
[OrderedIndex(nameof(IsEven))]
internal sealed class ErrandState : ProcessState
{
    public bool IsEven { get; set; }

    public int PatienceMs { get; set; }

    public int Round { get; set; }

    public bool IsNudged { get; set; }

    /// <summary>How each round ended, by its number.</summary>
    public List<string> Endings { get; } = [];

    /// <summary>The tickets that it got, in time or late.</summary>
    public List<int> Tickets { get; } = [];

    public List<string> Stamps { get; } = [];

    public int Stamped { get; set; }
}

/// <summary>A process that draws a ticket in each of its rounds. An answer, a delay, a condition and an interruption race to end a round.</summary>
internal sealed class Errand : Process<ErrandState>
{
    public const int Rounds = 3;

    public void Handle(BeginErrand begin)
    {
        State.IsEven = Id[^1] % 2 == 0;
        State.PatienceMs = begin.PatienceMs;
        MoveTo(Draw);
    }

    public void Handle(Nudge _) => State.IsNudged = Exists;

    public void Handle(Interrupt _)
    {
        if (Exists && !State.HasEnded)
        {
            MoveTo(GiveUp);
        }
    }

    public void Handle(Answer<DrawTicket, int> late) => State.Tickets.Add(late.Reply);

    public void Handle(Stamp stamp)
    {
        State.Stamps.Add(stamp.Job);
        State.Stamped++;
    }

    private bool IsNudged() => State.IsNudged;

    private Step Draw() => State.Round == Rounds ? End() : Ask<Dispenser>(Dispenser.Only, new DrawTicket(++State.Round), then: Drawn)
        .Or(When(IsNudged, then: GiveUp))
        .Or(After(TimeSpan.FromMilliseconds(State.PatienceMs), then: GiveUp));

    private Step Drawn(Answer<DrawTicket, int> answer)
    {
        // A nudge may have come after the answer, and would end the next round before it asks for a ticket.
        State.IsNudged = false;
        State.Tickets.Add(answer.Reply);
        State.Endings.Add($"{answer.Request.Round} answered");
        return GoTo(Draw);
    }

    private Step GiveUp()
    {
        State.IsNudged = false;
        State.Endings.Add($"{State.Round} left");
        return GoTo(Draw);
    }
}

internal sealed class DispenserState
{
    public int Last { get; set; }
}

internal sealed class Dispenser : Entity<DispenserState>
{
    public const string Only = "only";

    public int Handle(DrawTicket _) => ++State.Last;
}

/// <summary>Its message moves each receiver ahead in the index of <see cref="ErrandState.Stamped"/>.</summary>
internal sealed class Stamping : BulkJob<ErrandState, Stamp>
{
    protected override EntityQuery<ErrandState> Receivers(EntityClient entities, Stamp message) => message.OnlyEven
        ? entities.States<ErrandState>().Where(errand => errand.IsEven == true)
        : entities.States<ErrandState>().Where(errand => errand.Stamped >= 0);
}
