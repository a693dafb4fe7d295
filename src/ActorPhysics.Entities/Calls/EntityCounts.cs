using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Calls;

/// <summary>What the command line and the dashboard show of an entity type.</summary>
/// <param name="OverdueTimers">Those that are due and have not taken effect, dead letters included.</param>
internal sealed record EntityCounts(string Type, long Entities, long Timers, long OverdueTimers)
{
    /// <summary>To be asked of each shard once.</summary>
    public static byte[] Query(TimeProvider clock) => EntityRequests.Encode(new EntityRequest { CountAt = (ulong)clock.GetUtcNow().ToUnixTimeMilliseconds() });

    /// <summary>The states that the sweep has yet to rewrite; 0 if no schema was given.</summary>
    public long Outdated { get; private init; }

    public static async Task<EntityCounts[]> ReadAsync(
        EntityCaller caller, IEnumerable<TypeSchema> schemas, TimeSpan timeout, CancellationToken cancellation)
    {
        IReadOnlyList<ShardAnswer> shards =
            await caller.Space.ReadShardsAsync(KeyRange.All, Query(caller.Clock), ReadLevel.Strong, timeout, cancellation).ConfigureAwait(false);
        return Sum(shards.DistinctBy(each => each.Shard.Group).Select(each => each.Reply.Result), schemas);
    }

    public static EntityCounts[] Sum(IEnumerable<ReadOnlyMemory<byte>> answers, params IEnumerable<TypeSchema> schemas) =>
    [
        .. answers.SelectMany(answer => Catalog.Parser.ParseFrom(answer.Span).Rows).Where(row => !EntityEnvelope.IsInternal(row.Name.Span))
            .GroupBy(row => row.Name.ToStringUtf8(), StringComparer.Ordinal)
            .Select(type => new EntityCounts(type.Key, type.Sum(row => row.Entities), type.Sum(row => row.Timers), type.Sum(row => row.FiredTimers))
            {
                Outdated = schemas.Where(schema => schema.Name == type.Key).Sum(schema => type.Sum(schema.CountOutdated)),
            })
            .OrderBy(counts => counts.Type, StringComparer.Ordinal),
    ];
}
