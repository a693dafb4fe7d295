using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// Reads one page of a plan's range from each shard. Another build may have spelt a compared value of an enum in another way, so it also reads the
/// ranges of those spellings, and gives their rows the positions that they will have once they are rewritten. See docs/design/queries.md.
/// </summary>
/// <param name="outdatedAfter">The key after which the slice of outdated states begins; empty for the first.</param>
internal sealed class IndexRanges(
    EntityScan shards, ByteString typePrefix, QueryPlan plan, int limit, ByteString outdatedAfter, CancellationToken cancellation)
{
    private ByteString[] _outdated = [];
    private bool _hasShardGivenUp;

    public List<(KeyRange Range, ScanPage Page)> Pages { get; } = [];

    public IEnumerable<StampRow> Stamps => Pages.SelectMany(each => each.Page.Stamps);

    /// <summary>The last key of the slice; null if no outdated state follows it.</summary>
    public ByteString? SliceEnd => Pages.Select(each => each.Page.OutdatedThrough).Where(key => !key.IsEmpty).Min(EntityScan.KeyOrder);

    /// <summary>Whether each state of the slice has rows that are right for this build, or has come in <see cref="ScanPage.Outdated"/>.</summary>
    public bool AreComplete => !_hasShardGivenUp && Pages.TrueForAll(each => each.Page.HasAllStamps
        && UntrustedIn(each.Page).All(row => each.Page.HasAllOutdated && _outdated.Contains(row.Stamp)));

    private bool MayHaveOtherNames =>
        plan.Equal.Any(value => value.Named is not null && !Stamps.Where(plan.Index.Trusts).All(stamp => stamp.Fits(value.Member.Spellings!)));

    public async Task ReadAsync()
    {
        await ReadSpellingsAsync(searchesNames: false).ConfigureAwait(false);
        if (!AreComplete && Pages.TrueForAll(each => each.Page.HasAllStamps) && HasFewOutdated())
        {
            _outdated = [.. Pages.SelectMany(each => UntrustedIn(each.Page)).Select(row => row.Stamp).Distinct().Take(EntityRequests.MaxPageRows)];
            Pages.Clear();
            await ReadSpellingsAsync(searchesNames: false).ConfigureAwait(false);
        }

        if (AreComplete && MayHaveOtherNames)
        {
            await ReadSpellingsAsync(searchesNames: true).ConfigureAwait(false);
        }
    }

    private IEnumerable<StampRow> UntrustedIn(ScanPage page) => page.Stamps.Where(row => !plan.Index.Trusts(row));

    /// <summary>Where most states are outdated, reading all of them costs less than reading the index beside each slice.</summary>
    private bool HasFewOutdated()
    {
        long[] outdated = [.. Pages.Select(each => UntrustedIn(each.Page).Sum(row => row.States))];
        return outdated.Max() <= EntityRequests.MaxPageRows || 2 * outdated.Sum() <= Stamps.Sum(row => row.States);
    }

    /// <summary>This build's spelling comes last, because a state that is rewritten between the reads moves there.</summary>
    private async Task ReadSpellingsAsync(bool searchesNames)
    {
        List<byte[]> prefixes = [[]];
        foreach (EqualValue value in plan.Equal)
        {
            List<byte[]> longer = [];
            foreach (byte[] prefix in prefixes)
            {
                List<byte[]> others = await OtherKeysAsync(prefix, value, searchesNames).ConfigureAwait(false);
                others.RemoveAll(key => key.AsSpan().SequenceEqual(value.Key));
                longer.AddRange(others.Append(value.Key).Select(key => (byte[])[.. prefix, .. key]));
            }

            prefixes = longer;
        }

        foreach (byte[] prefix in prefixes)
        {
            await ReadUnderAsync(prefix).ConfigureAwait(false);
        }
    }

    /// <summary>The search for names skips from each stored spelling to the next, so its cost does not depend on the number of states.</summary>
    private async Task<List<byte[]>> OtherKeysAsync(byte[] prefix, EqualValue wanted, bool searchesNames)
    {
        if (!searchesNames || wanted.Named is null)
        {
            return wanted.KeyAsNumber is { } number ? [number] : [];
        }

        List<byte[]> keys = [];
        List<ByteString> unknown = [];
        var rest = new PositionRange { From = ByteString.CopyFrom(prefix), To = ByteString.CopyFrom(KeyBounds.After(prefix)) };
        while (await ReadFirstAsync(rest).ConfigureAwait(false) is { } first)
        {
            var stored = EqualValue.In(first.State, wanted.Member);
            if (wanted.Named.Equals(stored.Named))
            {
                keys.Add(stored.Key);
            }
            else if (plan.AdmitsUnknownNames && stored.IsUnknownName)
            {
                unknown.Add(first.State);
            }

            rest.From = ByteString.CopyFrom(KeyBounds.After([.. prefix, .. stored.Key]));
        }

        keys.AddRange(
            from state in unknown
            where !wanted.Member.HasOnlyGained(state, [state]) && !wanted.Member.HasOnlyGained(state, unknown)
            select EqualValue.In(state, wanted.Member).Key);
        return keys;
    }

    private async Task<EntityRow?> ReadFirstAsync(PositionRange range) => (await ReadShardsAsync(range, rows: 1).ConfigureAwait(false))
        .SelectMany(each => each.Page.Rows).MinBy(row => row.Position, EntityScan.KeyOrder);

    private async Task ReadUnderAsync(byte[] prefix)
    {
        byte[] own = plan.Range.IsDescending ? SortKeys.Invert(plan.EqualValues) : plan.EqualValues;
        byte[] stored = plan.Range.IsDescending ? SortKeys.Invert(prefix) : prefix;
        var range = new PositionRange(plan.Range);
        if (EntityScan.KeyOrder.Compare(range.From, range.To) < 0)
        {
            range.From = Move(range.From, own, stored);
            range.To = Move(range.To, own, stored);
        }

        (KeyRange Range, ScanPage Page)[] pages = await ReadShardsAsync(range, limit).ConfigureAwait(false);
        foreach (EntityRow row in own.AsSpan().SequenceEqual(stored) ? [] : pages.SelectMany(each => each.Page.Rows))
        {
            row.Position = Move(row.Position, stored, own);
        }

        Pages.AddRange(pages);

        static ByteString Move(ByteString position, byte[] from, byte[] to) => ByteString.CopyFrom([.. to, .. position.Span[from.Length..]]);
    }

    private async Task<(KeyRange Range, ScanPage Page)[]> ReadShardsAsync(PositionRange range, int rows)
    {
        var scan = new Scan { Prefix = typePrefix, Index = plan.Index.StoredName, Range = range, Limit = rows, OutdatedStamps = { _outdated } };
        if (_outdated is not [])
        {
            scan.OutdatedAfter = outdatedAfter;
        }

        (KeyRange Range, ScanPage Page)[] pages =
            await shards.ReadShardsAsync(scan, cancellation).ConfigureAwait(false);
        _hasShardGivenUp |= _outdated is not [] && Array.Exists(pages, each => !each.Page.HasAllOutdated && UntrustedIn(each.Page).Any());
        return pages;
    }
}
