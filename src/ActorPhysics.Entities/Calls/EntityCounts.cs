using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Calls;

/// <summary>What the command line and the dashboard show of an entity type.</summary>
/// <param name="OverdueTimers">Those that are due and have not taken effect, dead letters included.</param>
internal sealed record EntityCounts(string Type, long Entities, long Timers, long OverdueTimers)
{
    /// <summary>To be asked of each shard once.</summary>
    public static byte[] Query(TimeProvider clock) => EntityRequests.Encode(new EntityRequest { CountAt = (ulong)clock.GetUtcNow().ToUnixTimeMilliseconds() });

    public static EntityCounts[] Sum(IEnumerable<ReadOnlyMemory<byte>> answers) =>
    [
        .. answers.SelectMany(answer => Catalog.Parser.ParseFrom(answer.Span).Rows).GroupBy(row => row.Name.ToStringUtf8(), StringComparer.Ordinal)
            .Select(type => new EntityCounts(type.Key, type.Sum(row => row.Entities), type.Sum(row => row.Timers), type.Sum(row => row.FiredTimers)))
            .OrderBy(counts => counts.Type, StringComparer.Ordinal),
    ];
}
