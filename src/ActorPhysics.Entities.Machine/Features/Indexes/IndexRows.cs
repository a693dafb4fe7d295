using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Serialization;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Indexes on members of a state. The machine reads the values from the stored JSON, so a build that does not know an index still keeps it right.
/// </summary>
internal static class IndexRows
{
    private const int BuildStepRows = 512;
    private const int BuildStepBytes = 1024 * 1024;
    private const int LongestPlainValue = 64;

    /// <summary>The value of a state that is older than the member. No JSON token is empty.</summary>
    public static byte[] Absent => [];

    /// <summary>The JSON token, or the hash of a long one.</summary>
    public static byte[] ValueOf(ReadOnlySpan<byte> token) => token.Length <= LongestPlainValue ? token.ToArray() : [(byte)'#', .. SHA256.HashData(token)];

    /// <summary>The member's value, or the items of a collection. Null is not indexed.</summary>
    public static List<byte[]> ValuesIn(ReadOnlySpan<byte> state, ReadOnlySpan<byte> member)
    {
        List<byte[]> values = [];
        try
        {
            var reader = new Utf8JsonReader(state);
            if (state.IsEmpty || !reader.Read() || !TryEnter(ref reader, member))
            {
                return state.IsEmpty ? values : [Absent];
            }

            // A set with a comparer of its own is wrapped.
            _ = TryEnter(ref reader, "$values"u8);
            int depth = reader.CurrentDepth;
            do
            {
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False)
                {
                    values.Add(ValueOf(state[(int)reader.TokenStartIndex..(int)reader.BytesConsumed]));
                }
            }
            while ((reader.TokenType == JsonTokenType.StartArray || reader.CurrentDepth > depth) && reader.Read());

            return values;
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return [];
        }
    }

    /// <summary>Null if the index is unknown, or dropped.</summary>
    public static IndexRow? Find(TypeRow? type, string member) => FindAny(type, member) is { IsDropped: false } index ? index : null;

    public static void Declare(EntityTables tables, ReadOnlySpan<byte> entity, string member)
    {
        if (Find(tables.FindType(entity), member) is null)
        {
            TypeRow type = tables.ChangeType(entity);
            var declared = new IndexRow { Member = member, BuildFrom = ProgressOf(type, member) };
            if (FindAny(type, member) is { } dropped)
            {
                type.Indexes.Remove(dropped);
            }

            type.Indexes.Add(declared);
        }
    }

    /// <summary>Its rows go as they came, by a walk through the states.</summary>
    public static void Drop(EntityTables tables, ReadOnlySpan<byte> entity, string member)
    {
        if (Find(tables.FindType(entity), member) is { } index)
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
        StoreCursor cursor = tables.Store.Scan(EntityKeys.Row(index.BuildFrom.Span), EntityKeys.After(EntityKeys.Row(PrefixOf(type).Span)));
        List<(byte[] Entity, ByteString State)> rows = [];
        for (int bytes = 0; rows.Count < BuildStepRows && bytes < BuildStepBytes && cursor.MoveNext(); bytes += cursor.Value.Length)
        {
            EntityRow row = tables.Rows.ReadAt(cursor);
            rows.Add((EntityKeys.EntityOf(cursor.Key).ToArray(), row.State));
            bytes += row.HasEdits ? row.State.Length : 0;
        }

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
            .Select(member => (Find(own, member) ?? Find(arriving, member)) is null
                ? new IndexRow { Member = member, BuildFrom = PrefixOf(own), IsDropped = true }
                : new IndexRow { Member = member, BuildFrom = Slower(ProgressOf(own, member), ProgressOf(arriving, member)) })];
        own.Indexes.Clear();
        own.Indexes.AddRange(merged);

        static ByteString Slower(ByteString one, ByteString other) => one.IsEmpty || (!other.IsEmpty && other.Span.SequenceCompareTo(one.Span) < 0) ? other : one;
    }

    public static ByteString PrefixOf(TypeRow type) => ByteString.CopyFrom([.. type.Name.Span, (byte)'/']);

    private static IndexRow? FindAny(TypeRow? type, string member) => type?.Indexes.FirstOrDefault(index => index.Member == member);

    private static ByteString ProgressOf(TypeRow type, string member) => type.Entities == 0 ? ByteString.Empty : Find(type, member)?.BuildFrom ?? PrefixOf(type);

    private static void Update(EntityTables tables, IndexRow index, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        if (index.Member == StateStamp.IndexName)
        {
            StampRows.Update(tables, entity, before, after);
            return;
        }

        if (OrderedRows.IsOrdered(index.Member))
        {
            OrderedRows.Update(tables, index.Member, entity, before, after);
            return;
        }

        byte[] member = Encoding.UTF8.GetBytes(index.Member);
        (List<byte[]> old, List<byte[]> current) = (ValuesIn(before, member), ValuesIn(after, member));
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

    /// <summary>Moves from the start of an object to the value of one of its members.</summary>
    public static bool TryEnter(ref Utf8JsonReader reader, scoped ReadOnlySpan<byte> member)
    {
        for (bool isObject = reader.TokenType == JsonTokenType.StartObject; isObject && reader.Read() && reader.TokenType == JsonTokenType.PropertyName; reader.Skip())
        {
            if (reader.ValueTextEquals(member))
            {
                return reader.Read();
            }
        }

        return false;
    }
}
