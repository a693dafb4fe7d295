using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Transactions;

/// <summary>
/// Takes the holds on several entities in one trip if they are free. Invariant: it waits for an entity only while it
/// holds none with a later key, so no two transactions wait for each other. See docs/design/entity-transactions.md.
/// </summary>
internal static class Holds
{
    private const double ShortestMs = 500;

    /// <summary>How long to hold, if the attempt before took this time.</summary>
    public static uint DurationMsAfter(TimeSpan attempt) => (uint)(ShortestMs + (4 * attempt.TotalMilliseconds));

    /// <param name="copies">In the order of their keys.</param>
    /// <param name="load">Loads and holds a copy. If told to yield, it may set <see cref="EntityCopy.HeldBy"/>.</param>
    public static async Task TakeAsync(
        EntityCaller caller, Hold hold, EntityCopy[] copies, Func<EntityCopy, bool, Task> load)
    {
        for (int next = 0; next < copies.Length;)
        {
            EntityCopy[] tried = next == copies.Length - 1
                ? []
                : [.. copies.Skip(next).TakeWhile(copy => caller.Shards.IsUpgraded(copy.Key))];
            await Task.WhenAll(tried.Select(copy => load(copy, true))).ConfigureAwait(false);
            int taken = tried.TakeWhile(static copy => !copy.HasYielded).Count();
            next += taken;
            if (next < copies.Length)
            {
                IEnumerable<Task> releases = tried[taken..].Where(static copy => copy.Row is not null)
                    .Select(copy => copy.GiveUpAsync(caller, hold));
                await Task.WhenAll([.. releases, load(copies[next++], false)]).ConfigureAwait(false);
            }
        }
    }
}
