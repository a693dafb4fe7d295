using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Calls;

namespace ActorPhysics.Entities.Moments;

/// <summary>Asks the shards for a time that is not before any write that they have acknowledged.</summary>
/// <param name="query">Any cheap query that every shard answers.</param>
internal sealed class ShardTimes(EntityCaller caller, byte[] query, TimeLimit deadline)
{
    // This moment is before the first entry of every log, and its refusal tells the log's time.
    private static readonly ReadLevel LongAgo = ReadLevel.At(new LogTime(ReadMoments.StepMs));
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <exception cref="RequestException">A shard did not answer in time.</exception>
    public async Task<LogTime> ReadLatestAsync(CancellationToken cancellation)
    {
        while (true)
        {
            IReadOnlyList<ShardAnswer> shards =
                await caller.Space.ReadShardsAsync(KeyRange.All, query, ReadLevel.Strong, deadline.Remaining, cancellation).ConfigureAwait(false);
            LogTime?[] times = await Task.WhenAll(shards.Select(shard => ReadTimeAsync(shard, cancellation))).ConfigureAwait(false);
            if (Array.TrueForAll(times, time => time is not null))
            {
                return times.Max().GetValueOrDefault();
            }

            if (deadline.IsPast)
            {
                throw new RequestTimedOutException("The shards did not tell their time.");
            }

            await caller.Runtime.DelayAsync(Pause, caller.Clock, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Null if the replica tells no time, or may lack something that the strong read has seen.</summary>
    private async Task<LogTime?> ReadTimeAsync(ShardAnswer strong, CancellationToken cancellation)
    {
        try
        {
            await caller.Space.ReadShardsAsync(strong.Range, query, LongAgo, deadline.Remaining, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (SnapshotLostException refused)
        {
            Coordinate needed = strong.Reply.Frontier;
            return refused.Frontier.Group == needed.Group && refused.Frontier.Index >= needed.Index ? refused.Refusal.Now : null;
        }
    }
}
