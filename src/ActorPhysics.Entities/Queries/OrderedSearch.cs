using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>Decides about a state that this build cannot read. It returns the JSON to go by, or null to skip the state.</summary>
/// <param name="showsOtherValue">Whether its indexed members can be read by themselves, and do not match.</param>
internal delegate ByteString? UnreadableRule(EntityRow row, EntityException fault, bool showsOtherValue);

/// <summary>
/// Reads a range of an ordered index from all shards. Its rows are right only for states that were written under this build's meaning of the
/// members. It reads the others themselves, and all states while those are the most. See docs/design/queries.md.
/// </summary>
internal sealed class OrderedSearch(
    EntityCaller caller, EntityType type, TimeSpan timeout, UnreadableRule onUnreadable, ReadGate? gate = null,
    IShardView? view = null, ByteString? scope = null)
{
    private readonly EntityScan _shards = new(caller, timeout, gate) { View = view, Scope = scope };

    /// <summary>Reads under this search's timeout and read filters.</summary>
    public EntityScan Shards => _shards;

    /// <summary>The time of each shard's log when it was read last.</summary>
    public (KeyRange Range, ulong Time)[] ShardTimes => Array.ConvertAll(_shards.LastPages, each => (each.Range, each.Page.Time));

    /// <summary>Returns the first rows of each shard, merged, and the position after which the next page begins; null on the last page.</summary>
    public async Task<(List<EntityRow> Rows, ByteString? Next)> ReadAsync(QueryPlan plan, int limit, CancellationToken cancellation)
    {
        // Most rows under the key of null are no match for an unkeyed value.
        int pageRows = plan.Equal.Any(value => value.UnkeyedJson is not null) ? EntityRequests.MaxPageRows : limit;
        while (await TryReadIndexAsync(plan, pageRows, cancellation).ConfigureAwait(false) is var (rows, next, _))
        {
            if (rows.Count > 0 || next is null || !plan.Equal.Any(value => value.IsAmbiguous))
            {
                return (rows, next);
            }

            RequireTime(goesOn: true, $"The query by {plan.Index} ran out of time among the states in which a member is null or has no order.");
            plan = plan.After(next);
        }

        ScanPage first = await ReadStatesAsync(plan, new Scan(), limit, cancellation).ConfigureAwait(false);
        return ([.. first.Rows], first.HasMore ? first.Rows[^1].Position : null);
    }

    /// <summary>Returns the entities, other than the given one, that have these values: all of them, or at least two.</summary>
    public async Task<List<EntityRow>> FindOthersAsync(QueryPlan values, ByteString entity, CancellationToken cancellation)
    {
        const int Wanted = 2;
        List<EntityRow> others = [];
        for (QueryPlan? rest = values; rest is not null && others.Count < Wanted;)
        {
            (List<EntityRow> rows, ByteString? next) = await ReadAsync(rest, Wanted + 1, cancellation).ConfigureAwait(false);
            others.AddRange(rows.Where(row => row.Key != entity).Take(Wanted + 1));
            rest = next is null ? null : rest.After(next);
        }

        return others;
    }

    /// <summary>The search needs a view, so that no match moves meanwhile.</summary>
    public async Task<long> CountAsync(QueryPlan plan, CancellationToken cancellation)
    {
        long count = 0;
        long receivedBefore = _shards.RowsReceived;
        bool readsStates = false;
        for (QueryPlan? rest = plan with { Range = new PositionRange(plan.Range) { OmitsStates = true } }; rest is not null;)
        {
            if (readsStates || await TryReadIndexAsync(rest, EntityRequests.MaxPageRows, cancellation).ConfigureAwait(false) is not { } page)
            {
                await VisitStatesAsync(rest, new Scan(), Count, cancellation).ConfigureAwait(false);
                break;
            }

            page.Rows.ForEach(Count);
            rest = page.Next is null ? null : rest.After(page.Next);
            RequireTime(rest is not null, $"The count had reached {count}, and ran out of time. It reads one row of the index for each entity.");

            // Each page reads the outdated states again, which must not cost more than one pass through all.
            long states = _shards.LastPages.Sum(each => each.Page.Stamps.Sum(row => row.States));
            readsStates = page.SliceEnd is not null && _shards.RowsReceived - receivedBefore > states;
        }

        return count;

        void Count(EntityRow row) => count++;
    }

    private static bool IsUpTo(ByteString place, ByteString? end) => end is null || EntityScan.KeyOrder.Compare(place, end) <= 0;

    /// <summary>Null if the index is of no use. Each entity is judged by the one read whose slice has its key.</summary>
    private async Task<IndexPage?> TryReadIndexAsync(QueryPlan plan, int limit, CancellationToken cancellation)
    {
        IndexPage? page = await TryReadSliceAsync(plan, limit, ByteString.Empty, cancellation).ConfigureAwait(false);
        for (ByteString? after = page?.SliceEnd; page is not null && after is not null;)
        {
            RequireTimeForStates(goesOn: true, plan);
            if (await TryReadSliceAsync(plan, limit, after, cancellation).ConfigureAwait(false) is not { } more)
            {
                return null;
            }

            List<EntityRow> rows = [.. page.Rows.Concat(more.Rows).OrderBy(row => row.Position, EntityScan.KeyOrder)];
            ByteString?[] ends = [page.Next, more.Next, rows.Count > limit ? rows[limit - 1].Position : null];
            ByteString? next = ends.OfType<ByteString>().Min(EntityScan.KeyOrder);
            page = page with { Rows = rows.FindAll(row => IsUpTo(row.Position, next)), Next = next };
            after = more.SliceEnd;
        }

        return page;
    }

    /// <summary>Returns the first matches among the keys after one, as far as the outdated states of one read reach.</summary>
    private async Task<IndexPage?> TryReadSliceAsync(QueryPlan plan, int limit, ByteString after, CancellationToken cancellation)
    {
        var ranges = new IndexRanges(_shards, type.Prefix, plan, limit, after, cancellation);
        await ranges.ReadAsync().ConfigureAwait(false);
        if (!ranges.AreComplete)
        {
            return null;
        }

        ByteString[] marked =
            [.. ranges.Stamps.Where(row => row.Has(UnkeyedValues.Mark) && plan.Index.Trusts(row)).Select(row => row.Stamp).Distinct()];
        bool mayLackMarks = ranges.Stamps.Any(row => plan.Index.Trusts(row) && !row.Fits(UnkeyedValues.AreMarked));
        bool mayHaveUnkeyed = marked.Length > 0 || mayLackMarks;
        if (plan.Range.OmitsStates && plan.Equal.Any(value => value.UnkeyedJson is not null || (value.IsAmbiguous && mayHaveUnkeyed)))
        {
            QueryPlan withStates = plan with { Range = new PositionRange(plan.Range) { OmitsStates = false } };
            return await TryReadSliceAsync(withStates, limit, after, cancellation).ConfigureAwait(false);
        }

        if (plan is { TextBounds: not [], UnkeyedRange: { } ofNull } && mayLackMarks)
        {
            // Until the sweep has marked the states of release 0.4.0, any row under null may be a match.
            var nulls = new IndexRanges(_shards, type.Prefix, plan with { Range = ofNull }, EntityRequests.MaxPageRows, after, cancellation);
            await nulls.ReadAsync().ConfigureAwait(false);
            if (!nulls.AreComplete)
            {
                return null;
            }

            ranges.Pages.AddRange(nulls.Pages);
        }

        foreach (ByteString stamp in plan.UnkeyedRange is null ? [] : marked)
        {
            var byStamp = new Scan { Index = StateStamp.IndexName, Value = stamp };
            ranges.Pages.Add((KeyRange.All, await ReadStatesAsync(plan, byStamp, limit, cancellation).ConfigureAwait(false)));
        }

        ByteString? end = ranges.SliceEnd;
        List<EntityRow> outdated = await MatchOutdatedAsync(plan, ranges, IsInSlice, cancellation).ConfigureAwait(false);
        ranges.Pages.Add((KeyRange.All, new ScanPage { Rows = { outdated } }));
        (List<EntityRow> rows, ByteString? next) = await _shards.JoinAsync(ranges.Pages, cancellation).ConfigureAwait(false);
        HashSet<object> matched = new(outdated, ReferenceEqualityComparer.Instance);
        rows.RemoveAll(row => !matched.Contains(row) && !plan.Matches(row.Position, row.State));
        return new IndexPage(rows.FindAll(IsInSlice), next, end);

        bool IsInSlice(EntityRow row) => !IsUpTo(row.Key, after) && IsUpTo(row.Key, end);
    }

    private async Task<List<EntityRow>> MatchOutdatedAsync(
        QueryPlan plan, IndexRanges ranges, Func<EntityRow, bool> isInSlice, CancellationToken cancellation)
    {
        (KeyRange, ScanPage)[] pages =
            [.. from each in ranges.Pages
                where each.Page.Outdated.Count > 0
                select (each.Range, new ScanPage { Rows = { each.Page.Outdated.Where(isInSlice) } })];
        return pages is [] ? [] : (await _shards.JoinAsync(pages, cancellation).ConfigureAwait(false)).Rows.FindAll(row => TryPlace(plan, row));
    }

    /// <summary>Returns the first matches among all the states of a scan.</summary>
    private async Task<ScanPage> ReadStatesAsync(QueryPlan plan, Scan states, int limit, CancellationToken cancellation)
    {
        var first = new SortedSet<EntityRow>(Comparer<EntityRow>.Create((one, other) => EntityScan.KeyOrder.Compare(one.Position, other.Position)));
        bool hasMore = false;
        await VisitStatesAsync(plan, states, Keep, cancellation).ConfigureAwait(false);
        return new ScanPage { Rows = { first }, HasMore = hasMore };

        void Keep(EntityRow row)
        {
            first.Add(row);
            hasMore |= first.Count > limit && first.Remove(first.Max!);
        }
    }

    private async Task VisitStatesAsync(QueryPlan plan, Scan states, Action<EntityRow> visit, CancellationToken cancellation)
    {
        for (ByteString? after = ByteString.Empty; after is not null;)
        {
            var scan = new Scan(states) { Prefix = type.Prefix, After = after, Limit = EntityRequests.MaxPageRows, TakesShortPage = true };
            (KeyRange, ScanPage)[] pages = await _shards.ReadShardsAsync(scan, cancellation).ConfigureAwait(false);
            (List<EntityRow> rows, after) = await _shards.JoinAsync(pages, cancellation).ConfigureAwait(false);
            rows.FindAll(row => TryPlace(plan, row)).ForEach(visit);
            RequireTimeForStates(after is not null, plan);
        }
    }

    /// <summary>Gives a row the position that its state has for this build, and returns whether it matches.</summary>
    private bool TryPlace(QueryPlan plan, EntityRow row)
    {
        try
        {
            return TryPlace(plan, row, plan.Index.InOwnForm(type, type.IdOf(row.Key), row.State));
        }
        catch (EntityException fault)
        {
            bool isOfOtherValue = plan.Index.Members.All(member => member.IsPlainIn(row.State.Span)) && !TryPlace(plan, row, row.State);
            return onUnreadable(row, fault, isOfOtherValue) is { } json && TryPlace(plan, row, json);
        }
    }

    private static bool TryPlace(QueryPlan plan, EntityRow row, ByteString state)
    {
        if (SortKeys.Of(plan.Index.StoredName, state.Span, out _) is not { } key)
        {
            return false;
        }

        row.Position = ByteString.CopyFrom(SortKeys.PositionOf(key, row.Key.Span, plan.Range.IsDescending));
        return plan.Matches(row.Position, state);
    }

    private void RequireTimeForStates(bool goesOn, QueryPlan plan) => RequireTime(
        goesOn,
        $"The query by {plan.Index} had to read the states that another build stored, and ran out of time. It is fast again once every "
        + "node and this client have one build, and those states are rewritten: see 'actorphysics entities list'.");

    private void RequireTime(bool goesOn, string problem)
    {
        if (goesOn && _shards.IsOutOfTime)
        {
            throw new RequestTimedOutException(problem);
        }
    }

    /// <param name="Next">The position after which the next page begins; null on the last.</param>
    /// <param name="SliceEnd">The last key of the page's first slice; null if there is no other slice.</param>
    private sealed record IndexPage(List<EntityRow> Rows, ByteString? Next, ByteString? SliceEnd);
}
