using System.Runtime.InteropServices;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>The requests of one route, in a queue for each caller. The queues take turns. It is pure.</summary>
internal sealed class RouteQueues
{
    private const int MostOfOwn = 64;
    private const int FewCallers = 4;

    // A costly route's own places hold about so much work, and a cheap request may wait for that twice.
    private static readonly TimeSpan Memory = TimeSpan.FromMilliseconds(400);

    private readonly Dictionary<string, Caller> _callers = new(StringComparer.Ordinal);
    private readonly LinkedList<Caller> _turns = [];
    private readonly LinkedList<Ticket> _running = [];
    private int _runningCallers;

    // How many requests have lately ended. Each fades with its age.
    private (double Count, MonotonicTime At) _ended;

    // At least as long as any queue that has grown since.
    private Caller? _longest;

    public RouteQueues() => Turn = new LinkedListNode<RouteQueues>(this);

    /// <summary>Among the routes that have waiting requests.</summary>
    public LinkedListNode<RouteQueues> Turn { get; }

    public int Waiting { get; private set; }

    /// <summary>The waiting request whose turn it is.</summary>
    public Ticket Next => _turns.First!.Value.Waiting.First!.Value;

    /// <summary>
    /// Whether a request may begin beyond the service's limit. So a flood elsewhere, or a machine that others keep
    /// busy, stops no route, and a few heavy callers stop no other.
    /// </summary>
    public bool HasOwnRoom(Ticket ticket, MonotonicTime now, TimeSpan budget) =>
        _running.First is not { Value.Began: var oldest }
        || _running.Count < OwnPlaces(now, (now - oldest) / budget)
        || (_runningCallers < FewCallers && _callers.GetValueOrDefault(ticket.Caller) is null or { Running: 0 });

    public void Enqueue(Ticket ticket)
    {
        Caller caller = CallerOf(ticket);
        caller.Waiting.AddLast(ticket.PlaceInRoute);
        Waiting++;
        _longest = _longest?.Waiting.Count >= caller.Waiting.Count ? _longest : caller;
        if (caller.Turn.List is null)
        {
            _turns.AddLast(caller.Turn);
        }
    }

    /// <summary>Counts a request as running. Its caller's next one then waits for the turns of the others.</summary>
    public void Begin(Ticket ticket)
    {
        Caller caller = CallerOf(ticket);
        _runningCallers += caller.Running++ == 0 ? 1 : 0;
        if (ticket.PlaceInRoute.List is not null)
        {
            Dequeue(caller, ticket);
            PassTurn(caller);
        }

        _running.AddLast(ticket.PlaceInRoute);
    }

    /// <summary>The caller whose turn it is cannot begin. If it is one of few that run, another one may.</summary>
    public void PassTurn()
    {
        if (_runningCallers < FewCallers)
        {
            PassTurn(_turns.First!.Value);
        }
    }

    public void Remove(Ticket ticket, MonotonicTime now)
    {
        Caller caller = _callers[ticket.Caller];
        if (ticket.State == TicketState.Running)
        {
            _running.Remove(ticket.PlaceInRoute);
            _ended = (EndedAt(now) + 1, now);
            _runningCallers -= --caller.Running == 0 ? 1 : 0;
        }
        else
        {
            Dequeue(caller, ticket);
        }

        if (caller is { Running: 0, Waiting.Count: 0 })
        {
            _callers.Remove(ticket.Caller);
        }
    }

    /// <summary>The oldest request of the longest queue, or of this request's if that is no shorter.</summary>
    public Ticket OldestOfLongest(Ticket waiting) =>
        (_callers[waiting.Caller] is var own && _longest!.Waiting.Count > own.Waiting.Count ? _longest : own)
        .Waiting.First!.Value;

    /// <summary>Requests that end in numbers are cheap, and share their commits. A slow one may be costly.</summary>
    /// <param name="age">Of the oldest running request, in budgets.</param>
    private double OwnPlaces(MonotonicTime now, double age) =>
        Math.Min(Math.Min(MostOfOwn, EndedAt(now)), 4 / (age * age));

    private double EndedAt(MonotonicTime now) => _ended.Count * Math.Exp(-((now - _ended.At) / Memory));

    private Caller CallerOf(Ticket ticket) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_callers, ticket.Caller, out _) ??= new Caller();

    private void PassTurn(Caller caller)
    {
        if (caller.Turn.List is not null)
        {
            _turns.Remove(caller.Turn);
            _turns.AddLast(caller.Turn);
        }
    }

    private void Dequeue(Caller caller, Ticket ticket)
    {
        caller.Waiting.Remove(ticket.PlaceInRoute);
        Waiting--;
        if (caller.Waiting.Count == 0)
        {
            _turns.Remove(caller.Turn);
        }
    }

    private sealed class Caller
    {
        public Caller() => Turn = new LinkedListNode<Caller>(this);

        public LinkedListNode<Caller> Turn { get; }

        public LinkedList<Ticket> Waiting { get; } = [];

        public int Running { get; set; }
    }
}
