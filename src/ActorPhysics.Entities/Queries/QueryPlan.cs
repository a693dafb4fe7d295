using System.Linq.Expressions;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>The part of one ordered index that answers a query.</summary>
internal sealed record QueryPlan(OrderedIndex Index, PositionRange Range)
{
    /// <summary>The members that are compared for equality, in the order of the index.</summary>
    public EqualValue[] Equal { get; private init; } = [];

    /// <summary>The sort keys of <see cref="Equal"/>.</summary>
    public byte[] EqualValues => KeysOf(Equal);

    /// <summary>For <c>!= null</c>: the range of null, in which the <see cref="UnkeyedValues"/> match as well.</summary>
    public PositionRange? UnkeyedRange { get; private init; }

    /// <summary>All states that have the same values as this one in all members.</summary>
    public static QueryPlan OfValuesIn(OrderedIndex index, ByteString state)
    {
        EqualValue[] values = [.. index.Members.Select(member => EqualValue.In(state, member))];
        return new QueryPlan(index, RangeOf(KeysOf(values), member: null, bounds: [], isDescending: false)) { Equal = values };
    }

    /// <param name="order">A member; null for the order of the index.</param>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public static QueryPlan For(EntityType type, IReadOnlyList<Condition> conditions, string? order, bool isDescending)
    {
        Condition[] equal = [.. conditions.Where(each => each.Comparison == ExpressionType.Equal)];
        Condition[] bounds = [.. conditions.Where(each => each.Comparison != ExpressionType.Equal)];
        string[] fixedMembers = [.. equal.Select(each => each.Member)];
        IEnumerable<string> ordered = order is null || fixedMembers.Contains(order, StringComparer.Ordinal) ? [] : [order];
        string[] ranged = [.. bounds.Select(each => each.Member).Union(ordered, StringComparer.Ordinal)];
        string[] needed = [.. fixedMembers, .. ranged];
        if (ranged.Length > 1 || needed.Distinct(StringComparer.Ordinal).Count() < needed.Length)
        {
            throw new ArgumentException(
                "A query compares any members for equality, once each, and has its range and its order on one further member.", nameof(conditions));
        }

        OrderedIndex index = type.OrderedIndexes.Where(Fits).MinBy(each => each.Members.Length) ?? throw new ArgumentException(
            $"{type.State.Name} has no index for this query. "
            + $"Put [OrderedIndex({string.Join(", ", needed.Select(name => $"nameof({name})"))})] on it.",
            nameof(conditions));
        StateIndex? last = ranged is [] ? null : index.Members[equal.Length];
        if (last is { Kind: SortKind.Token } && last.ValueType != typeof(bool))
        {
            throw new ArgumentException($"{last.Name} is a {last.ValueType.Name}, which an index compares for equality only.", nameof(conditions));
        }

        EqualValue[] values = [.. index.Members.Take(equal.Length)
            .Select(member => EqualValue.Of(member, Array.Find(equal, each => each.Member == member.Name)!.Value))];
        PositionRange range = RangeOf(KeysOf(values), last, bounds, isDescending);
        if (equal.Any(each => each.Value is double.NaN))
        {
            // As in C#, nothing equals it.
            return new QueryPlan(index, RangeOf([], [], isDescending));
        }

        bool wantsAnyValue = bounds is not [] && last!.SharesKeyOfNull && bounds.All(each => each.Comparison == ExpressionType.NotEqual);
        return new QueryPlan(index, range)
        {
            Equal = values,
            UnkeyedRange = wantsAnyValue ? RangeOf([.. KeysOf(values), .. SortKeys.Null], member: null, bounds: [], isDescending) : null,
        };

        bool Fits(OrderedIndex candidate) => candidate.Members.Length >= needed.Length
            && candidate.Members.Take(equal.Length).All(member => fixedMembers.Contains(member.Name, StringComparer.Ordinal))
            && (ranged is [] || candidate.Members[equal.Length].Name == ranged[0]);
    }

    /// <summary>The plan for what follows a position.</summary>
    public QueryPlan After(ByteString position) => this with
    {
        Range = RestOf(Range, position),
        UnkeyedRange = UnkeyedRange is null ? null : RestOf(UnkeyedRange, position),
    };

    /// <summary>Whether a state at this position is a result.</summary>
    public bool Matches(ByteString position, ByteString state)
    {
        bool isUnkeyed = UnkeyedRange is not null && Contains(UnkeyedRange, position)
            && UnkeyedValues.JsonIn(state, Index.Members[Equal.Length].Kind, Index.Members[Equal.Length].StoredName) is not null;
        return (isUnkeyed || Contains(Range, position)) && Array.TrueForAll(Equal, value => value.IsIn(state));
    }

    private static byte[] KeysOf(EqualValue[] values) => [.. values.SelectMany(value => value.Key)];

    private static bool Contains(PositionRange range, ByteString position) =>
        EntityScan.KeyOrder.Compare(range.From, position) <= 0 && EntityScan.KeyOrder.Compare(position, range.To) < 0;

    private static PositionRange RestOf(PositionRange range, ByteString position) =>
        new(range) { From = Later(range.From, ByteString.CopyFrom(EntityKeys.After(position.Span))) };

    private static PositionRange RangeOf(byte[] from, byte[] to, bool isDescending) =>
        new() { From = ByteString.CopyFrom(from), To = ByteString.CopyFrom(to), IsDescending = isDescending };

    private static PositionRange RangeOf(byte[] prefix, StateIndex? member, Condition[] bounds, bool isDescending)
    {
        // As in C#, null is neither below nor above anything.
        byte[] start = Directed(bounds is [] ? prefix : [.. prefix, .. SortKeys.AnyValue]);
        byte[] end = bounds is [] ? EntityKeys.After(start) : [.. start[..^1], (byte)(start[^1] + 1)];
        PositionRange range = RangeOf(start, end, isDescending);
        foreach (Condition bound in bounds.Where(each => each.Comparison != ExpressionType.NotEqual))
        {
            byte[] key = OrderedIndex.KeyOf(member!, bound.Value);
            byte[] at = Directed([.. prefix, .. key]);
            bool isInclusive = bound.Comparison is ExpressionType.LessThanOrEqual or ExpressionType.GreaterThanOrEqual;
            bool isLower = bound.Comparison is ExpressionType.GreaterThan or ExpressionType.GreaterThanOrEqual;
            bool isStart = isLower != isDescending;
            var edge = ByteString.CopyFrom(isInclusive == isStart ? at : EntityKeys.After(at));
            if (key.AsSpan().SequenceEqual(SortKeys.Null))
            {
                range.To = ByteString.Empty;
            }
            else if (isStart)
            {
                range.From = Later(range.From, edge);
            }
            else if (Later(range.To, edge) == range.To)
            {
                range.To = edge;
            }
        }

        return range;

        byte[] Directed(byte[] key) => isDescending ? SortKeys.Invert(key) : key;
    }

    private static ByteString Later(ByteString one, ByteString other) => EntityScan.KeyOrder.Compare(one, other) >= 0 ? one : other;
}
