using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Entities.Server.Machine.Feed;

/// <summary>
/// How far the feed of changes is trimmed. A watch of a quiet shard has an old position, which the cliff of a busy one must not end when the two
/// merge. So each range keeps its own cliff, until the feed is trimmed past the merge. Invariant: a type's ranges cover all keys, if it has any.
/// </summary>
internal static class FeedCliffs
{
    /// <summary>The clock of the newest change that has left the feed near an entity.</summary>
    public static ulong Of(TypeRow type, ReadOnlySpan<byte> entity) => Find(type, entity)?.TrimmedThrough ?? type.TrimmedThrough;

    public static ulong Of(TypeRow type, KeyRange range) => Within(type, range).Max(cliff => (ulong?)cliff.TrimmedThrough) ?? type.TrimmedThrough;

    public static void NoteTrimmed(EntityTables tables, ReadOnlySpan<byte> entity, ulong clock)
    {
        TypeRow type = tables.ChangeType(entity);
        type.TrimmedThrough = Math.Max(type.TrimmedThrough, clock);
        if (tables.Catalog.HasMergedAt && clock > tables.Catalog.MergedAt)
        {
            tables.Catalog.ClearMergedAt();
            foreach (TypeRow each in tables.Catalog.Rows)
            {
                each.Cliffs.Clear();
            }
        }
        else if (Find(type, entity) is { } cliff)
        {
            cliff.TrimmedThrough = Math.Max(cliff.TrimmedThrough, clock);
        }
    }

    /// <summary>Call after the clocks were joined, and before the catalogs are.</summary>
    public static void Join(EntityTables tables, Catalog arriving, KeyRange range)
    {
        KeyRange? below = range.From is { } first ? KeyRange.TryCreate(null, first) : null;
        KeyRange? above = range.To is { } end ? KeyRange.TryCreate(end, null) : null;
        tables.ChangeCatalog().MergedAt = tables.Clock;
        foreach (TypeRow type in tables.Catalog.Rows.UnionBy(arriving.Rows, row => row.Name).ToArray())
        {
            TypeRow own = tables.ChangeType(type);
            TypeRow other = arriving.Rows.FirstOrDefault(row => row.Name == type.Name) ?? new TypeRow();
            RangeCliff[] joined = [.. Within(own, below), .. Within(other, range), .. Within(own, above)];
            own.Cliffs.Clear();
            own.Cliffs.Add(joined);
        }
    }

    private static IEnumerable<RangeCliff> Within(TypeRow type, KeyRange? range) =>
        from cliff in type.Cliffs.DefaultIfEmpty(new RangeCliff { TrimmedThrough = type.TrimmedThrough })
        let shared = range?.Intersect(RangeOf(cliff))
        where shared is not null
        select new RangeCliff { Range = SpaceMapping.ToMessage(shared.Value), TrimmedThrough = cliff.TrimmedThrough };

    private static RangeCliff? Find(TypeRow type, ReadOnlySpan<byte> entity)
    {
        ReadOnlySpan<byte> place = EntityEnvelope.PlaceOf(entity);
        for (int i = 0; i < type.Cliffs.Count; i++)
        {
            KeyRange range = RangeOf(type.Cliffs[i]);
            if (range.Contains(range.Fits(ShardingKind.Hash) ? ShardingKind.Hash : ShardingKind.Ordered, place))
            {
                return type.Cliffs[i];
            }
        }

        return null;
    }

    private static KeyRange RangeOf(RangeCliff cliff) => SpaceMapping.TryFromMessage(cliff.Range, out KeyRange range) ? range : KeyRange.All;
}
