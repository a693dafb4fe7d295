namespace ActorPhysics.Entities.Server.Import;

/// <summary>
/// Keeps many requests under way. Unlike <see cref="Parallel"/> it takes no threads, so a simulation can run it.
/// </summary>
internal static class Concurrently
{
    /// <summary>After a fault it begins no more, and throws once the others have ended.</summary>
    public static async Task ForEachAsync<T>(IEnumerable<T> items, int atOnce, Func<T, Task> work)
    {
        Queue<Task> underWay = [];
        try
        {
            foreach (T item in items)
            {
                if (underWay.Count == atOnce)
                {
                    await underWay.Dequeue().ConfigureAwait(false);
                }

                underWay.Enqueue(work(item));
            }

            await Task.WhenAll(underWay).ConfigureAwait(false);
        }
        finally
        {
            await Task.WhenAll(underWay).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
