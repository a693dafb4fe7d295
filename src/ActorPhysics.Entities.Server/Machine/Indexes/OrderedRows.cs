using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Indexes;

/// <summary>
/// The rows of ordered indexes. The store is read forwards only, so an entity has one row for each direction. A row's <em>position</em> is its
/// <see cref="SortKeys"/>, the entity's key and a zero. An entity in a partition has two more, for queries of that
/// partition alone. See docs/design/queries.md.
/// </summary>
internal static class OrderedRows
{
    // The table, the hash of the type or scope with the index, and the direction.
    private const int HeadBytes = 1 + sizeof(ulong) + 1;

    private const int MaxOutdatedPassed = 2048;

    public static void Update(
        EntityTables tables, IndexRow index, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> before,
        ReadOnlySpan<byte> after)
    {
        byte[]? old = SortKeys.Of(index.Member, before, out _);
        byte[]? current = SortKeys.Of(index.Member, after, out _);
        if (old.AsSpan().SequenceEqual(current))
        {
            return;
        }

        Move(tables, index, EntityRequests.TypeOf(entity), entity, old, current);
        if (EntityEnvelope.ScopeOf(entity) is { IsEmpty: false } scope)
        {
            Move(tables, index, scope, entity, old, current);
        }
    }

    /// <summary>Adds the entities of the scan's range to the page.</summary>
    public static void Read(EntityTables tables, Scan scan, ScanPage page)
    {
        PositionRange range = scan.Range;
        if (range.From.Span.SequenceCompareTo(range.To.Span) >= 0)
        {
            return;
        }

        int passed = 0;
        ReadOnlySpan<byte> scope = EntityEnvelope.ScopeOf(scan.Prefix.Span);
        byte[] head =
            HeadOf(scan.Index, scope.IsEmpty ? EntityRequests.TypeOf(scan.Prefix.Span) : scope, range.IsDescending);
        StoreCursor cursor = tables.Store.Scan([.. head, .. range.From.Span], [.. head, .. range.To.Span]);
        for (int bytes = 0; cursor.MoveNext();)
        {
            if (page.Rows.Count == scan.Limit || bytes >= EntityQueries.PageBytes)
            {
                page.HasMore = true;
                return;
            }

            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(cursor.Key);
            if (!entity.StartsWith(scope))
            {
                // Its partition has the same hash.
                continue;
            }

            if (page.HasAllOutdated && StampRows.IsOutdated(tables, scan, page, entity.ToArray()))
            {
                if (++passed > MaxOutdatedPassed)
                {
                    // The index is of no use here, so the reader goes through the states.
                    page.HasAllOutdated = false;
                    return;
                }

                continue;
            }

            EntityRow row = EntityQueries.WithoutCallers(range.OmitsStates ? new EntityRow() : tables.RowOf(entity), entity);
            row.Position = ByteString.CopyFrom(cursor.Key[HeadBytes..^sizeof(ushort)]);
            page.Rows.Add(row);
            bytes += cursor.Key.Length + row.State.Length;
        }
    }

    /// <summary>Walks up an index, between two positions.</summary>
    public static StoreCursor Between(EntityTables tables, string index, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        byte[] head = HeadOf(index, EntityRequests.TypeOf(prefix), isDescending: false);
        return tables.Store.Scan([.. head, .. from], [.. head, .. to]);
    }

    /// <param name="owner">The type, or a scope.</param>
    private static void Move(
        EntityTables tables, IndexRow index, ReadOnlySpan<byte> owner, ReadOnlySpan<byte> entity, byte[]? old,
        byte[]? current)
    {
        foreach (bool isDescending in (ReadOnlySpan<bool>)[false, true])
        {
            byte[] head = HeadOf(index.Member, owner, isDescending);
            if (old is not null)
            {
                tables.Store.Delete(KeyOf(head, old, entity, isDescending));
            }

            // An entity has no rows but those of its state. Only a build can meet a state that has them already.
            if (current is not null && !index.BuildFrom.IsEmpty)
            {
                tables.Store.Put(KeyOf(head, current, entity, isDescending), []);
            }
            else if (current is not null)
            {
                tables.Store.Add(KeyOf(head, current, entity, isDescending), []);
            }
        }
    }

    /// <summary>It ends with the length of the entity's key, by which a split finds that.</summary>
    private static byte[] KeyOf(byte[] head, byte[] sortKey, ReadOnlySpan<byte> entity, bool isDescending) =>
        [.. head, .. SortKeys.PositionOf(sortKey, entity, isDescending), (byte)(entity.Length >> 8),
            (byte)entity.Length];

    private static byte[] HeadOf(string index, ReadOnlySpan<byte> owner, bool isDescending) =>
    [
        (byte)EntityTable.OrderedIndexes,
        .. XxHash64.Hash([.. owner, .. Encoding.UTF8.GetBytes(index)]),
        (byte)(isDescending ? 1 : 0),
    ];
}
