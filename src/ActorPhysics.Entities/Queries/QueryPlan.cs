using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>One range of an ordered index.</summary>
internal sealed record QueryPlan(OrderedIndex Index, PositionRange Range)
{
    /// <summary>The members that are compared for equality, in the order of the index.</summary>
    public EqualValue[] Equal { get; private init; } = [];

    /// <summary>The sort keys of <see cref="Equal"/>.</summary>
    public byte[] EqualValues => KeysOf(Equal);

    /// <summary>For <c>!= null</c> and bounds on a string: the range of null, in which <see cref="UnkeyedValues"/> may match as well.</summary>
    public PositionRange? UnkeyedRange { get; private init; }

    /// <summary>What a string in <see cref="UnkeyedRange"/> must meet.</summary>
    public Condition[] TextBounds { get; private init; } = [];

    /// <summary>Whether a name that this build's enum lacks counts as a match, since a later build may have given it to the wanted value.</summary>
    public bool AdmitsUnknownNames { get; private init; }

    public bool IsEmpty => !Contains(Range, Range.From) && (UnkeyedRange is null || !Contains(UnkeyedRange, UnkeyedRange.From));

    public static QueryPlan OfAll(OrderedIndex index) => new(index, RangeOf(prefix: [], member: null, bounds: [], isDescending: false));

    /// <summary>All states that have the same values as this one in all members.</summary>
    public static QueryPlan OfValuesIn(OrderedIndex index, ByteString state)
    {
        EqualValue[] values = [.. index.Members.Select(member => EqualValue.In(state, member))];
        PositionRange range = RangeOf(KeysOf(values), member: null, bounds: [], isDescending: false);
        return new QueryPlan(index, range) { Equal = values, AdmitsUnknownNames = true };
    }

