using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Indexes;

/// <summary>
/// Indexes on members of a state. The machine reads the values from the stored JSON, so a build that does not know an index still keeps it right.
/// </summary>
internal static class IndexRows
{
    private const int BuildStepRows = 512;
    private const int BuildStepBytes = 1024 * 1024;

    public static void Declare(EntityTables tables, ReadOnlySpan<byte> entity, string member)
    {
        if (IndexValues.FindIndex(tables.FindType(entity), member) is null)
        {
            TypeRow type = tables.ChangeType(entity);
            var declared = new IndexRow { Member = member, BuildFrom = ProgressOf(type, member) };
            if (IndexValues.FindAnyIndex(type, member) is { } dropped)
            {
                type.Indexes.Remove(dropped);
            }

            type.Indexes.Add(declared);
        }
    }

    /// <summary>Its rows go as they came, by a walk through the states.</summary>
    public static void Drop(EntityTables tables, ReadOnlySpan<byte> entity, string member)
    {
        if (IndexValues.FindIndex(tables.FindType(entity), member) is { } index)
        {
            index.IsDropped = true;
            index.BuildFrom = PrefixOf(tables.ChangeType(entity));
        }
    }

    public static void Update(EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        TypeRow? type = tables.FindType(entity);
        for (int i = 0; i < type?.Indexes.Count; i++)
        {
            Update(tables, type.Indexes[i], entity, before, type.Indexes[i].IsDropped ? [] : after);
        }
    }

    /// <summary>Null if every index is complete.</summary>
    public static IndexRow? NextToBuild(EntityTables tables)
    {
        for (int i = 0; i < tables.Catalog.Rows.Count; i++)
        {
            if (tables.Catalog.Rows[i].Indexes is { Count: > 0 } indexes && indexes.FirstOrDefault(static index => !index.BuildFrom.IsEmpty) is { } incomplete)
            {
                return incomplete;
            }
        }

        return null;
    }

    public static void BuildStep(EntityTables tables, IndexRow index)
    {
        TypeRow type = tables.ChangeType(index.BuildFrom.Span);
        StoreCursor cursor = tables.Store.Scan(EntityKeys.Row(index.BuildFrom.Span), KeyBounds.After(EntityKeys.Row(PrefixOf(type).Span)));
        List<(byte[] Entity, ByteString State)> rows = [];
        for (int bytes = 0; rows.Count < BuildStepRows && bytes < BuildStepBytes && cursor.MoveNext(); bytes += cursor.Value.Length)
        {
            EntityRow row = tables.Rows.ReadAt(cursor);
            rows.Add((EntityKeys.EntityOf(cursor.Key).ToArray(), row.State));
            bytes += row.HasEdits ? row.State.Length : 0;
        }

        // Only a step that finds no state completes the index.
        index.BuildFrom = rows is [.., var last] ? ByteString.CopyFrom([.. last.Entity, 0]) : ByteString.Empty;
        foreach ((byte[] entity, ByteString state) in rows)
        {
            Update(tables, index, entity, before: index.IsDropped ? state.Span : [], after: index.IsDropped ? [] : state.Span);
        }

        if (index is { IsDropped: true, BuildFrom.IsEmpty: true })
        {
            type.Indexes.Remove(index);
        }
    }

    /// <summary>When keys arrive, each index of either shard is built from where the slower shard had got to.</summary>
    public static void Merge(TypeRow own, TypeRow arriving)
    {
        IndexRow[] merged = [.. own.Indexes.Concat(arriving.Indexes).Select(index => index.Member).Distinct(StringComparer.Ordinal)
            .Select(member => (IndexValues.FindIndex(own, member) ?? IndexValues.FindIndex(arriving, member)) is null
                ? new IndexRow { Member = member, BuildFrom = PrefixOf(own), IsDropped = true }
                : new IndexRow { Member = member, BuildFrom = Slower(ProgressOf(own, member), ProgressOf(arriving, member)) })];
        own.Indexes.Clear();
        own.Indexes.AddRange(merged);

        static ByteString Slower(ByteString one, ByteString other) => one.IsEmpty || (!other.IsEmpty && other.Span.SequenceCompareTo(one.Span) < 0) ? other : one;
    }

    public static ByteString PrefixOf(TypeRow type) => ByteString.CopyFrom([.. type.Name.Span, (byte)'/']);

    private static ByteString ProgressOf(TypeRow type, string member) =>
        type.Entities == 0 ? ByteString.Empty : IndexValues.FindIndex(type, member)?.BuildFrom ?? PrefixOf(type);

    private static void Update(EntityTables tables, IndexRow index, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        if (index.Member == StateStamp.IndexName)
        {
            StampRows.Update(tables, entity, before, after);
            return;
        }

        if (SortKeys.IsOrdered(index.Member))
        {
            OrderedRows.Update(tables, index, entity, before, after);
            return;
        }

        byte[] member = Encoding.UTF8.GetBytes(index.Member);
        (List<byte[]> old, List<byte[]> current) = (IndexValues.ValuesIn(before, member), IndexValues.ValuesIn(after, member));
        if (old.Count == current.Count && old.Zip(current).All(static pair => pair.First.AsSpan().SequenceEqual(pair.Second)))
        {
            return;
        }

        foreach (byte[] value in old)
        {
            tables.Store.Delete(EntityKeys.Index(member, value, entity));
        }

        foreach (byte[] value in current)
        {
            tables.Store.Put(EntityKeys.Index(member, value, entity), []);
        }
    }
}
