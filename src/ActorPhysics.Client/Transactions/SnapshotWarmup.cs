using System.Collections.Concurrent;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Wire.Commands;

namespace ActorPhysics.Client.Transactions;

/// <summary>
/// Has all shards of a space keep their past before a transaction chooses its moment. A shard that starts only when it is first read cannot serve that moment.
/// Safety does not depend on this. Thread-safe.
/// </summary>
internal sealed class SnapshotWarmup(ITransactionCarrier carrier)
{
    // Waking every shard of a larger space would cost more than beginning a transaction again.
    private const int MaxShards = 64;

    // Well within the minute for which a group tracks writes.
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(20);

    private readonly ConcurrentDictionary<string, (ShardMap Map, TimeLimit Validity, Task Done)> _spaces = new(StringComparer.Ordinal);

    public async Task RunAsync(string space, CancellationToken cancellation)
    {
        ShardMap map = await carrier.MapOfAsync(space, isFresh: false, carrier.RequestTimeout, cancellation).ConfigureAwait(false);
        if (map.Shards.Length is 1 or > MaxShards)
        {
            return;
        }

        if (!_spaces.TryGetValue(space, out var last) || last.Map.Version != map.Version || last.Validity.IsPast)
        {
            _spaces[space] = last = (map, new TimeLimit(carrier.Clock, Interval), Task.WhenAll(map.Shards.Select(shard => TrackAsync(shard.Group))));
        }

        await last.Done.WaitAsync(cancellation).ConfigureAwait(false);
    }

    private async Task TrackAsync(GroupId group)
    {
        try
        {
            await carrier.OrderAsync(new PartAnchor("", group, default), CommandKind.TrackWrites, default, carrier.AttemptTimeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RequestException)
        {
            // The transaction may not need this shard.
        }
    }
}
