using System.Buffers.Text;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>Merges the parts of a query by the places of their rows.</summary>
/// <param name="parts">In the order of their heads.</param>
/// <param name="mark">Begins each token of this query. A place follows it.</param>
internal sealed class QueryUnion(QueryPart[] parts, byte[] mark)
{
    private const int FewestRowsOfPart = 100;

    /// <summary>Whether each row's place is its entity's key, whichever of several parts has it.</summary>
    public bool IsMergedByKey { get; init; }

    /// <summary>The only part, if its tails are the entities' keys; otherwise null.</summary>
    public QueryPart? InOrderOfIds => parts is [{ IsInOrderOfIds: true } only] ? only : null;

    /// <summary>Whether an entity keeps its place for as long as it matches.</summary>
    public bool HasFixedPlaces => IsMergedByKey || InOrderOfIds is not null;

    /// <summary>Parts that are merged by key fill a batch together.</summary>
    public int MostRowsOfPart => Math.Max(FewestRowsOfPart, EntityRequests.MaxPageRows / (IsMergedByKey ? parts.Length : 1));

    public static EntityException WrongToken() =>
        new(EntityFailure.InvalidRequest, "The token is of no page of this query. Ask for each page with the same values.");

    public string TokenOf(ByteString place) => Base64Url.EncodeToString([.. mark, .. place.Span]);

    public bool HasIssued(string page)
    {
        byte[] token = Base64Url.IsValid(page) ? Base64Url.DecodeFromChars(page) : [];
        return token.Length > mark.Length && token.Length < EntityRequests.MaxPositionBytes && token.AsSpan().StartsWith(mark);
    }

    /// <param name="page">A token that this union has issued.</param>
    public ByteString PlaceIn(string page) => ByteString.CopyFrom(Base64Url.DecodeFromChars(page).AsSpan(mark.Length));

    /// <summary>Returns ranges that have exactly one row for each result; null if only the states can tell.</summary>
    public QueryPlan[]? FindCountableRanges()
    {
        QueryPlan[] ranges = [.. parts.OfType<OrderedPart>().Where(part => !part.ExcludesEnum).Select(part => part.Plan)];
        bool areDisjoint = parts.All(one => parts.All(
            other => ReferenceEquals(one.Conditions, other.Conditions) || Filter.AreDisjoint(one.Conditions, other.Conditions)));
        return ranges.Length == parts.Length && areDisjoint ? ranges : null;
    }

    /// <summary>Reads the next rows of all parts. They may be more or fewer than <paramref name="wanted"/>.</summary>
    public async Task<QueryBatch> ReadAsync(OrderedSearch search, ByteString after, int wanted, CancellationToken cancellation)
    {
        List<Candidate> rows = [];
        ByteString? end = null;
        foreach (QueryPart part in parts)
        {
            if (!IsMergedByKey && rows.Count >= wanted && IsInBatch(part.Head))
            {
                end = rows[wanted - 1].Place;
            }

            if (!IsInBatch(part.Head))
            {
                break;
            }

            QueryBatch more = await part.ReadAsync(search, after, end, wanted, cancellation).ConfigureAwait(false);
            end = more.End is not null && IsInBatch(more.End) ? more.End : end;
            rows = [.. rows.Concat(more.Rows).Where(row => IsInBatch(row.Place)).OrderBy(row => row.Place, EntityScan.KeyOrder)];
        }

        return new QueryBatch(rows.FindAll(row => IsInBatch(row.Place)), end);

        bool IsInBatch(ByteString place) => end is null || EntityScan.KeyOrder.Compare(place, end) <= 0;
    }
}
