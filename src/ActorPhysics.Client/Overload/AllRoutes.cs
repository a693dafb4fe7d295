using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Overload;

/// <summary>What the routes of one service share, because they load the same cluster.</summary>
internal sealed class AllRoutes(TimeSpan budget)
{
    // Oldest first. A request that ends removes itself.
    private readonly LinkedList<Ticket> _recent = [];

    public TimeSpan Budget => budget;

    public CostlyRoute Costly { get; } = new();

    public void OnBegun(Ticket ticket) => _recent.AddLast(ticket.PlaceInService);

    /// <summary>Counts the running requests that have begun within the budget.</summary>
    public int CountRecent(MonotonicTime now)
    {
        while (_recent.First is { } oldest && now - oldest.Value.Began > budget)
        {
            _recent.RemoveFirst();
        }

        return _recent.Count;
    }
}
