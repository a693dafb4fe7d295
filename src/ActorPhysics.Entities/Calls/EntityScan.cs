using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>Reads one page of stored entities from all shards, in the order of their keys.</summary>
internal sealed class EntityScan(EntityCaller caller, TimeSpan timeout)
{
    private static readonly TimeSpan IndexPause = TimeSpan.FromMilliseconds(100);
    private static readonly Comparer<ByteString> KeyOrder = Comparer<ByteString>.Create(static (one, other) => one.Span.SequenceCompareTo(other.Span));

    private readonly TimeLimit _deadline = new(caller.Clock, timeout);

    /// <summary>Returns the rows, and the key after which the next page begins; null on the last page.</summary>
    /// <param name="scans">Their rows are joined. They differ only in the value of the index.</param>
    public async Task<(List<EntityRow> Rows, ByteString? Next)> ReadAsync(Scan[] scans, ReadLevel level, CancellationToken cancellation)
    {
        ShardingKind kind = (await caller.MapAsync(_deadline.Remaining, cancellation).ConfigureAwait(false)).Kind;
        List<(KeyRange Range, ScanPage Page)> pages = [];
        foreach (Scan scan in scans)
        {
            pages.AddRange(await ReadShardsAsync(scan, level, cancellation).ConfigureAwait(false));
        }

        // Beyond the first page that was cut short, rows may be missing. After a merge a shard also answers for other ranges.
        ByteString? end = pages.Where(each => each.Page.HasMore).Select(each => each.Page.Rows[^1].Key).Min(KeyOrder);
        List<EntityRow> rows = [.. pages.SelectMany(each => each.Page.Rows.Where(row => each.Range.Contains(kind, row.Key.Span)))
            .Where(row => end is null || KeyOrder.Compare(row.Key, end) <= 0).DistinctBy(row => row.Key).OrderBy(row => row.Key, KeyOrder)];
        int limit = scans[0].Limit;
        return rows.Count > limit ? (rows[..limit], rows[limit - 1].Key) : (rows, end);
    }

    /// <summary>Waits until every shard has built the index, and has those begin that no handler has told of it.</summary>
    public async Task<(KeyRange Range, ScanPage Page)[]> ReadShardsAsync(Scan scan, ReadLevel level, CancellationToken cancellation)
    {
        await caller.MapAsync(_deadline.Remaining, cancellation).ConfigureAwait(false);
        byte[] query = EntityRequests.Encode(new EntityRequest { Scan = scan });
        while (true)
        {
            IReadOnlyList<ShardAnswer> answers = await caller.Space.ReadShardsAsync(KeyRange.All, query, level, _deadline.Remaining, cancellation).ConfigureAwait(false);
            (KeyRange Range, ScanPage Page)[] pages = [.. answers.Select(each => (each.Range, ScanPage.Parser.ParseFrom(each.Reply.Result.Span)))];
            if (!Array.Exists(pages, each => each.Page.IsIndexIncomplete))
            {
                return pages;
            }

            foreach (ByteString key in pages.Select(each => each.Page.DeclareAt).Where(key => !key.IsEmpty))
            {
                await caller.AskShardAsync(new EntityRequest { Key = key, Commit = new Commit { Indexes = { scan.Index } } }, _deadline.Remaining, cancellation).ConfigureAwait(false);
            }

            await caller.Runtime.DelayAsync(IndexPause, caller.Clock, cancellation).ConfigureAwait(false);
            if (level.IsSnapshot || (_deadline.Remaining is var left && left != Timeout.InfiniteTimeSpan && left < IndexPause))
            {
                throw new RequestTimedOutException($"The index on '{scan.Index}' is still being built.");
            }
        }
    }
}