    /// <summary>Returns the ranges that answer the conditions: one, and one more for each excluded value.</summary>
    /// <param name="order">A member; null for the order of the index.</param>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public static List<QueryPlan> For(
        EntityType type, IEnumerable<OrderedIndex> indexes, IReadOnlyList<Condition> conditions, string? order, bool isDescending)
    {
        Condition[] equal = [.. conditions.Where(each => each.Comparison == Comparison.Equal)];
        Condition[] bounds = [.. conditions.Where(each => each.Comparison != Comparison.Equal)];
        string[] fixedMembers = [.. equal.Select(each => each.Member)];
        IEnumerable<string> ordered = order is null || fixedMembers.Contains(order, StringComparer.Ordinal) ? [] : [order];
        string[] ranged = [.. bounds.Select(each => each.Member).Union(ordered, StringComparer.Ordinal)];
        string[] needed = [.. fixedMembers, .. ranged];
        if (ranged.Length > 1)
        {
            throw new ArgumentException(
                "A query compares any members for equality, and has its range, its != and its order on one further member. "
                + "List the wanted values with Contains, or pass the other conditions to Scan.",
                nameof(conditions));
        }

        OrderedIndex index = indexes.Where(Fits).MinBy(each => each.Members.Length) ?? throw new ArgumentException(
            $"{type.State.Name} has no index for this query. "
            + $"Put [OrderedIndex({string.Join(", ", needed.Select(name => $"nameof({name})"))})] on it, "
            + "or let a Scan test what no index has.",
            nameof(conditions));
        StateIndex? last = ranged is [] ? null : index.Members[equal.Length];
        if (last is not null && (last.Name == order || bounds.Any(each => each.Comparison != Comparison.NotEqual)))
        {
            RequireOrder(last);
        }

        EqualValue[] values = [.. index.Members.Take(equal.Length)
            .Select(member => EqualValue.Of(member, Array.Find(equal, each => each.Member == member.Name)!.Value))];
        QueryPlan whole = Within(index, values, last, bounds, isDescending);
        return whole.Without(bounds.Where(each => each.IsExclusion).Select(each => OrderedIndex.KeyOf(last!, each.Value)));

        bool Fits(OrderedIndex candidate) => candidate.Members.Length >= needed.Length
            && candidate.Members.Take(equal.Length).All(member => fixedMembers.Contains(member.Name, StringComparer.Ordinal))
            && (ranged is [] || candidate.Members[equal.Length].Name == ranged[0]);
    }

    public static void RequireOrder(StateIndex member)
    {
        if (member.Kind == SortKind.Token && member.ValueType != typeof(bool))
        {
            throw Filter.Refusal($"{member.Name} is a {member.ValueType.Name}, which an index compares for equality only.");
        }
    }

    /// <summary>The plan for a position and what precedes it.</summary>
    public QueryPlan Through(ByteString position) => this with { Range = Before(Range, ByteString.CopyFrom(KeyBounds.After(position.Span))) };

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
            && UnkeyedValues.JsonIn(state, Index.Members[Equal.Length].Kind, Index.Members[Equal.Length].StoredName) is { } json
            && Array.TrueForAll(TextBounds, bound => bound.HoldsFor(UnkeyedValues.TextOf(json)));
        return (isUnkeyed || Contains(Range, position)) && Array.TrueForAll(Equal, value => value.IsIn(state));
    }

    private static QueryPlan Within(OrderedIndex index, EqualValue[] values, StateIndex? member, Condition[] conditions, bool isDescending)
    {
        Condition[] bounds = Array.FindAll(conditions, each => !each.IsExclusion);
        bool admitsUnkeyed = bounds is not [] && member!.SharesKeyOfNull
            && bounds.All(each => each.Comparison == Comparison.NotEqual || each.Value is string);
        return new QueryPlan(index, RangeOf(KeysOf(values), member, bounds, isDescending))
        {
            Equal = values,
            UnkeyedRange = admitsUnkeyed ? RangeOf([.. KeysOf(values), .. SortKeys.Null], member: null, bounds: [], isDescending) : null,
            TextBounds = Array.FindAll(conditions, each => each.Value is string),
        };
    }

    /// <summary>Cuts the range at each of these keys of the next member, so that their rows are not read.</summary>
    private List<QueryPlan> Without(IEnumerable<byte[]> keys)
    {
        List<QueryPlan> pieces = [];
        PositionRange rest = Range;
        IEnumerable<ByteString> gaps = keys.Select(key => RangeOf([.. EqualValues, .. key], member: null, bounds: [], Range.IsDescending).From);
        foreach (ByteString gap in gaps.Order(EntityScan.KeyOrder))
        {
            pieces.Add(this with { Range = Before(rest, gap), UnkeyedRange = null });
            rest = RestOf(rest, gap);
        }

        return [.. pieces, this with { Range = rest }];
    }

    private static byte[] KeysOf(EqualValue[] values) => [.. values.SelectMany(value => value.Key)];

    private static bool Contains(PositionRange range, ByteString position) =>
        EntityScan.KeyOrder.Compare(range.From, position) <= 0 && EntityScan.KeyOrder.Compare(position, range.To) < 0;

    private static PositionRange RestOf(PositionRange range, ByteString position) =>
        new(range) { From = Later(range.From, ByteString.CopyFrom(KeyBounds.After(position.Span))) };

    private static PositionRange Before(PositionRange range, ByteString end) => Later(range.To, end) == end ? range : new(range) { To = end };

    /// <summary>The first position after all that begin with these bytes, whatever byte follows them.</summary>
    private static byte[] SuccessorOf(byte[] start)
    {
        byte[] end = start.AsSpan().TrimEnd(byte.MaxValue).ToArray();
        end[^1]++;
        return end;
    }

    private static PositionRange RangeOf(byte[] from, byte[] to, bool isDescending) =>
        new() { From = ByteString.CopyFrom(from), To = ByteString.CopyFrom(to), IsDescending = isDescending };

    private static PositionRange RangeOf(byte[] prefix, StateIndex? member, Condition[] bounds, bool isDescending)
    {
        // As in C#, null is neither below nor above anything.
        byte[] start = Directed(bounds is [] ? prefix : [.. prefix, .. SortKeys.AnyValue]);
        byte[] end = bounds is [] ? KeyBounds.After(start) : SuccessorOf(start);
        PositionRange range = RangeOf(start, end, isDescending);
        foreach (Condition bound in bounds.Where(each => each.Comparison != Comparison.NotEqual))
        {
            byte[] key = OrderedIndex.KeyOf(member!, bound.Value);
            byte[] at = Directed([.. prefix, .. key]);
            if (bound.Comparison == Comparison.StartsWith)
            {
                // The last two bytes of a text's key mark its end.
                range.From = Later(range.From, ByteString.CopyFrom(at[..^2]));
                range = Before(range, ByteString.CopyFrom(SuccessorOf(at[..^2])));
                continue;
            }

            bool isInclusive = bound.Comparison is Comparison.LessOrEqual or Comparison.GreaterOrEqual;
            bool isLower = bound.Comparison is Comparison.Greater or Comparison.GreaterOrEqual;
            bool isStart = isLower != isDescending;
            var edge = ByteString.CopyFrom(isInclusive == isStart ? at : KeyBounds.After(at));
            if (key.AsSpan().SequenceEqual(SortKeys.Null))
            {
                range.To = ByteString.Empty;
            }
            else if (isStart)
            {
                range.From = Later(range.From, edge);
            }
            else
            {
                range = Before(range, edge);
            }
        }

        return range;

        byte[] Directed(byte[] key) => isDescending ? SortKeys.Invert(key) : key;
    }

    private static ByteString Later(ByteString one, ByteString other) => EntityScan.KeyOrder.Compare(one, other) >= 0 ? one : other;
}
