using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// Decides which requests of a service run, wait or are refused. It is pure: requests, the time and the signal of
/// <see cref="WaitMeter"/> go in, and decisions come out. See docs/design/overload.md.
/// </summary>
internal sealed class AdmissionRule(TimeSpan budget)
{
    public const int MaxWaiting = 16 * 1024;

    private const int FirstLimit = 4;
    private const int SharedCommit = 64;
    private const int ShortQueue = 256;
    private const int FewWaiting = 16;

    // Each waiting request holds a connection, and new ones cost more than refusals.
    private const int QueueInSurge = 64;

    public static readonly TimeSpan DefaultBudget = TimeSpan.FromMilliseconds(500);

    /// <summary>How often <see cref="Review"/> must be called while it <see cref="HasRequests"/>.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(25);

    // A request that makes no call for so long waits for something else, such as a change or another service.
    private static readonly TimeSpan LongestQuiet = Tick * 4;

    // Both have the oldest first. A request leaves the first once it has caused a refusal.
    private readonly LinkedList<Ticket> _waiting = [];
    private readonly LinkedList<Ticket> _running = [];
    private readonly LinkedList<RouteQueues> _turns = [];
    private readonly Queue<Ticket> _decided = [];

    private double _limit = FirstLimit;
    private int _mostRunning;
    private int _length;
    private int _callers;
    private MonotonicTime _slowUntil;
    private MonotonicTime _busyUntil;
    private MonotonicTime _shedsUntil;

    // Since when the oldest request has been overdue, and how many waited or ran at that moment.
    private (MonotonicTime Since, int Callers)? _overdue;

    public bool HasRequests => _length + _running.Count > 0;

    /// <summary>Ready work should wait so long at most. A transaction meets dozens of such waits.</summary>
    private TimeSpan Target => budget / 64;

    public void Arrive(Ticket ticket, MonotonicTime now)
    {
        ticket.Since = now;
        _callers++;
        if ((_length == 0 && _running.Count < _limit) || ticket.Route.HasOwnRoom(ticket, now, budget))
        {
            Begin(ticket, now);
            return;
        }

        ticket.Route.Enqueue(ticket);
        _waiting.AddLast(ticket.Place);
        _length++;
        if (ticket.Route.Turn.List is null)
        {
            _turns.AddLast(ticket.Route.Turn);
        }

        // The refusals themselves lower the signal, so a surge ends only when the limit has outgrown it.
        if (_length > (now < _shedsUntil ? QueueInSurge : MaxWaiting))
        {
            // A request that has never waited is the cheapest to refuse.
            Ticket victim = VictimOf(ticket);
            Refuse(victim.Route == ticket.Route && victim.Caller == ticket.Caller ? ticket : victim, now);
        }
    }

    /// <summary>The request has ended, or its caller has left the queue.</summary>
    public void End(Ticket ticket, MonotonicTime now)
    {
        if (ticket.State is TicketState.Waiting or TicketState.Running or TicketState.Idle)
        {
            _callers--;
            Remove(ticket, TicketState.Ended, now);
            BeginWaiting(now);
        }
    }

    /// <param name="wait">The signal.</param>
    public void Review(MonotonicTime now, TimeSpan wait)
    {
        ChangeLimit(now, wait);
        _busyUntil = wait > Target ? now + budget : _busyUntil;
        FreeIdlePlaces(now);
        _mostRunning = _running.Count;
        BeginWaiting(now);
        if (IsOverloaded(now))
        {
            RefuseOverdue(now);
        }
    }

    /// <summary>Returns a request whose wait is over, and that now runs or is refused; null if there is none.</summary>
    public Ticket? TakeDecided() => _decided.TryDequeue(out Ticket? ticket) ? ticket : null;

    private void ChangeLimit(MonotonicTime now, TimeSpan wait)
    {
        // Other work, such as the JIT's, causes waits too. A few requests cannot end those, and share few commits.
        double room = 1 - (wait / (Target * Math.Clamp(SharedCommit / _limit, 1, 4)));
        if (room < 0)
        {
            _limit = Math.Max(1, Math.Min(_limit, _mostRunning) * Math.Max(0.9, 1 + (0.1 * room)));
            _slowUntil = now + (budget * 2);
            return;
        }

        // The signal lags, so the limit grows fast only while it is far from the target.
        double limit = now < _slowUntil
            ? _limit * (1 + (0.06 * room))
            : Math.Max(_limit, _mostRunning) * (1 + (0.3 * room * room * room));
        _limit = Math.Min(limit, Math.Max(FirstLimit, 2 * _mostRunning));
    }

