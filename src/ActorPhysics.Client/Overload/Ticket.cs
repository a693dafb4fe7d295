using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

internal enum TicketState
{
    Waiting,
    Running,
    Refused,

    /// <summary>It has begun, and no longer counts as running.</summary>
    Idle,
    Ended,
}

/// <summary>One request's place in an <see cref="AdmissionRule"/>.</summary>
internal sealed class Ticket
{
    /// <param name="caller">Requests of a route with the same text wait in one queue.</param>
    /// <param name="calls">Null if it counts as running for as long as it runs.</param>
    public Ticket(RouteQueues route, string caller, CallWatch? calls)
    {
        Route = route;
        Caller = caller;
        Calls = calls;
        Place = new LinkedListNode<Ticket>(this);
        PlaceInRoute = new LinkedListNode<Ticket>(this);
    }

    public RouteQueues Route { get; }

    public string Caller { get; }

    public CallWatch? Calls { get; }

    public TicketState State { get; set; }

    /// <summary>When it arrived, and from when it runs, when it last used the cluster.</summary>
    public MonotonicTime Since { get; set; }

    public MonotonicTime Began { get; set; }

    /// <summary>Among all waiting requests that are not overdue, or among all running ones.</summary>
    public LinkedListNode<Ticket> Place { get; }

    /// <summary>In its caller's queue, or among the running requests of its route.</summary>
    public LinkedListNode<Ticket> PlaceInRoute { get; }

    /// <summary>The rule's shell calls it when the wait is over.</summary>
    public Action? Decided { get; set; }
}
