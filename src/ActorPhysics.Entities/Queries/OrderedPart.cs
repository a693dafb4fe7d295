using System.Text;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>A range of an ordered index. A row's tail is its position without the values that are compared for equality.</summary>
internal sealed record OrderedPart(Condition[] Conditions, QueryPlan Plan) : QueryPart(Conditions)
{
    public override ByteString Identity { get; } =
        ByteString.CopyFrom([.. Encoding.UTF8.GetBytes($"{Plan.Index.StoredName} {Plan.Range.IsDescending}"), .. Plan.EqualValues]);

    /// <summary>Whether the range may still hold an excluded value, under the name or number that another build has for it.</summary>
    public bool ExcludesEnum { get; } = Conditions.Any(each => each.IsExclusion) && Plan.Index.Members[Plan.Equal.Length].ValueType.IsEnum;

    /// <summary>What all positions in the range begin with.</summary>
    public ByteString Prefix => Directed(Plan.EqualValues);

    public override bool IsInOrderOfIds => Plan.Equal.Length == Plan.Index.Members.Length;

    /// <summary>The end of each position that its tail leaves out.</summary>
    private byte[] Suffix { get; init; } = [];

    public override QueryPart PlacedByKey() => this with { Head = ByteString.Empty, Suffix = [0] };

    public ByteString Directed(byte[] key) => ByteString.CopyFrom(Plan.Range.IsDescending ? SortKeys.Invert(key) : key);

    public override bool Yields(object state) => base.Yields(state) && (!ExcludesEnum || Array.TrueForAll(Conditions, each => each.HoldsIn(state)));

    protected override async Task<QueryBatch> ReadTailsAsync(
        OrderedSearch search, ByteString after, ByteString? through, int limit, CancellationToken cancellation)
    {
        ByteString prefix = Prefix;
        QueryPlan rest = after.IsEmpty ? Plan : Plan.After(PositionOf(after));
        rest = through is null ? rest : rest.Through(PositionOf(through));
        if (rest.IsEmpty)
        {
            return new QueryBatch([], End: null);
        }

        (List<EntityRow> rows, ByteString? next) = await search.ReadAsync(rest, limit, cancellation).ConfigureAwait(false);
        return new QueryBatch(rows.ConvertAll(row => new Candidate(PlaceAt(row.Position), row, this)), next is null ? null : PlaceAt(next));

        ByteString PositionOf(ByteString tail) => ByteString.CopyFrom([.. prefix.Span, .. tail.Span, .. Suffix]);
        ByteString PlaceAt(ByteString position) => PlaceOf(position.Span[prefix.Length..^Suffix.Length]);
    }
}
