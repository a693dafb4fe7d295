using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using ActorPhysics.Client.Overload;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <summary>One run of a query. It turns batches of rows into a page or a stream of states, and keeps the pace of a scan.</summary>
internal sealed class QueryReader<TState>(EntityStates<TState> states, QueryUnion union, ScanSettings<TState>? scan, ReadGate gate)
    where TState : class
{
    // Many readers of a stream want only its start.
    private const int FirstStreamRows = 100;

    // A scan pays for every row that the shards send, and they fill its page together.
    private const int FirstScanRows = 8;

    // Replicas and threads serve batches in their order, so short ones let other queries take turns.
    private const int RowsInTurns = 100;

    private long _examined;
    private long _matched;

    /// <summary>A token holds the values and the id of a row, so a page ends only at one that the caller may see.</summary>
    public async Task<EntityPage<TState>> ReadPageAsync(string? page, int limit, CancellationToken cancellation)
    {
        ByteString after = string.IsNullOrEmpty(page) ? ByteString.Empty : union.PlaceIn(page);
        ImmutableHashSet<UInt128>.Builder? met = union.HasFixedPlaces ? null : MetEntities.Before(page);
        var items = new OrderedDictionary<string, TState>(StringComparer.Ordinal);
        OrderedSearch? shared = scan is null ? await states.NewSearchAsync(gate, cancellation).ConfigureAwait(false) : null;
        await foreach (QueryBatch batch in ReadBatchesAsync(after, scan is null ? limit : FirstScanRows, shared, cancellation).ConfigureAwait(false))
        {
            int used = Fill(items, batch, limit, met);
            bool hasMore = used < batch.Rows.Count || batch.End is not null;
            if (hasMore && used > 0 && (items.Count == limit || MayEndShort(items.Count)))
            {
                string next = union.TokenOf(batch.Rows[used - 1].Place);
                if (met is not null)
                {
                    MetEntities.Attach(next, met);
                }

                return new EntityPage<TState>(items, next);
            }
        }

        return new EntityPage<TState>(items, Next: null);
    }

    public async IAsyncEnumerable<KeyValuePair<string, TState>> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        _examined = 0;
        _matched = 0;

        // Within a transaction, its own calls may move an entity ahead of the reader.
        HashSet<UInt128>? met = union.HasFixedPlaces ? null : [];
        await foreach (QueryBatch batch in ReadBatchesAsync(ByteString.Empty, FirstStreamRows, shared: null, cancellation).ConfigureAwait(false))
        {
            var items = new OrderedDictionary<string, TState>(StringComparer.Ordinal);
            Fill(items, batch, limit: int.MaxValue, met);
            foreach (KeyValuePair<string, TState> item in items)
            {
                cancellation.ThrowIfCancellationRequested();
                yield return item;
            }
        }
    }

    /// <summary>A scan gives a token after about a second's work. Other pages must not show by their size that rows are hidden.</summary>
    private bool MayEndShort(int items) => scan is null
        ? !gate.HasHidden && (items > 0 || _examined >= EntityRequests.MaxPageRows)
        : _examined >= scan.StatesPerSecond;

    /// <summary>Returns how many of the rows it has looked at.</summary>
    private int Fill(OrderedDictionary<string, TState> items, QueryBatch batch, int limit, ISet<UInt128>? met)
    {
        int used = 0;
        while (used < batch.Rows.Count && items.Count < limit)
        {
            Candidate next = batch.Rows[used++];
            string id = states.Type.IdOf(next.Row.Key);
            if (!items.ContainsKey(id)
                && states.TryRead(next.Row.Key, next.Row.State, next.Part.Search) is { } state
                && next.Part.Yields(state)
                && scan?.Filter(state) != false
                && met?.Add(MetEntities.HashOf(next.Row.Key)) != false)
            {
                items.Add(id, state);
                _matched++;
            }
        }

        _examined += used;
        scan?.Progress?.Report(new ScanProgress(_examined, _matched));
        return used;
    }

    /// <param name="shared">Holds one timeout for all batches; null to give each its own.</param>
    private async IAsyncEnumerable<QueryBatch> ReadBatchesAsync(
        ByteString start, int rows, OrderedSearch? shared, [EnumeratorCancellation] CancellationToken cancellation)
    {
        EntityCaller caller = states.Caller;
        for (ByteString? after = start; after is not null;)
        {
            cancellation.ThrowIfCancellationRequested();
            rows = Math.Min(rows, scan?.MaxBatchRows ?? EntityRequests.MaxPageRows);
            rows = CallWatch.Current is { KeepsOthersWaiting: true } ? Math.Min(rows, RowsInTurns) : rows;
            long began = caller.Clock.GetTimestamp();
            OrderedSearch search = shared ?? await states.NewSearchAsync(gate, cancellation).ConfigureAwait(false);
            QueryBatch batch;
            using (shared is null ? states.StartSpan("batch") : null)
            {
                batch = await union.ReadAsync(search, after, rows, cancellation).ConfigureAwait(false);
            }

            // The pause precedes the results, so that the pace also holds from one page to the next.
            if (scan?.PauseAfter(search.Shards.RowsReceived, caller.Clock.GetElapsedTime(began)) is { Ticks: > 0 } pause)
            {
                await caller.Runtime.DelayAsync(pause, caller.Clock, cancellation).ConfigureAwait(false);
            }

            yield return batch;
            after = batch.End;
            rows = Math.Min(scan is null ? int.MaxValue : 2 * rows, union.MostRowsOfPart);
        }
    }
}
