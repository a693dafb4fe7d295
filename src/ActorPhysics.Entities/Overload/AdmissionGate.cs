using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Entities.Overload;

/// <summary>
/// The shell of an <see cref="AdmissionRule"/>: it tells the time and the signal, and wakes the requests that wait.
/// Thread-safe.
/// </summary>
/// <param name="signal">Null for that of this process.</param>
internal sealed class AdmissionGate(TimeSpan budget, TimeProvider clock, Func<TimeSpan>? signal = null)
{
    private static readonly WaitProbe Pool = new(
        WaitMeter.OfProcess,
        static probe => ThreadPool.UnsafeQueueUserWorkItem(static each => each.Arrive(), probe, preferLocal: false));

    private readonly Lock _gate = new();
    private readonly AdmissionRule _rule = new(budget);
    private readonly long _start = clock.GetTimestamp();
    private bool _isTicking;

    public static TimeSpan DefaultBudget => AdmissionRule.DefaultBudget;

    private MonotonicTime Now => default(MonotonicTime) + clock.GetElapsedTime(_start);

    /// <summary>Returns whether the request may run, in which case <see cref="Leave"/> must follow.</summary>
    /// <param name="left">Cancelled when the caller has left.</param>
    public ValueTask<bool> EnterAsync(Visit visit, GatedRoute route, string caller, CancellationToken left)
    {
        Pool.Poke();
        Ticket ticket = visit.Ticket = new Ticket(route.Queues, caller, visit.Calls);
        Task decided = Task.CompletedTask;
        lock (_gate)
        {
            _rule.Arrive(ticket, Now);
            if (!_isTicking)
            {
                _isTicking = true;
                using AsyncFlowControl unowned = ExecutionContext.SuppressFlow();
                _ = TickAsync();
            }

            if (ticket.State == TicketState.Running)
            {
                return new(true);
            }

            if (ticket.State == TicketState.Waiting)
            {
                var source = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                ticket.Decided = () => source.TrySetResult();
                decided = source.Task;
            }

            WakeDecided();
        }

        return WaitAsync(visit, route, decided, left);
    }

    public void Leave(Visit visit)
    {
        if (visit.Ticket is { } ticket)
        {
            lock (_gate)
            {
                _rule.End(ticket, Now);
                WakeDecided();
            }
        }
    }

    private async ValueTask<bool> WaitAsync(Visit visit, GatedRoute route, Task decided, CancellationToken left)
    {
        await decided.WaitAsync(left).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (left.IsCancellationRequested)
        {
            Leave(visit);
            route.Count("left");
            return false;
        }

        bool mayRun = visit.Ticket!.State != TicketState.Refused;
        route.Count(mayRun ? "admitted" : "refused");
        return mayRun;
    }

    private async Task TickAsync()
    {
        for (bool goesOn = true; goesOn;)
        {
            await Task.Delay(AdmissionRule.Tick, clock).ConfigureAwait(false);
            Pool.Poke();
            lock (_gate)
            {
                _rule.Review(Now, signal?.Invoke() ?? WaitMeter.OfProcess.Longest);
                WakeDecided();
                goesOn = _isTicking = _rule.HasRequests;
            }
        }
    }

    private void WakeDecided()
    {
        while (_rule.TakeDecided() is { } ticket)
        {
            ticket.Decided?.Invoke();
        }
    }
}
