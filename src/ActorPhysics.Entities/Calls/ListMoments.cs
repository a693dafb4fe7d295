using ActorPhysics.Client;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Entities.Calls;

/// <summary>Reads the pages of a list as of one moment. See docs/design/snapshot-reads.md.</summary>
internal static class ListMoments
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <summary>Reads at the first moment from this time on for which all shards can answer.</summary>
    /// <exception cref="RequestTimedOutException">None was found in time.</exception>
    public static async Task<T> ReadFirstAsync<T>(
        EntityCaller caller, LogTime latest, Func<ReadLevel, Task<T>> read, TimeLimit deadline, CancellationToken cancellation)
    {
        try
        {
            var run = new SnapshotRun(caller.Clock, deadline.Remaining);
            return await run.RunAsync(read, notBefore: latest, now: latest, cancellation).ConfigureAwait(false);
        }
        catch (SnapshotLostException refused)
        {
            throw new RequestTimedOutException($"No moment was found for which all shards can answer. {refused.Message}");
        }
    }

    /// <summary>Waits for a replica that has yet to reach the moment, or to learn the fate of a transaction before it.</summary>
    /// <exception cref="EntityException"><see cref="EntityFailure.Cliff"/>: the moment is no longer kept.</exception>
    public static async Task<T> ReadAgainAsync<T>(
        EntityCaller caller, LogTime moment, Func<ReadLevel, Task<T>> read, TimeLimit deadline, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await read(ReadLevel.At(moment)).ConfigureAwait(false);
            }
            catch (SnapshotLostException lost) when (moment < lost.Refusal.Since)
            {
                throw new EntityException(EntityFailure.Cliff, "The moment of this list is no longer kept. Start again at the first page.", lost);
            }
            catch (SnapshotLostException behind)
            {
                await caller.Runtime.DelayAsync(Pause, caller.Clock, cancellation).ConfigureAwait(false);
                if (deadline.IsPast)
                {
                    throw new RequestTimedOutException($"A replica has not caught up with the moment of this list. {behind.Message}");
                }
            }
        }
    }
}
