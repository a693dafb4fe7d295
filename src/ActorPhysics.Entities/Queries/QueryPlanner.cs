using System.IO.Hashing;
using System.Text;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>Chooses an index for each alternative of a filter, and arranges their ranges as one result. See docs/design/queries.md.</summary>
/// <param name="order">A member; null for any order.</param>
internal sealed class QueryPlanner(EntityType type, string? order, bool isDescending, bool mayScan)
{
    /// <summary>False for the plans of releases up to 0.5.0, in which a match could move although an index would have kept it in place.</summary>
    private bool PrefersFixedPlaces { get; init; } = true;

    private OrderedIndex[] Indexes { get; init; } = type.OrderedIndexes;

    /// <summary>Returns the plan that has issued a token. A deployment since then may have added an index, or brought this release.</summary>
    /// <inheritdoc cref="Plan" path="/exception"/>
    public QueryUnion Resume(Filter filter, string page)
    {
        IEnumerable<QueryUnion?> former =
            from added in Indexes.Prepend(null)
            from prefersFixed in (bool[])[true, false]
            select new QueryPlanner(type, order, isDescending, mayScan)
            {
                PrefersFixedPlaces = prefersFixed,
                Indexes = Array.FindAll(Indexes, index => index != added),
            }.TryPlan(filter);
        return former.Prepend(Plan(filter)).FirstOrDefault(union => union?.HasIssued(page) == true) ?? throw QueryUnion.WrongToken();
    }

    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public QueryUnion Plan(Filter filter)
    {
        // The parts are sorted so that a token does not depend on the order of a list's values.
        QueryPart[] parts = [.. filter.Alternatives.SelectMany(PartsOf).OrderBy(part => part.Identity, EntityScan.KeyOrder)];
        Filter.RequireFewRanges(parts.Length);
        ByteString[] identities = [.. parts.Select(part => part.Identity).Distinct()];
        if (identities is [var only])
        {
            // Released tokens have this mark, and a position in the index as their place.
            return new QueryUnion(
                [.. parts.Select(part => part is OrderedPart range ? range with { Head = range.Prefix } : part)], XxHash32.Hash(only.Span));
        }

        if (PrefersFixedPlaces && order is null && parts is not [] && Array.TrueForAll(parts, part => part.IsInOrderOfIds))
        {
            byte[] byKey = XxHash32.Hash([.. "by key "u8, .. identities.SelectMany(each => each)]);
            return new QueryUnion([.. parts.Select(part => part.PlacedByKey())], byKey) { IsMergedByKey = true };
        }

        QueryPart[] placed = [.. parts.Select((part, i) => part with { Head = HeadOf(part), Rivals = RivalsOf(part, parts.Take(i)) })];
        if (order is not null && placed.DistinctBy(part => part.Head).Skip(1).Any())
        {
            QueryPlan.RequireOrder(((OrderedPart)placed[0]).Plan.Index.Members.First(member => member.Name == order));
        }

        byte[] mark = XxHash32.Hash([.. Encoding.UTF8.GetBytes($"{order} "), .. identities.Concat(FixedBoundsOf(placed)).SelectMany(each => each)]);
        return new QueryUnion([.. placed.OrderBy(part => part.Head, EntityScan.KeyOrder)], mark);
    }

    /// <summary>Null if no index fits.</summary>
    public QueryUnion? TryPlan(Filter filter)
    {
        try
        {
            return Plan(filter);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    /// <summary>
    /// Among rivals, a bound that moved between pages could hand a state to a part that has been read already.
    /// </summary>
    private static IEnumerable<ByteString> FixedBoundsOf(QueryPart[] parts) =>
        Array.Exists(parts, part => part.Rivals is not [])
        ? parts.OfType<OrderedPart>().Select(part => part.Plan.Range.ToByteString()).Order(EntityScan.KeyOrder)
        : Enumerable.Empty<ByteString>();

    /// <summary>Parts of one identity give a state the same place, so they need not be told apart.</summary>
    private static Condition[][] RivalsOf(QueryPart part, IEnumerable<QueryPart> earlier) =>
        [.. from each in earlier
            where each.Identity != part.Identity && !Filter.AreDisjoint(each.Conditions, part.Conditions)
            select each.Conditions];

    /// <summary>Without an order the parts follow one another. With one, every place begins with the sort key of that member.</summary>
    private ByteString HeadOf(QueryPart part) => order is not null && part is OrderedPart range
        ? range.Directed(Array.Find(range.Plan.Equal, value => value.Member.Name == order)?.Key ?? [])
        : ByteString.CopyFrom(XxHash128.Hash(part.Identity.Span));

    private IEnumerable<QueryPart> PartsOf(Condition[] conditions)
    {
        if (conditions is [] && order is null)
        {
            return mayScan ? [KeyedPart.OfAll(type)] : throw Filter.Refusal($"This query selects every {type.State.Name}. Use Scan for that.");
        }

        if (order is null && conditions is [var only] && FindPlainIndex(only) is { } index)
        {
            return KeyedPart.OfValue(type, index, only) is { } part ? [part] : [];
        }

        if (Array.Find(conditions, each => each.Comparison == Comparison.HasItem) is { } item)
        {
            throw Filter.Refusal(
                $"A search in {item.Member} needs [Indexed] on it and an item that is not null, and cannot be sorted. "
                + "Pass further conditions to Scan, as in Where(...).Scan(...).");
        }

        return QueryPlan.For(type, Indexes, conditions, order, isDescending).Select(plan => new OrderedPart(conditions, plan));
    }

    /// <summary>An ordered index of this member alone goes first, because it counts without states. In a longer one a match can move.</summary>
    private StateIndex? FindPlainIndex(Condition condition) => condition is { Comparison: Comparison.Equal or Comparison.HasItem, Value: not null }
        && !Array.Exists(Indexes, index => index.Members[0].Name == condition.Member && (!PrefersFixedPlaces || index.Members is [_]))
            ? Array.Find(type.Indexes, index => index.Name == condition.Member)
            : null;
}
