using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos.Streams;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>
/// Finds the consumers of a shard that are furthest behind. It runs on the replica's loop and their number has no limit, so each call looks only at the
/// slowest so far and at the next page of the others. It is no part of the replicated state.
/// </summary>
internal sealed class SlowestConsumers(StateStore store)
{
    private const int MaxKept = 32;

    private byte[][] _slowest = [];
    private byte[] _next = [.. StreamKeys.Consumers];

    /// <summary>The slowest comes first.</summary>
    public ConsumerLag[] Read(string space, int pageSize)
    {
        var tables = new StreamTables(store);
        List<(byte[] Key, ConsumerLag Lag)> found = [];
        foreach (byte[] key in _slowest.Concat(NextPage(pageSize)))
        {
            if (store.TryGet(key, out ReadOnlyMemory<byte> value))
            {
                ConsumerRecord consumer = ConsumerRecord.Parser.ParseFrom(value.Span);
                ReadOnlySpan<byte> stream = StreamKeys.StreamOf(key);
                found.Add((key, new ConsumerLag(space, Encoding.UTF8.GetString(stream), consumer.Name.ToStringUtf8(), tables.HeadOf(stream).LastSequence - consumer.Position)));
            }
        }

        found = [.. found.DistinctBy(each => each.Lag).OrderByDescending(each => each.Lag.Events).Take(MaxKept)];
        _slowest = [.. found.Select(each => each.Key)];
        return [.. found.Select(each => each.Lag)];
    }

    private List<byte[]> NextPage(int size)
    {
        List<byte[]> keys = [];
        for (StoreCursor cursor = store.Scan(_next, StreamKeys.After(StreamKeys.Consumers)); cursor.MoveNext();)
        {
            if (keys.Count == size)
            {
                _next = cursor.Key.ToArray();
                return keys;
            }

            keys.Add(cursor.Key.ToArray());
        }

        _next = [.. StreamKeys.Consumers];
        return keys;
    }
}