    /// <summary>As in CoDel, a queue that drains is a burst, and only one that grows or stays is overload.</summary>
    private bool IsOverloaded(MonotonicTime now)
    {
        TimeSpan waited = now - (_waiting.First?.Value.Since ?? now);
        if (now >= _busyUntil || waited <= budget / 3)
        {
            _overdue = null;
            return false;
        }

        if (now < _shedsUntil)
        {
            return true;
        }

        (MonotonicTime since, int before) = _overdue ??= (now, _callers);
        if (now - since < budget / 2)
        {
            return false;
        }

        // Callers who await each answer slow down with the service. A short queue is that of a node that warms up.
        _overdue = (now, _callers);
        return _callers > 2 + (before * 1.02)
            ? _length > ShortQueue || waited > budget * 2
            : _callers >= before && waited > budget * 8;
    }

    /// <summary>Each overdue request causes one refusal, in the longest queue.</summary>
    private void RefuseOverdue(MonotonicTime now)
    {
        // Among a few requests, the longest queue need not be that of the flood.
        while (_waiting.First is { Value: var overdue }
            && now - overdue.Since > (_length > FewWaiting ? budget / 3 : budget * 2))
        {
            _waiting.RemoveFirst();
            Refuse(VictimOf(overdue), now);
        }
    }

    private void Refuse(Ticket victim, MonotonicTime now)
    {
        _callers--;
        Remove(victim, TicketState.Refused, now);
        _decided.Enqueue(victim);
        _shedsUntil = now + (budget * 2);
    }

    private Ticket VictimOf(Ticket waiting) =>
        _turns.MaxBy(static route => route.Waiting) is { } longest && longest.Waiting > waiting.Route.Waiting
            ? longest.OldestOfLongest(longest.Next)
            : waiting.Route.OldestOfLongest(waiting);

    /// <summary>A request that hangs, or waits for one in this very queue, must not keep its place.</summary>
    private void FreeIdlePlaces(MonotonicTime now)
    {
        for (LinkedListNode<Ticket>? place = _running.First; place is { Value: var ticket };)
        {
            place = place.Next;
            ticket.Calls?.KeepsOthersWaiting = _length > 0;
            ticket.Since = ticket.Calls?.TakeActivity() == false ? ticket.Since : now;
            if (now - ticket.Since > LongestQuiet || now - ticket.Began > budget * 10)
            {
                Remove(ticket, TicketState.Idle, now);
            }
        }
    }

    private void BeginWaiting(MonotonicTime now)
    {
        for (int passed = 0; passed < _turns.Count;)
        {
            RouteQueues route = _turns.First!.Value;
            _turns.RemoveFirst();
            _turns.AddLast(route.Turn);
            if (route.Next is var next && (_running.Count < _limit || route.HasOwnRoom(next, now, budget)))
            {
                LeaveQueue(next);
                Begin(next, now);
                _decided.Enqueue(next);
                passed = 0;
            }
            else
            {
                route.PassTurn();
                passed++;
            }
        }
    }

    private void Begin(Ticket ticket, MonotonicTime now)
    {
        ticket.Route.Begin(ticket);
        (ticket.State, ticket.Began, ticket.Since) = (TicketState.Running, now, now);
        _running.AddLast(ticket.Place);
        _mostRunning = Math.Max(_mostRunning, _running.Count);
    }

    private void Remove(Ticket ticket, TicketState end, MonotonicTime now)
    {
        if (ticket.State == TicketState.Waiting)
        {
            LeaveQueue(ticket);
            ticket.Route.Remove(ticket, now);
        }
        else if (ticket.State == TicketState.Running)
        {
            _running.Remove(ticket.Place);
            ticket.Route.Remove(ticket, now);
        }

        ticket.State = end;
    }

    /// <summary>Call it before the request leaves its route's queues.</summary>
    private void LeaveQueue(Ticket ticket)
    {
        ticket.Place.List?.Remove(ticket.Place);
        _length--;
        if (ticket.Route.Waiting == 1)
        {
            _turns.Remove(ticket.Route.Turn);
        }
    }
}
