using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Calls;

/// <summary>Reads one page of stored entities from all shards, in the order of their keys or of an ordered index.</summary>
/// <param name="gate">Takes out the rows that the application's reader may not see; null for our own reads.</param>
internal sealed class EntityScan(EntityCaller caller, TimeSpan timeout, ReadGate? gate = null)
{
    private static readonly TimeSpan IndexPause = TimeSpan.FromMilliseconds(100);
    public static readonly Comparer<ByteString> KeyOrder = Comparer<ByteString>.Create(static (one, other) => one.Span.SequenceCompareTo(other.Span));

    private readonly TimeLimit _deadline = new(caller.Clock, timeout);

    /// <summary>Null to read each shard as it is by then.</summary>
    public IShardView? View { get; init; }

    /// <summary>Narrows each scan to one partition of its type. Null for none.</summary>
    public ByteString? Scope { get; init; }

    /// <summary>What the shards have answered last.</summary>
    public (KeyRange Range, ScanPage Page)[] LastPages { get; private set; } = [];

    /// <summary>All rows that the shards have sent, also the hidden ones and those beyond a page's end.</summary>
    public long RowsReceived { get; private set; }

    public bool IsOutOfTime => _deadline.Remaining is var left && left != Timeout.InfiniteTimeSpan && left < IndexPause;

    /// <inheritdoc cref="JoinAsync"/>
    public async Task<(List<EntityRow> Rows, ByteString? Next)> ReadAsync(Scan scan, CancellationToken cancellation)
    {
        var rest = new Scan(scan) { TakesShortPage = true };
        List<EntityRow> rows = [];
        while (true)
        {
            (KeyRange Range, ScanPage Page)[] pages = await ReadShardsAsync(rest, cancellation).ConfigureAwait(false);
            (List<EntityRow> more, ByteString? end) = await JoinAsync(pages, cancellation).ConfigureAwait(false);
            rows.AddRange(more);
            if (rows.Count > scan.Limit)
            {
                return (rows[..scan.Limit], rows[scan.Limit - 1].Key);
            }

            // No page ends at a deleted entity: it could be empty, and its token would show an id that no read filter has seen.
            if (!Array.Exists(pages, each => each.Page.PassedThrough == end))
            {
                return (rows, end);
            }

            rest.After = end;
        }
    }

    /// <summary>Returns the rows, and the key or position after which the next page begins; null on the last page.</summary>
    public async Task<(List<EntityRow> Rows, ByteString? Next)> JoinAsync(
        IReadOnlyList<(KeyRange Range, ScanPage Page)> pages, CancellationToken cancellation)
    {
        ShardingKind kind = (await caller.MapAsync(_deadline.Remaining, cancellation).ConfigureAwait(false)).Kind;
        (List<EntityRow> rows, ByteString? next) = Join(pages, kind);
        return (gate is null ? rows : await gate.KeepAllowedAsync(rows, cancellation).ConfigureAwait(false), next);
    }

    /// <inheritdoc cref="JoinAsync"/>
    public static (List<EntityRow> Rows, ByteString? Next) Join(IReadOnlyList<(KeyRange Range, ScanPage Page)> pages, ShardingKind kind)
    {
        // Beyond the first page that was cut short, rows may be missing. After a merge a shard also answers for other ranges.
        ByteString? end = pages.Where(each => each.Page.HasMore).Select(each => EndOf(each.Page)).Min(KeyOrder);
        List<EntityRow> rows = [.. pages.SelectMany(each => each.Page.Rows
                .Where(row => each.Range.Contains(kind, EntityEnvelope.PlaceOf(row.Key.Span))))
            .Where(row => end is null || KeyOrder.Compare(PlaceOf(row), end) <= 0).DistinctBy(row => row.Key).OrderBy(PlaceOf, KeyOrder)];
        return (rows, end);
    }

    /// <summary>Waits until every shard has built the index, and has those begin that no handler has told of it.</summary>
    public async Task<(KeyRange Range, ScanPage Page)[]> ReadShardsAsync(Scan scan, CancellationToken cancellation)
    {
        await caller.MapAsync(_deadline.Remaining, cancellation).ConfigureAwait(false);
        scan = Scope is not null && scan.Prefix.Length < Scope.Length ? new Scan(scan) { Prefix = Scope } : scan;
        while (true)
        {
            (KeyRange Range, ScanPage Page)[] pages = await (View?.ScanAsync(scan, _deadline, cancellation)
                ?? caller.Pages.ScanAsync(scan, ReadLevel.Strong, _deadline.Remaining, cancellation))
                .ConfigureAwait(false);
            if (!Array.Exists(pages, each => each.Page.IsIndexIncomplete))
            {
                RowsReceived += pages.Sum(each => each.Page.Rows.Count + each.Page.Outdated.Count);
                return LastPages = pages;
            }

            foreach (ByteString key in pages.Select(each => each.Page.DeclareAt).Where(key => !key.IsEmpty))
            {
                // A shard declares the index on stamps by itself, once all its replicas can keep it.
                Commit commit = scan.Index == StateStamp.IndexName ? new()
                    : scan.Range is null ? new() { Indexes = { scan.Index } }
                    : new() { OrderedIndexes = { scan.Index } };
                await caller.AskShardAsync(new EntityRequest { Key = key, Commit = commit }, _deadline.Remaining, cancellation).ConfigureAwait(false);
            }

            await caller.Runtime.DelayAsync(IndexPause, caller.Clock, cancellation).ConfigureAwait(false);
            if (View is Moment && !IsOutOfTime)
            {
                string name = IndexNames.Describe(scan.Index);
                throw new EntityException(
                    EntityFailure.Cliff, $"The index on '{name}' was not built yet at this moment. Start again.");
            }

            if (IsOutOfTime)
            {
                throw new RequestTimedOutException($"The index on '{IndexNames.Describe(scan.Index)}' is still being built.");
            }
        }
    }

    public static ByteString PlaceOf(EntityRow row) => row.Position.IsEmpty ? row.Key : row.Position;

    /// <summary>The last key or position that a page with more to come speaks of.</summary>
    public static ByteString EndOf(ScanPage page) =>
        page.PassedThrough.IsEmpty ? PlaceOf(page.Rows[^1]) : page.PassedThrough;
}
