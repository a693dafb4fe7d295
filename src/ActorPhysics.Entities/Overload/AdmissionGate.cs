using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Entities.Overload;

/// <summary>The shell of an <see cref="AdmissionRule"/>: it tells the time, and wakes the requests that wait. Thread-safe.</summary>
internal sealed class AdmissionGate
{
    // Of all gates of the service.
    private readonly Lock _gate;
    private readonly string _route;
    private readonly AdmissionRule _rule;
    private readonly TimeProvider _clock;
    private readonly long _start;
    private bool _isTicking;

    /// <param name="route">Labels the metrics.</param>
    private AdmissionGate(string route, IRunningLimit limit, Lock gate, TimeProvider clock, long start)
    {
        _gate = gate;
        _route = route;
        _rule = new AdmissionRule(limit);
        _clock = clock;
        _start = start;
    }

    public static TimeSpan DefaultBudget => AdmissionRule.DefaultBudget;

    private MonotonicTime Now => default(MonotonicTime) + _clock.GetElapsedTime(_start);

    /// <summary>Returns what makes the gates of one service's routes, from the name and the first request of each.</summary>
    public static Func<string, Visit, AdmissionGate> FactoryFor(TimeSpan budget, TimeProvider clock)
    {
        var routes = new AllRoutes(budget);
        var gate = new Lock();
        long start = clock.GetTimestamp();
        return (route, first) => new AdmissionGate(route, new RouteLimit(routes) { OnlyQueries = first.HasOnlyQueried }, gate, clock, start);
    }

    /// <summary>Returns a gate for the requests of this route that go to one hot entity.</summary>
    public AdmissionGate SplitOff()
    {
        lock (_gate)
        {
            _rule.ForgetRunning(Now);
            return new AdmissionGate(_route, new HotEntityLimit(_rule.Limit.Budget), _gate, _clock, _start);
        }
    }

    /// <summary>Returns whether the request may run, in which case <see cref="Leave"/> must follow.</summary>
    /// <param name="left">Cancelled when the caller has left.</param>
    public ValueTask<bool> EnterAsync(Visit visit, CancellationToken left)
    {
        TaskCompletionSource decided;
        lock (_gate)
        {
            _rule.Arrive(visit.Ticket, Now);
            if (visit.Ticket.State == TicketState.Running)
            {
                return new(true);
            }

            decided = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            visit.Ticket.Decided = () => decided.TrySetResult();
            if (visit.Ticket.State == TicketState.Refused)
            {
                decided.SetResult();
            }
            else if (!_isTicking)
            {
                _isTicking = true;
                _ = TickAsync();
            }
        }

        return WaitAsync(visit, decided.Task, left);
    }

    /// <inheritdoc cref="AdmissionRule.End" path="/param"/>
    public void Leave(Visit visit, TimeSpan? took, bool isAnswered)
    {
        lock (_gate)
        {
            if (took is not null && _rule.Limit is RouteLimit limit)
            {
                limit.OnlyQueries = visit.HasOnlyQueried;
            }

            MonotonicTime now = Now;
            _rule.End(visit.Ticket, now, took, isAnswered);
            WakeDecided(now);
        }
    }

    private async ValueTask<bool> WaitAsync(Visit visit, Task decided, CancellationToken left)
    {
        visit.HasQueued = true;
        await decided.WaitAsync(left).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (left.IsCancellationRequested)
        {
            Leave(visit, took: null, isAnswered: false);
        }

        TicketState state = visit.Ticket.State;
        ClientMetrics.Queued(_route, state switch { TicketState.Running => "admitted", TicketState.Refused => "refused", _ => "left" });
        return state == TicketState.Running;
    }

    private async Task TickAsync()
    {
        for (bool goesOn = true; goesOn;)
        {
            await Task.Delay(_rule.Tick, _clock).ConfigureAwait(false);
            lock (_gate)
            {
                WakeDecided(Now);
                goesOn = _isTicking = _rule.HasWaiting;
            }
        }
    }

    private void WakeDecided(MonotonicTime now)
    {
        while (_rule.Decide(now) is { } ticket)
        {
            ticket.Decided!();
        }
    }
}
