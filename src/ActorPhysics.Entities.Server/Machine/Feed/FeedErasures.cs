using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Feed;

/// <summary>
/// Turns the feed's entries of erased entities into deletions, so that a watcher who is behind sees no former state. The feed is ordered by time,
/// so an erasure leaves a note that hides its entries, and one pass serves all notes. Invariant: while there is a note, a pass is under way.
/// </summary>
internal static class FeedErasures
{
    // These decide replicated state, so they cannot change.
    private const int RowsPerStep = 1024;
    private const int BytesPerStep = 1024 * 1024;

    public static void Add(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity)
    {
        tables.Store.Put(NoteKeyOf(entity), SortableNumber.Bytes((long)tables.Tick(context.Time)));
        if (tables.ChangeCatalog().FeedPass is { } pass)
        {
            pass.Repeats = true;
            return;
        }

        BeginPass(tables);
        Step(tables, onlyErased: entity);
    }

    /// <summary>What an erasure did before <see cref="EntityVersions.Release05"/>.</summary>
    public static void EraseAtOnce(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        List<(byte[] Key, int Bytes)> entries = [];
        for (StoreCursor row = tables.Feed.From(tables.Feed.Earliest); row.MoveNext();)
        {
            if (!row.Value.IsEmpty && EntityKeys.EntityOf(row.Key).SequenceEqual(entity))
            {
                entries.Add((row.Key.ToArray(), row.Value.Length));
            }
        }

        entries.ForEach(entry => Blank(tables, entry.Key, entry.Bytes));
    }

    /// <summary>Whether the entry's entity was erased after it.</summary>
    public static bool Hides(EntityTables tables, ReadOnlySpan<byte> entry) => tables.Catalog.FeedPass is not null
        && tables.Store.TryGet(NoteKeyOf(EntityKeys.EntityOf(entry)), out ReadOnlyMemory<byte> erasedAt)
        && EntityKeys.TimeOf(entry) < BinaryPrimitives.ReadUInt64BigEndian(erasedAt.Span);

    /// <summary>Also takes the place of a pass that is under way.</summary>
    public static void BeginPass(EntityTables tables) =>
        tables.ChangeCatalog().FeedPass = new FeedPass { From = ByteString.CopyFrom(EntityKeys.Timed(EntityTable.Feed, 0)), Through = tables.Clock };

    /// <param name="onlyErased">Spares the lookups if one entity alone has a note.</param>
    public static void Step(EntityTables tables, ReadOnlySpan<byte> onlyErased = default)
    {
        if (tables.Catalog.FeedPass is null)
        {
            return;
        }

        FeedPass pass = tables.ChangeCatalog().FeedPass;
        if ((pass.From[0] == (byte)EntityTable.Feed && BlankPage(tables, pass, onlyErased)) || DropNotes(tables, pass))
        {
            return;
        }

        tables.Catalog.FeedPass = null;
        if (pass.Repeats)
        {
            BeginPass(tables);
            // The logs of versions without tombstones must give the same catalog as before.
            tables.Catalog.FeedPass!.Served = tables.Catalog.LastErasure == 0 ? 0 : pass.Through;
        }
    }

    /// <summary>Returns whether the feed has more for this pass.</summary>
    private static bool BlankPage(EntityTables tables, FeedPass pass, ReadOnlySpan<byte> onlyErased)
    {
        // No scan passes the entries that were trimmed.
        bool isTrimmed = EntityKeys.TimeOf(pass.From.Span) < tables.Feed.Earliest;
        StoreCursor row = isTrimmed ? tables.Feed.From(tables.Feed.Earliest) : tables.Store.Scan(pass.From.Span, [(byte)EntityTable.Feed + 1]);
        List<(byte[] Key, int Bytes)> hidden = [];
        int bytes = 0;
        bool hasMore = MoveNext();
        for (int rows = 0; hasMore && rows < RowsPerStep && bytes < BytesPerStep; rows++, hasMore = MoveNext())
        {
            bytes += row.Value.Length;
            if (!row.Value.IsEmpty && (onlyErased.IsEmpty ? Hides(tables, row.Key) : onlyErased.SequenceEqual(EntityKeys.EntityOf(row.Key))))
            {
                hidden.Add((row.Key.ToArray(), row.Value.Length));
            }
        }

        pass.From = ByteString.CopyFrom(hasMore ? row.Key : NoteKeyOf([]));
        hidden.ForEach(entry => Blank(tables, entry.Key, entry.Bytes));
        return hasMore;

        bool MoveNext() => row.MoveNext() && EntityKeys.TimeOf(row.Key) <= pass.Through;
    }

    /// <summary>Returns whether there are more notes to look at.</summary>
    private static bool DropNotes(EntityTables tables, FeedPass pass)
    {
        StoreCursor note = tables.Store.Scan(pass.From.Span, [(byte)EntityTable.ErasedInFeed + 1]);
        List<byte[]> served = [];
        bool hasMore = note.MoveNext();
        for (int rows = 0; hasMore && rows < RowsPerStep; rows++, hasMore = note.MoveNext())
        {
            if (BinaryPrimitives.ReadUInt64BigEndian(note.Value) <= pass.Through)
            {
                served.Add(note.Key.ToArray());
            }
        }

        pass.From = hasMore ? ByteString.CopyFrom(note.Key) : pass.From;
        served.ForEach(key => tables.Store.Remove(key, sizeof(ulong)));
        return hasMore;
    }

    private static void Blank(EntityTables tables, byte[] entry, int bytes)
    {
        tables.Store.Put(entry, []);
        tables.FeedBytes -= bytes;
        byte[] pastKey = PastStates.KeyOf(EntityKeys.EntityOf(entry), EntityKeys.TimeOf(entry));
        if (tables.Store.TryGet(pastKey, out ReadOnlyMemory<byte> past))
        {
            tables.FeedBytes -= ChangeFeed.CostOf(pastKey, past.Span);
            tables.Store.Delete(pastKey);
        }
    }

    private static byte[] NoteKeyOf(ReadOnlySpan<byte> entity) => [(byte)EntityTable.ErasedInFeed, .. entity];
}
