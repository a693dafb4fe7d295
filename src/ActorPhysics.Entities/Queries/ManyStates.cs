using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>Reads the entities with given keys, in one request to each of their shards.</summary>
internal static class ManyStates
{
    // A larger query could not wait at a shard for an undecided transaction.
    private const int MaxKeyBytes = 12 * 1024;

    public static async Task<IReadOnlyDictionary<string, TState>> ReadAsync<TState>(
        EntityStates<TState> states, ByteString[] keys, CancellationToken cancellation)
        where TState : class
    {
        ReadGate gate = states.NewGate();
        foreach (ByteString key in keys)
        {
            await gate.RequireAsync(key, cancellation).ConfigureAwait(false);
        }

        await states.RequireKnownAsync(cancellation).ConfigureAwait(false);
        var shards = new EntityScan(states.Caller, states.Timeout) { View = states.View };
        Dictionary<ByteString, EntityRow> rows =
            (await ReadRowsAsync(shards, new Scan { Prefix = PrefixOf(states.Type, keys) }, keys, cancellation)
                .ConfigureAwait(false)).ToDictionary(static row => row.Key);
        var found = new OrderedDictionary<string, TState>(StringComparer.Ordinal);
        foreach (ByteString key in keys)
        {
            if (rows.TryGetValue(key, out EntityRow? row) && states.TryRead(key, row.State) is { } state)
            {
                found.Add(states.Type.IdOf(key), state);
            }
        }

        return found;
    }

    /// <param name="scan">Without its keys.</param>
    public static async Task<List<EntityRow>> ReadRowsAsync(
        EntityScan shards, Scan scan, ByteString[] keys, CancellationToken cancellation)
    {
        List<EntityRow> rows = [];
        int atOnce = Math.Min(EntityRequests.MaxPageRows, MaxKeyBytes / (keys.Max(static key => key.Length) + 3));
        foreach (ByteString[] some in keys.Order(EntityScan.KeyOrder).Chunk(atOnce))
        {
            for (ByteString? after = ByteString.Empty; after is not null;)
            {
                var rest = new Scan(scan) { Keys = { some }, After = after, Limit = some.Length };
                (List<EntityRow> more, after) = await shards.ReadAsync(rest, cancellation).ConfigureAwait(false);
                rows.AddRange(more);
            }
        }

        return rows;
    }

    private static ByteString PrefixOf(EntityType type, ByteString[] keys)
    {
        ByteString scope = ByteString.CopyFrom(EntityEnvelope.ScopeOf(keys[0].Span));
        return !scope.IsEmpty && Array.TrueForAll(keys, key => key.Span.StartsWith(scope.Span)) ? scope : type.Prefix;
    }
}
