using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Time;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Clients;

/// <summary>Passes the operations of simulated clients through the shipped <see cref="AdmissionRule"/>, as the requests of one route.</summary>
/// <param name="signal">Null if nothing ever waits for a node.</param>
internal sealed class SimulatedRoute(EventQueue events, Func<TimeSpan>? signal = null)
{
    private readonly AdmissionRule _rule = new(AdmissionRule.DefaultBudget);
    private readonly RouteQueues _route = new();
    private bool _isTicking;

    private MonotonicTime Now => new(events.Now.Microseconds);

    /// <exception cref="OverloadedException">The operation was refused, and has not begun.</exception>
    public async Task RunAsync(Func<Task> operation)
    {
        var decided = new TaskCompletionSource();
        var ticket = new Ticket(_route, caller: "", calls: null) { Decided = decided.SetResult };
        _rule.Arrive(ticket, Now);
        bool waits = ticket.State != TicketState.Running;
        GoOn();
        if (waits)
        {
            await decided.Task.ConfigureAwait(false);
        }

        if (ticket.State == TicketState.Refused)
        {
            throw new OverloadedException("admission has refused the operation.", AdmissionRule.DefaultBudget);
        }

        try
        {
            await operation().ConfigureAwait(false);
        }
        finally
        {
            _rule.End(ticket, Now);
            GoOn();
        }
    }

    private void GoOn()
    {
        while (_rule.TakeDecided() is { } ticket)
        {
            events.Plan(events.Now, ticket.Decided!);
        }

        if (_rule.HasRequests && !_isTicking)
        {
            _isTicking = true;
            events.Plan(events.Now + AdmissionRule.Tick, () =>
            {
                _isTicking = false;
                _rule.Review(Now, signal?.Invoke() ?? TimeSpan.Zero);
                GoOn();
            });
        }
    }
}
