using ActorPhysics.Entities.Calls;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// One range that a query reads. Each of its rows has a <em>place</em> in the whole result: the part's <see cref="Head"/>, and then a tail that
/// rises through the range. See docs/design/queries.md.
/// </summary>
/// <param name="Conditions">The alternative that this part answers, alone or with others of its <see cref="Identity"/>.</param>
internal abstract record QueryPart(Condition[] Conditions)
{
    public ByteString Head { get; init; } = ByteString.Empty;

    /// <summary>The alternatives of other parts, which yield a state that meets both theirs and this one's.</summary>
    public Condition[][] Rivals { get; init; } = [];

    /// <summary>Names the index and the compared values. The bounds are no part of it, since one such as "an hour ago" moves between pages.</summary>
    public abstract ByteString Identity { get; }

    public virtual bool IsInOrderOfIds => true;

    /// <summary>Null unless the part reads an <see cref="IndexedAttribute"/>.</summary>
    public IndexSearch? Search { get; protected init; }

    /// <summary>Returns the same part with the entities' keys as its places. It must be in the order of their ids.</summary>
    public virtual QueryPart PlacedByKey() => this with { Head = ByteString.Empty };

    /// <summary>Whether the state of one of its rows is a result of this part.</summary>
    public virtual bool Yields(object state) =>
        Search?.Matches(state) != false && !Array.Exists(Rivals, rival => Array.TrueForAll(rival, each => each.HoldsIn(state)));

    /// <summary>Reads the first rows after a place, up to <paramref name="limit"/> from each shard.</summary>
    /// <param name="through">A place beyond which no rows are needed, or null.</param>
    public async Task<QueryBatch> ReadAsync(OrderedSearch search, ByteString after, ByteString? through, int limit, CancellationToken cancellation)
    {
        ByteString? start = TailOf(after);
        return start is null && EntityScan.KeyOrder.Compare(after, Head) > 0
            ? new QueryBatch([], End: null)
            : await ReadTailsAsync(search, start ?? ByteString.Empty, TailOf(through), limit, cancellation).ConfigureAwait(false);
    }

    protected abstract Task<QueryBatch> ReadTailsAsync(
        OrderedSearch search, ByteString after, ByteString? through, int limit, CancellationToken cancellation);

    protected ByteString PlaceOf(ReadOnlySpan<byte> tail) => ByteString.CopyFrom([.. Head.Span, .. tail]);

    private ByteString? TailOf(ByteString? place) =>
        place is not null && place.Span.StartsWith(Head.Span) ? ByteString.CopyFrom(place.Span[Head.Length..]) : null;
}

/// <summary>A row that the caller may see, and that may be a result.</summary>
internal readonly record struct Candidate(ByteString Place, EntityRow Row, QueryPart Part);

/// <param name="Rows">In the order of their places.</param>
/// <param name="End">The place after which the next batch begins; null in the last. It may name an entity that the caller must not see.</param>
internal sealed record QueryBatch(List<Candidate> Rows, ByteString? End);
