using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Collections;

/// <summary>
/// The items of the maps and lists that entities own. The entity's row names its collections, and its one version covers them. A collection that is
/// dropped leaves the row at once, and its items go a page at a time. See docs/design/call-path.md.
/// </summary>
internal static class ItemRows
{
    private const int SweptRows = 1024;
    private const int SweptBytes = 1024 * 1024;

    public static void Apply(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, EntityRow row, CollectionEdits edits)
    {
        CollectionRow? collection = row.Collections.FirstOrDefault(each => each.Name == edits.Name);
        if (collection is not null && edits.Clears)
        {
            row.Collections.Remove(collection);
            Drop(tables, entity, collection);
            collection = null;
        }

        if (edits.Items.Count == 0)
        {
            return;
        }

        if (collection is null)
        {
            collection = new CollectionRow { Name = edits.Name, IsList = edits.IsList, Id = tables.Tick(context.Time) };
            row.Collections.Add(collection);
        }

        foreach (Item item in edits.Items)
        {
            byte[] key = KeyOf(entity, collection.Id, item.Key.Span);
            if (item.Value.IsEmpty)
            {
                collection.Count -= tables.Store.Delete(key) ? 1 : 0;
            }
            else
            {
                collection.Count += tables.Store.PutOwned(key, item.Value.ToByteArray()) ? 1 : 0;
            }
        }

        if (collection.Count == 0)
        {
            row.Collections.Remove(collection);
        }
    }

    public static void DropAll(EntityTables tables, ReadOnlySpan<byte> entity, EntityRow row)
    {
        foreach (CollectionRow collection in row.Collections)
        {
            Drop(tables, entity, collection);
        }

        row.Collections.Clear();
    }

    public static ItemPage Read(EntityTables tables, ReadOnlySpan<byte> entity, ReadItems read)
    {
        var page = new ItemPage { Version = tables.Rows.ReadHead(entity).Version };
        byte[] from = KeyOf(entity, read.Collection, read.From.Span);
        if (read.Limit == 0)
        {
            if (tables.Store.TryGet(from, out ReadOnlyMemory<byte> value))
            {
                page.Items.Add(new Item { Key = read.From, Value = UnsafeByteOperations.UnsafeWrap(value) });
            }

            return page;
        }

        int prefixBytes = from.Length - read.From.Length;
        StoreCursor cursor = tables.Store.Scan(from, EndOf(entity, read.Collection));
        for (int bytes = 0; !page.HasMore && cursor.MoveNext(); bytes += cursor.Value.Length)
        {
            page.HasMore = page.Items.Count == read.Limit || bytes >= EntityQueries.PageBytes;
            if (!page.HasMore)
            {
                page.Items.Add(new Item { Key = ByteString.CopyFrom(cursor.Key[prefixBytes..]), Value = ByteString.CopyFrom(cursor.Value) });
            }
        }

        return page;
    }

    public static IEnumerable<Item> ReadAll(EntityTables tables, ByteString entity, CollectionRow collection)
    {
        var read = new ReadItems { Collection = collection.Id, Limit = EntityRequests.MaxPageRows };
        while (Read(tables, entity.Span, read).Items is [.., var last] items)
        {
            foreach (Item item in items)
            {
                yield return item;
            }

            read.From = ByteString.CopyFrom([.. last.Key.Span, 0]);
        }
    }

    /// <summary>Deletes a page of the items of dropped collections. A row says where to go on, so that no scan passes the deleted keys.</summary>
    public static void SweepStep(EntityTables tables)
    {
        int rowsLeft = SweptRows;
        int bytesLeft = SweptBytes;
        while (rowsLeft > 0 && bytesLeft > 0 && tables.DroppedCollections.TakeFirst() is ({ } dropped, { } from))
        {
            StoreCursor cursor = tables.Store.Scan(from, EndOf(EntityKeys.EntityOf(dropped), EntityKeys.TimeOf(dropped)));
            List<(byte[] Key, int Bytes)> rows = [];
            bool hasMore;
            while ((hasMore = cursor.MoveNext()) && rowsLeft > 0 && bytesLeft > 0)
            {
                rows.Add((cursor.Key.ToArray(), cursor.Value.Length));
                rowsLeft--;
                bytesLeft -= cursor.Value.Length;
            }

            rows.ForEach(row => tables.Store.Remove(row.Key, row.Bytes));
            rowsLeft--;
            if (hasMore)
            {
                tables.DroppedCollections.Add(dropped, rows[^1].Key);
            }
        }
    }

    private static void Drop(EntityTables tables, ReadOnlySpan<byte> entity, CollectionRow collection) =>
        tables.DroppedCollections.Add(EntityKeys.Timed(EntityTable.DroppedCollections, collection.Id, entity), KeyOf(entity, collection.Id, []));

    private static byte[] KeyOf(ReadOnlySpan<byte> entity, ulong collection, ReadOnlySpan<byte> key) =>
        EntityKeys.Owned(EntityTable.Items, entity, [.. SortableNumber.Bytes((long)collection), .. key]);

    private static byte[] EndOf(ReadOnlySpan<byte> entity, ulong collection) => KeyBounds.After(KeyOf(entity, collection, []));
}
