using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

internal enum TicketState
{
    Waiting,
    Running,
    Refused,
    Ended,
}

/// <summary>One request's place in an <see cref="AdmissionRule"/>.</summary>
internal sealed class Ticket
{
    public Ticket()
    {
        Place = new LinkedListNode<Ticket>(this);
        PlaceInService = new LinkedListNode<Ticket>(this);
    }

    public TicketState State { get; set; }

    public MonotonicTime Arrived { get; set; }

    public MonotonicTime Began { get; set; }

    /// <summary>How many requests of its route had begun when it arrived.</summary>
    public long BegunBefore { get; set; }

    /// <summary>Among the waiting requests, or among those that count against the limit.</summary>
    public LinkedListNode<Ticket> Place { get; }

    /// <summary>Among the recent requests of <see cref="AllRoutes"/>.</summary>
    public LinkedListNode<Ticket> PlaceInService { get; }

    /// <summary>The rule's shell calls it when the wait is over.</summary>
    public Action? Decided { get; set; }
}
