using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Core.Time;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Clients;

/// <summary>Passes the operations of simulated clients through the shipped <see cref="AdmissionRule"/>, as the requests of one route.</summary>
internal sealed class SimulatedRoute(EventQueue events)
{
    private readonly AdmissionRule _rule = new(new RouteLimit(new AllRoutes(AdmissionRule.DefaultBudget)));
    private bool _isTicking;

    private MonotonicTime Now => new(events.Now.Microseconds);

    /// <exception cref="OverloadedException">The operation was refused, and has not begun.</exception>
    public async Task RunAsync(Func<Task> operation)
    {
        var decided = new TaskCompletionSource();
        var ticket = new Ticket { Decided = decided.SetResult };
        _rule.Arrive(ticket, Now);
        if (ticket.State == TicketState.Waiting)
        {
            Decide();
            await decided.Task.ConfigureAwait(false);
        }

        if (ticket.State == TicketState.Refused)
        {
            throw new OverloadedException("admission has refused the operation.", AdmissionRule.DefaultBudget);
        }

        bool isAnswered = true;
        try
        {
            await operation().ConfigureAwait(false);
        }
        catch (RequestException failure) when (failure is RequestTimedOutException or OutcomeUnknownException)
        {
            isAnswered = false;
            throw;
        }
        finally
        {
            _rule.End(ticket, Now, Now - ticket.Began, isAnswered);
            Decide();
        }
    }

    private void Decide()
    {
        while (_rule.Decide(Now) is { } ticket)
        {
            events.Plan(events.Now, ticket.Decided!);
        }

        if (_rule.HasWaiting && !_isTicking)
        {
            _isTicking = true;
            events.Plan(events.Now + _rule.Tick, () =>
            {
                _isTicking = false;
                Decide();
            });
        }
    }
}
