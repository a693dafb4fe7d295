using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Queries;

/// <param name="Last">The id after which the next batch begins; null in the last.</param>
internal sealed record IdBatch(List<string> Ids, int Examined, string? Last);

/// <summary>
/// Finds a query's matches in the order of their ids. In the order of an index, an entity whose member changes would be met twice, or never.
/// </summary>
/// <param name="indexed">The query's only range, if its rows are in that order; null to examine the whole type.</param>
internal sealed class IdWalk<TState>(EntityStates<TState> states, QueryPart? indexed, Filter filter, ScanSettings<TState>? scan)
    where TState : class
{
    private const int MaxExamined = 1000;

    private readonly QueryPart _part = (indexed ?? KeyedPart.OfAll(states.Type)).PlacedByKey();

    public ReadGate Gate { get; } = states.NewGate();

    public EntityType Type => states.Type;

    public int StatesPerSecond => scan?.StatesPerSecond ?? ScanSettings<TState>.DefaultStatesPerSecond;

    /// <param name="after">Empty at the start.</param>
    public async Task<IdBatch> ReadAsync(string after, int limit)
    {
        OrderedSearch search = await states.NewSearchAsync(Gate, CancellationToken.None).ConfigureAwait(false);
        ShardMap map = await states.Caller.MapAsync(HandlerRun.Limit, CancellationToken.None).ConfigureAwait(false);
        int most = Math.Min(MaxExamined, StatesPerSecond);
        List<string> ids = [];
        int examined = 0;
        string? last = after;
        for (int rows = Math.Min(limit, most); last is not null && ids.Count < limit && search.Shards.RowsReceived < most; rows *= 2)
        {
            int perShard = Math.Clamp((rows / map.Shards.Length) + 1, 1, most);
            QueryBatch batch = await _part.ReadAsync(search, PlaceOf(last), through: null, perShard, CancellationToken.None).ConfigureAwait(false);
            foreach (Candidate next in batch.Rows)
            {
                if (ids.Count == limit)
                {
                    return new IdBatch(ids, examined, last);
                }

                examined++;
                last = Type.IdOf(next.Row.Key);
                if (states.TryRead(next.Row.Key, next.Row.State, _part.Search) is { } state && Matches(state))
                {
                    ids.Add(last);
                }
            }

            last = batch.End is null ? null : Type.IdOf(batch.End);
        }

        return new IdBatch(ids, examined, last);
    }

    /// <summary>No index has found this entity, so all conditions are checked.</summary>
    public async Task<bool> SelectsAsync(string id) =>
        await states.GetAsync(id).ConfigureAwait(false) is { } state && MeetsConditions(state) && scan?.Filter(state) != false;

    private bool Matches(TState state) => (indexed?.Yields(state) ?? MeetsConditions(state)) && scan?.Filter(state) != false;

    private bool MeetsConditions(TState state) => filter.Alternatives.Any(all => all.All(each => each.HoldsIn(state)));

    private ByteString PlaceOf(string id) => id == "" ? ByteString.Empty : ByteString.CopyFromUtf8($"{Type.Name}/{id}");
}
