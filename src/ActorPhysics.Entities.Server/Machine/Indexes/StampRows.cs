using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Indexes;

/// <summary>The index on each state's <see cref="StateStamp"/>. Invariant: a type's counts are those of its rows in this index.</summary>
internal static class StampRows
{
    private const int MaxOutdatedBytes = 512 * 1024;

    private static readonly byte[] Name = Encoding.UTF8.GetBytes(StateStamp.IndexName);

    /// <summary>Types without indexes and migration steps have no stamps, and do not pay for the index.</summary>
    public static bool AreWantedBy(Commit commit) =>
        commit.Outcomes.Count == 0 || commit.Indexes.Count + commit.OrderedIndexes.Count > 0
        || StateStamp.Of(commit.Outcomes[^1].State.Span).Length > 0;

    /// <param name="before">Empty if the entity is new, or is being indexed for the first time.</param>
    public static void Update(EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        byte[] old = StateStamp.Of(before);
        byte[] current = StateStamp.Of(after);
        if (before.IsEmpty == after.IsEmpty && old.AsSpan().SequenceEqual(current))
        {
            return;
        }

        if (!before.IsEmpty && tables.Store.Delete(EntityKeys.Index(Name, old, entity)))
        {
            Count(tables.ChangeType(entity), old, -1);
        }

        if (!after.IsEmpty && !IsIndexed(tables, entity, current))
        {
            tables.Store.Put(EntityKeys.Index(Name, current, entity), []);
            Count(tables.ChangeType(entity), current, 1);
        }
    }

    /// <summary>Counts one state again, after the counts were cleared.</summary>
    public static void Recount(EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> state)
    {
        TypeRow type = tables.ChangeType(entity);
        byte[] stamp = StateStamp.Of(state);
        if (IndexValues.FindIndex(type, StateStamp.IndexName) is { } index && (index.BuildFrom.IsEmpty || IsIndexed(tables, entity, stamp)))
        {
            Count(type, stamp, 1);
        }
    }

    /// <summary>Counts a row of the table of indexes, if it belongs to this one.</summary>
    public static void CountRow(EntityTables counts, ReadOnlySpan<byte> key, int change)
    {
        ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
        ReadOnlySpan<byte> nameAndValue = key[(1 + sizeof(ushort))..^entity.Length];
        if (nameAndValue.StartsWith(Name) && nameAndValue[Name.Length] == 0)
        {
            Count(counts.ChangeType(entity), nameAndValue[(Name.Length + 1)..].ToArray(), change);
        }
    }

    public static void Count(TypeRow type, byte[] stamp, long change)
    {
        if (type.Stamps.FirstOrDefault(each => each.Stamp.Span.SequenceEqual(stamp)) is not { } row)
        {
            row = new StampRow { Stamp = ByteString.CopyFrom(stamp) };
            type.Stamps.Add(row);
        }

        row.States += change;
        if (row.States == 0)
        {
            type.Stamps.Remove(row);
        }
    }

    /// <summary>
    /// Adds the states with the scan's outdated stamps to the page, in the order of their keys. If they are too many, it adds the next slice of
    /// them, or none for a reader that takes no slices.
    /// </summary>
    public static void ReadOutdated(EntityTables tables, Scan scan, ScanPage page)
    {
        if (scan.OutdatedStamps.Count == 0 || !page.HasAllStamps)
        {
            return;
        }

        int bytes = 0;
        foreach (byte[] entity in ListOutdated(tables, scan, page))
        {
            if (page.Outdated.Count == EntityRequests.MaxPageRows || bytes >= MaxOutdatedBytes)
            {
                if (!scan.HasOutdatedAfter)
                {
                    page.Outdated.Clear();
                    return;
                }

                page.OutdatedThrough = page.Outdated[^1].Key;
                break;
            }

            page.Outdated.Add(EntityQueries.WithoutCallers(tables.RowOf(entity), entity));
            bytes += entity.Length + page.Outdated[^1].State.Length;
        }

        page.HasAllOutdated = true;
    }

    /// <summary>Whether the entity's state has one of the scan's outdated stamps.</summary>
    public static bool IsOutdated(EntityTables tables, Scan scan, ScanPage page, byte[] entity) =>
        OutdatedIn(scan, page).Any(stamp => IsIndexed(tables, entity, stamp.Span));

    private static IEnumerable<ByteString> OutdatedIn(Scan scan, ScanPage page) =>
        page.Stamps.Select(row => row.Stamp).Where(scan.OutdatedStamps.Contains);

    /// <summary>Merges the keys under the outdated stamps.</summary>
    private static IEnumerable<byte[]> ListOutdated(EntityTables tables, Scan scan, ScanPage page)
    {
        var next = new PriorityQueue<StoreCursor, byte[]>(Comparer<byte[]>.Create(static (one, other) => one.AsSpan().SequenceCompareTo(other)));
        byte[] from = scan.OutdatedAfter.Span.StartsWith(scan.Prefix.Span) ? [.. scan.OutdatedAfter.Span, 0] : scan.Prefix.ToByteArray();
        byte[] to = KeyBounds.After(scan.Prefix.Span);
        foreach (ByteString stamp in OutdatedIn(scan, page))
        {
            Advance(tables.Store.Scan(EntityKeys.Index(Name, stamp.Span, from), EntityKeys.Index(Name, stamp.Span, to)));
        }

        while (next.TryDequeue(out StoreCursor? cursor, out byte[]? entity))
        {
            yield return entity;
            Advance(cursor);
        }

        void Advance(StoreCursor cursor)
        {
            if (cursor.MoveNext())
            {
                next.Enqueue(cursor, EntityKeys.EntityOf(cursor.Key).ToArray());
            }
        }
    }

    private static bool IsIndexed(EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> stamp) =>
        tables.Store.TryGet(EntityKeys.Index(Name, stamp, entity), out _);
}
