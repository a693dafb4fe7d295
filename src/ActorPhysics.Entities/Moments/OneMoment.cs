using ActorPhysics.Client;
using ActorPhysics.Entities.Calls;

namespace ActorPhysics.Entities.Moments;

/// <summary>Computes one result from many reads, and begins again until they have all shown one moment.</summary>
internal static class OneMoment
{
    // A long read outlasts the timeout, which is for each of its batches.
    private const int FewestTries = 3;

    // The wait for a moment is as long as many short reads.
    private const int TriesOfPresent = 3;

    /// <summary>
    /// Reads the present if that does not change meanwhile, and otherwise a moment that the shards keep.
    /// </summary>
    /// <inheritdoc cref="Present.ConfirmAsync" path="/param"/>
    /// <inheritdoc cref="ReadPastAsync" path="/exception"/>
    public static async Task<T> ReadAsync<T>(
        EntityCaller caller, TimeSpan timeout, bool isPage, Func<IShardView, Task<T>> read,
        CancellationToken cancellation)
    {
        for (int tries = 1; ; tries++)
        {
            var present = new Present(caller);
            try
            {
                Task<T> result = read(present);
                await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

                // A failure such as "nothing matches" may come from a torn read too.
                if (result.Exception?.InnerException is not RequestException && !result.IsCanceled)
                {
                    await present.ConfirmAsync(isPage, new TimeLimit(caller.Clock, timeout), cancellation)
                        .ConfigureAwait(false);
                }

                return await result.ConfigureAwait(false);
            }
            catch (EntityException moved) when (moved.Failure == EntityFailure.Cliff)
            {
                if (present.IsLong || tries == TriesOfPresent)
                {
                    return await ReadPastAsync(caller, timeout, read, cancellation).ConfigureAwait(false);
                }
            }
        }
    }

    /// <exception cref="RequestTimedOutException">Each moment was lost before the read had ended.</exception>
    public static async Task<T> ReadPastAsync<T>(
        EntityCaller caller, TimeSpan timeout, Func<IShardView, Task<T>> read, CancellationToken cancellation)
    {
        var patience = new TimeLimit(caller.Clock, timeout);
        for (int tries = 1; ; tries++)
        {
            try
            {
                var deadline = new TimeLimit(caller.Clock, timeout);
                Moment moment = await Moment.TakeAsync(caller, deadline, cancellation).ConfigureAwait(false);
                return await read(moment).ConfigureAwait(false);
            }
            catch (EntityException lost) when (lost.Failure == EntityFailure.Cliff)
            {
                if (tries >= FewestTries && patience.IsPast)
                {
                    throw new RequestTimedOutException($"The read has begun {tries} times. {lost.Message}");
                }
            }
        }
    }
}
