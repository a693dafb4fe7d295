using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// Decides which requests of one route run, wait or are refused. It is pure: requests and time go in, and decisions come out. As in CoDel, a queue
/// that drains is a burst, and only one that stays beyond the budget is overload. See docs/design/overload.md.
/// </summary>
internal sealed class AdmissionRule(IRunningLimit limit)
{
    public const int MaxWaiting = 16 * 1024;

    private const int FewCallers = 256;

    public static readonly TimeSpan DefaultBudget = TimeSpan.FromMilliseconds(500);

    // Both have the oldest first.
    private readonly LinkedList<Ticket> _waiting = [];
    private readonly LinkedList<Ticket> _running = [];

    // Since when the first in the queue has been overdue, and the figures of that moment.
    private (MonotonicTime Since, int Length, int Callers)? _overdue;
    private MonotonicTime _shedsUntil;
    private MonotonicTime _judgesFrom;
    private long _begun;

    // The requests that wait or run, and the most since the queue was last empty.
    private int _callers;
    private int _mostCallers;

    public IRunningLimit Limit => limit;

    /// <summary>While it is true, <see cref="Decide"/> must also be called at every <see cref="Tick"/>.</summary>
    public bool HasWaiting => _waiting.Count > 0;

    public TimeSpan Tick => limit.Budget / 10;

    public void Arrive(Ticket ticket, MonotonicTime now)
    {
        ticket.Arrived = now;
        ticket.BegunBefore = _begun;
        limit.OnArrival();
        _callers++;
        _mostCallers = HasWaiting ? Math.Max(_mostCallers, _callers) : _callers;
        FreeOldPlaces(now);
        if (!HasWaiting && limit.TryBegin(ticket, _running.Count, now))
        {
            Run(ticket, now);
        }
        else if (_waiting.Count >= MaxWaiting)
        {
            ticket.State = TicketState.Refused;
            _callers--;
        }
        else
        {
            _waiting.AddLast(ticket.Place);
            limit.OnQueue(_waiting.First!.Value.Arrived, now, isShedding: now < _shedsUntil);
        }
    }

    /// <summary>The request has ended, or its caller has left the queue. <see cref="Decide"/> must follow.</summary>
    /// <param name="took">How long it has waited for the cluster; null if that says nothing about the load.</param>
    /// <param name="isAnswered">False if its caller has left, or its calls have timed out.</param>
    public void End(Ticket ticket, MonotonicTime now, TimeSpan? took, bool isAnswered)
    {
        TimeSpan queued = (ticket.State == TicketState.Running ? ticket.Began : now) - ticket.Arrived;
        if (!isAnswered && queued > limit.Budget)
        {
            limit.OnWaitedInVain(now);
        }

        if (ticket.State == TicketState.Running && ticket.Began >= _judgesFrom && took is { } time)
        {
            limit.OnEnded(ticket.Began, time, isAnswered, now, isShedding: now < _shedsUntil);
        }

        _callers -= ticket.State is TicketState.Waiting or TicketState.Running ? 1 : 0;
        ticket.Place.List?.Remove(ticket.Place);
        ticket.PlaceInService.List?.Remove(ticket.PlaceInService);
        ticket.State = TicketState.Ended;
    }

    /// <summary>Returns a request whose wait is over, and that now runs or is refused. Call it until it returns null.</summary>
    public Ticket? Decide(MonotonicTime now)
    {
        if (_waiting.First is not { Value: var first })
        {
            _overdue = null;
            return null;
        }

        FreeOldPlaces(now);
        limit.OnQueue(first.Arrived, now, isShedding: now < _shedsUntil);
        if (IsOverloaded(first, now))
        {
            _shedsUntil = now + (limit.Budget * 4);
            _waiting.RemoveFirst();
            first.State = TicketState.Refused;
            _callers--;
            return first;
        }

        if (!limit.TryBegin(first, _running.Count, now))
        {
            return null;
        }

        _waiting.RemoveFirst();
        Run(first, now);
        return first;
    }

    /// <summary>The running requests turn out to wait for one hot entity, so they must not count against the others.</summary>
    public void ForgetRunning(MonotonicTime now)
    {
        _running.Clear();
        _judgesFrom = now;
    }

    private bool IsOverloaded(Ticket first, MonotonicTime now)
    {
        TimeSpan waited = now - first.Arrived;
        if (waited <= limit.Budget)
        {
            _overdue = null;

            // At the present rate the queue holds more than a budget of work. An earlier refusal then shortens the wait of those that run.
            return now < _shedsUntil && waited > limit.Budget / 2 && _waiting.Count > (_begun - first.BegunBefore) * (limit.Budget / waited);
        }

        if (now < _shedsUntil)
        {
            return true;
        }

        (MonotonicTime since, int length, int callers) = _overdue ??= (now, _waiting.Count, _mostCallers);
        if (!limit.IsProven || now - since < limit.Budget)
        {
            return false;
        }

        _overdue = null;
        bool drains = _waiting.Last!.Value.Arrived <= since || _waiting.Count < length * 0.9;

        // Callers who wait for each answer slow down with the service, as on a node that has just started.
        bool areSteady = _mostCallers <= Math.Min(FewCallers, callers * 1.05) && waited < limit.Budget * 3;
        return !drains && !areSteady;
    }

    private void Run(Ticket ticket, MonotonicTime now)
    {
        ticket.State = TicketState.Running;
        ticket.Began = now;
        _begun++;
        _running.AddLast(ticket.Place);
    }

    /// <summary>A request that takes far longer than the others waits for something else, which may be a request in this very queue.</summary>
    private void FreeOldPlaces(MonotonicTime now)
    {
        while (_running.First is { } oldest && now - oldest.Value.Began > limit.LongestHold)
        {
            _running.RemoveFirst();
        }
    }
}
