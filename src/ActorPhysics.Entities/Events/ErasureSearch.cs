using ActorPhysics.Client.Streams;

namespace ActorPhysics.Entities.Events;

/// <summary>How far a projection has looked for an <see cref="EarlyErasure"/>. Its next retry goes on from here.</summary>
/// <param name="Obstacle">The projection's position, the clock of the rejected event, and the cause. The search begins anew for another.</param>
/// <param name="Untried">The marks before <paramref name="ReadThrough"/> that are yet to be tried.</param>
internal sealed record ErasureSearch((ProjectionRow, ulong, string) Obstacle, FeedOffset ReadThrough, StoredEvent[] Untried)
{
    // It bounds how long a trial holds the projection's lock.
    private const int MarksPerTransaction = 64;

    /// <summary>The marks for the next transaction.</summary>
    public StoredEvent[] Next => [.. Untried.Take(MarksPerTransaction)];

    public bool NeedsMarks => Untried.Length < MarksPerTransaction;

    /// <param name="page">The next events of the feed. It is not empty.</param>
    public ErasureSearch With(List<StoredEvent> page, Predicate<StoredEvent> mayGoFirst) => this with
    {
        ReadThrough = page[^1].After,
        Untried = [.. Untried, .. page.Where(stored => stored.Row.Event.Name.Length == 0 && mayGoFirst(stored))],
    };

    public ErasureSearch Without(params StoredEvent[] tried) => this with { Untried = [.. Untried.Except(tried)] };
}
