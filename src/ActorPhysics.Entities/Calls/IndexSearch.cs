using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>
/// Finds the states that may have a value. An index row is right only for a state that was written under this build's meaning of the member, so
/// the other states are read as well. See docs/design/stored-form.md.
/// </summary>
internal sealed class IndexSearch(StateIndex index, object value)
{
    // So many states of another meaning are enough to notice that this build cannot read their member.
    private const int SampleRows = 16;

    private readonly byte[] _wanted = index.Encode(value);

    /// <summary>Whether states have been read that the index does not vouch for.</summary>
    public bool ReadsOutdated { get; private set; }

    public Scan ScanOf(ByteString prefix) => new() { Prefix = prefix, Index = index.StoredName, Value = ByteString.CopyFrom(_wanted) };

    public bool MayMatch(ByteString stored) => !ReadsOutdated || index.MayMatch(stored.Span, _wanted);

    public bool ShowsOtherValue(ByteString unreadable) => index.ShowsOtherValue(unreadable.Span, _wanted);

    public bool Matches(object state) => !ReadsOutdated || index.Matches(state, _wanted);

    /// <inheritdoc cref="EntityScan.JoinAsync"/>
    public async Task<(List<EntityRow> Rows, ByteString? Next)> ReadAsync(
        EntityScan shards, Scan byValue, CancellationToken cancellation)
    {
        try
        {
            if (ReadsOutdated && shards.IsOutOfTime)
            {
                throw new RequestTimedOutException($"It got as far as '{byValue.After.ToStringUtf8()}'.");
            }

            List<(KeyRange Range, ScanPage Page)> pages =
                [.. await shards.ReadShardsAsync(byValue, cancellation).ConfigureAwait(false)];
            foreach ((Scan scan, bool isSample) in FurtherScans(byValue, [.. pages.Select(each => each.Page)]))
            {
                ReadsOutdated = true;
                foreach ((KeyRange range, ScanPage page) in await shards.ReadShardsAsync(scan, cancellation)
                    .ConfigureAwait(false))
                {
                    page.HasMore &= !isSample;
                    pages.Add((range, page));
                }
            }

            return await shards.JoinAsync(pages, cancellation).ConfigureAwait(false);
        }
        catch (RequestException fault) when (ReadsOutdated && shards.IsOutOfTime)
        {
            throw new RequestTimedOutException(
                $"The search by {index.Name} had to read the states that another build stored, and ran out of time. It is fast again once every node "
                + $"has this build and those states are rewritten: see 'actorphysics entities list'. {fault.Message}");
        }
    }

    private List<(Scan Scan, bool IsSample)> FurtherScans(Scan byValue, ScanPage[] pages)
    {
        StampRow[] stamps = [.. pages.SelectMany(page => page.Stamps).DistinctBy(row => row.Stamp)];
        bool isSample = index.HasOneSpelling(value);
        int limit = isSample ? SampleRows : EntityRequests.MaxPageRows;
        IEnumerable<Scan> outdated = Array.TrueForAll(pages, page => page.HasAllStamps)
            ? stamps.Where(row => !index.Trusts(row)).Select(row => new Scan(byValue) { Index = StateStamp.IndexName, Value = row.Stamp })
            : [new Scan(byValue) { Index = "", Value = ByteString.Empty }];
        List<(Scan, bool)> scans = [.. outdated.Select(scan => (new Scan(scan) { Limit = limit }, isSample))];
        if (isSample && scans.Count > 0)
        {
            // These have the member under another name, or get its initial value.
            scans.Add((new Scan(byValue) { Value = ByteString.CopyFrom(IndexValues.Absent), Limit = EntityRequests.MaxPageRows }, false));
            if (index.EncodeCompactly(value) is { } compact)
            {
                scans.Add((new Scan(byValue) { Value = ByteString.CopyFrom(compact) }, false));
            }
        }

        if (index.AsNumber(value) is { } number && !stamps.All(row => row.Has(index.Meaning.Hashes[0])))
        {
            scans.Add((new Scan(byValue) { Value = ByteString.CopyFrom(number) }, false));
        }

        // A state that was rewritten between the scans is in the index by now.
        return scans is [] ? [] : [.. scans, (byValue, false)];
    }
}
