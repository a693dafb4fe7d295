using System.Collections;
using System.Globalization;
using System.Text;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>All states of a type, or those with one value of an <see cref="IndexedAttribute"/>. A row's tail is its key.</summary>
internal sealed record KeyedPart(Condition[] Conditions, Scan First) : QueryPart(Conditions)
{
    public override ByteString Identity { get; } =
        ByteString.CopyFrom([.. First.Prefix.Span, .. Encoding.UTF8.GetBytes($"{First.Index} "), .. First.Value.Span]);

    public static KeyedPart OfAll(EntityType type) => new([], new Scan { Prefix = type.Prefix, TakesShortPage = true });

    /// <summary>Null if the member's type has no such value.</summary>
    /// <exception cref="ArgumentException">The index cannot find the value as C# would.</exception>
    public static KeyedPart? OfValue(EntityType type, StateIndex index, Condition condition)
    {
        if (condition.Comparison == Comparison.HasItem
            && type.State.GetConstructor(Type.EmptyTypes)?.Invoke(null) is { } initial
            && condition.MemberOf(initial) is IEnumerable items
            && Operands.HasOwnComparer(items, index.ValueType))
        {
            throw Filter.Refusal($"{index.Name} has a comparer that an index does not know. Use FindAsync for an exact match, or Scan.");
        }

        if (Narrow(condition.Value!, index.ValueType) is not { } value || !condition.IsValue(value))
        {
            return null;
        }

        var search = new IndexSearch(index, value);
        return new KeyedPart([condition], search.ScanOf(type.Prefix)) { Search = search };
    }

    protected override async Task<QueryBatch> ReadTailsAsync(
        OrderedSearch search, ByteString after, ByteString? through, int limit, CancellationToken cancellation)
    {
        if (!after.IsEmpty && !after.Span.StartsWith(First.Prefix.Span))
        {
            throw QueryUnion.WrongToken();
        }

        var rest = new Scan(First) { After = after, Limit = limit };
        (List<EntityRow> rows, ByteString? next) =
            await (Search?.ReadAsync(search.Shards, rest, cancellation) ?? ListAsync()).ConfigureAwait(false);
        return new QueryBatch(
            [.. from row in rows where Search?.MayMatch(row.State) != false select new Candidate(PlaceOf(row.Key.Span), row, this)],
            next is null ? null : PlaceOf(next.Span));

        async Task<(List<EntityRow>, ByteString?)> ListAsync()
        {
            (KeyRange, ScanPage)[] pages =
                await search.Shards.ReadShardsAsync(rest, cancellation).ConfigureAwait(false);
            return await search.Shards.JoinAsync(pages, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Undoes the compiler's widening of an enum or a whole number.</summary>
    private static object? Narrow(object value, Type type)
    {
        if (Convert.GetTypeCode(value) is not (TypeCode.Decimal or (>= TypeCode.SByte and <= TypeCode.UInt64)))
        {
            return value;
        }

        try
        {
            return type.IsEnum ? Enum.ToObject(type, value) : Convert.ChangeType(value, type, CultureInfo.InvariantCulture);
        }
        catch (OverflowException)
        {
            return null;
        }
    }
}
