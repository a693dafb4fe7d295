using ActorPhysics.Actors.StateMachines.Entities;
using ActorPhysics.Client;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>
/// Reads a range of an ordered index from all shards. Its rows are right only for states that were written under this build's meaning of the
/// members. While there are others, it reads all states instead. See docs/design/queries.md.
/// </summary>
/// <param name="onUnreadable">Decides about a state that has to be read, and cannot. It returns the JSON to go by, or null to skip it.</param>
internal sealed class OrderedSearch(
    EntityCaller caller, EntityType type, TimeSpan timeout, Func<EntityRow, EntityException, ByteString?> onUnreadable, ReadGate? gate = null)
{
    private readonly EntityScan _shards = new(caller, timeout, gate);

    /// <summary>Returns the first rows, and the position after which the next page begins; null on the last page.</summary>
    public async Task<(List<EntityRow> Rows, ByteString? Next)> ReadAsync(QueryPlan plan, int limit, CancellationToken cancellation)
    {
        if (await TryReadIndexAsync(plan, limit, cancellation).ConfigureAwait(false) is not var (rows, next))
        {
            return await ReadAllStatesAsync(plan, limit, cancellation).ConfigureAwait(false);
        }

        return rows.Count > limit ? (rows[..limit], rows[limit - 1].Position) : (rows, next);
    }

    /// <summary>Returns the entities, other than the given one, that have these values: all of them, or at least two.</summary>
    public async Task<List<EntityRow>> FindOthersAsync(OrderedIndex index, byte[] sortKey, ByteString entity, CancellationToken cancellation)
    {
        const int Wanted = 2;
        List<EntityRow> others = [];
        for (QueryPlan? rest = QueryPlan.OfValue(index, sortKey); rest is not null && others.Count < Wanted;)
        {
            (List<EntityRow> rows, ByteString? next) = await ReadAsync(rest, Wanted + 1, cancellation).ConfigureAwait(false);
            others.AddRange(rows.Where(row => row.Key != entity));
            rest = next is null ? null : rest.After(next);
        }

        return others;
    }

    public async Task<long> CountAsync(QueryPlan plan, CancellationToken cancellation)
    {
        plan = plan with { Range = new PositionRange(plan.Range) { OmitsStates = true } };
        long count = 0;
        for (QueryPlan? rest = plan; rest is not null;)
        {
            if (await TryReadIndexAsync(rest, EntityRequests.MaxPageRows, cancellation).ConfigureAwait(false) is not { } page)
            {
                count = 0;
                await VisitAllStatesAsync(plan, _ => count++, cancellation).ConfigureAwait(false);
                break;
            }

            count += page.Rows.Count;
            rest = page.Next is null ? null : plan.After(page.Next);
            RequireTime(rest is not null, $"The count had reached {count}, and ran out of time. It reads one row of the index for each entity.");
        }

        return count;
    }

    private async Task<(List<EntityRow> Rows, ByteString? Next)?> TryReadIndexAsync(QueryPlan plan, int limit, CancellationToken cancellation)
    {
        (KeyRange Range, ScanPage Page)[] pages = await ReadShardsAsync(plan.Index, plan.Range, limit, cancellation).ConfigureAwait(false);
        StampRow[] stamps = [.. pages.SelectMany(each => each.Page.Stamps)];
        if (!Array.TrueForAll(pages, each => each.Page.HasAllStamps) || !Array.TrueForAll(stamps, plan.Index.Trusts))
        {
            return null;
        }

        foreach (PositionRange unnamed in plan.UnnamedRanges)
        {
            if ((await ReadShardsAsync(plan.Index, unnamed, limit: 1, cancellation).ConfigureAwait(false)).Any(each => each.Page.Rows.Count > 0))
            {
                return null;
            }
        }

        return await _shards.JoinAsync(pages, cancellation).ConfigureAwait(false);
    }

    private Task<(KeyRange Range, ScanPage Page)[]> ReadShardsAsync(
        OrderedIndex index, PositionRange range, int limit, CancellationToken cancellation) =>
        _shards.ReadShardsAsync(
            new Scan { Prefix = type.Prefix, Index = index.StoredName, Range = range, Limit = limit }, ReadLevel.Strong, cancellation);

    private async Task<(List<EntityRow> Rows, ByteString? Next)> ReadAllStatesAsync(QueryPlan plan, int limit, CancellationToken cancellation)
    {
        var first = new SortedSet<EntityRow>(Comparer<EntityRow>.Create((one, other) => EntityScan.KeyOrder.Compare(one.Position, other.Position)));
        bool hasMore = false;
        await VisitAllStatesAsync(plan, Keep, cancellation).ConfigureAwait(false);
        return ([.. first], hasMore ? first.Max!.Position : null);

        void Keep(EntityRow row)
        {
            first.Add(row);
            hasMore |= first.Count > limit && first.Remove(first.Max!);
        }
    }

    private async Task VisitAllStatesAsync(QueryPlan plan, Action<EntityRow> visit, CancellationToken cancellation)
    {
        for (ByteString? after = ByteString.Empty; after is not null;)
        {
            var scan = new Scan { Prefix = type.Prefix, After = after, Limit = EntityRequests.MaxPageRows };
            (KeyRange, ScanPage)[] pages = await _shards.ReadShardsAsync(scan, ReadLevel.Strong, cancellation).ConfigureAwait(false);
            (List<EntityRow> rows, after) = await _shards.JoinAsync(pages, cancellation).ConfigureAwait(false);
            foreach (EntityRow row in rows)
            {
                if (InOwnForm(plan, row) is { } state && SortKeys.Of(plan.Index.StoredName, state.Span, out _) is { } key)
                {
                    row.Position = ByteString.CopyFrom(OrderedRows.PositionOf(key, row.Key.Span, plan.Range.IsDescending));
                    if (plan.Contains(row.Position))
                    {
                        visit(row);
                    }
                }
            }

            RequireTime(
                after is not null,
                $"The query by {plan.Index} had to read the states that another build stored, and ran out of time. It is fast again once every "
                + "node and this client have one build, and those states are rewritten: see 'actorphysics entities list'.");
        }
    }

    private ByteString? InOwnForm(QueryPlan plan, EntityRow row)
    {
        var stamp = new StampRow { Stamp = ByteString.CopyFrom(StateStamp.Of(row.State.Span)) };
        try
        {
            return plan.UnnamedRanges is [] && plan.Index.Trusts(stamp)
                ? row.State
                : type.StateCodec.Encode(type.Read(type.IdOf(row.Key), row.State), maxBytes: int.MaxValue);
        }
        catch (EntityException fault)
        {
            return onUnreadable(row, fault);
        }
    }

    private void RequireTime(bool goesOn, string problem)
    {
        if (goesOn && _shards.IsOutOfTime)
        {
            throw new RequestTimedOutException(problem);
        }
    }
}
