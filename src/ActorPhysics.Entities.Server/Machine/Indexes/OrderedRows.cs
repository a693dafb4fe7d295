using System.IO.Hashing;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Indexes;

/// <summary>
/// The rows of ordered indexes. The store is read forwards only, so an entity has one row for each direction. A row's <em>position</em> is its
/// <see cref="SortKeys"/>, the entity's key and a zero. See docs/design/queries.md.
/// </summary>
internal static class OrderedRows
{
    // The table, the hash of the type and the index, and the direction.
    private const int HeadBytes = 1 + sizeof(ulong) + 1;

    private const int MaxOutdatedPassed = 2048;

    public static void Update(EntityTables tables, string index, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        byte[]? old = SortKeys.Of(index, before, out _);
        byte[]? current = SortKeys.Of(index, after, out _);
        if (old.AsSpan().SequenceEqual(current))
        {
            return;
        }

        foreach (bool isDescending in (ReadOnlySpan<bool>)[false, true])
        {
            if (old is not null)
            {
                tables.Store.Delete(KeyOf(index, old, entity, isDescending));
            }

            if (current is not null)
            {
                tables.Store.Put(KeyOf(index, current, entity, isDescending), []);
            }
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
        byte[] head = HeadOf(scan.Index, scan.Prefix.Span, range.IsDescending);
        StoreCursor cursor = tables.Store.Scan([.. head, .. range.From.Span], [.. head, .. range.To.Span]);
        for (int bytes = 0; cursor.MoveNext();)
        {
            if (page.Rows.Count == scan.Limit || bytes >= EntityQueries.PageBytes)
            {
                page.HasMore = true;
                return;
            }

            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(cursor.Key);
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
        byte[] head = HeadOf(index, prefix, isDescending: false);
        return tables.Store.Scan([.. head, .. from], [.. head, .. to]);
    }

    /// <summary>It ends with the length of the entity's key, by which a split finds that.</summary>
    private static byte[] KeyOf(string index, byte[] sortKey, ReadOnlySpan<byte> entity, bool isDescending) =>
        [.. HeadOf(index, entity, isDescending), .. SortKeys.PositionOf(sortKey, entity, isDescending),
            (byte)(entity.Length >> 8), (byte)entity.Length];

    private static byte[] HeadOf(string index, ReadOnlySpan<byte> entity, bool isDescending) =>
    [
        (byte)EntityTable.OrderedIndexes,
        .. XxHash64.Hash([.. EntityRequests.TypeOf(entity), .. Encoding.UTF8.GetBytes(index)]),
        (byte)(isDescending ? 1 : 0),
    ];
}
