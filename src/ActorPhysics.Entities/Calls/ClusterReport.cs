using ActorPhysics.Client;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Calls;

/// <summary>Joins what the shards report of one entity type.</summary>
internal static class ClusterReport
{
    public static byte[] Encode(ReadReport query) => EntityRequests.Encode(new EntityRequest { Report = query });

    public static async Task<TypeReport> ReadAsync(EntityCaller caller, ReadReport query, TimeSpan timeout, CancellationToken cancellation)
    {
        await caller.MapAsync(timeout, cancellation).ConfigureAwait(false);
        IReadOnlyList<ShardAnswer> shards =
            await caller.Space.ReadShardsAsync(KeyRange.All, Encode(query), ReadLevel.Strong, timeout, cancellation).ConfigureAwait(false);
        return Join(query, [.. shards.DistinctBy(each => each.Shard.Group).Select(each => TypeReport.Parser.ParseFrom(each.Reply.Result.Span))]);
    }

    /// <summary>The processes and the failures that have waited longest come first, and missed periods last.</summary>
    public static TypeReport Join(ReadReport query, TypeReport[] shards)
    {
        const int Most = ReportLimits.MaxRows;
        ProcessRow[] processes = [.. shards.SelectMany(each => each.Processes).OrderBy(row => query.Step.Length > 0 ? row.Since : row.OverdueAt)];
        FailureRow[] failures =
        [
            .. shards.SelectMany(each => each.Failures)
                .OrderBy(row => row.Work.Queue == OwedQueues.Periods).ThenBy(row => row.Work.Since),
        ];
        IEnumerable<StepCount> steps = shards.SelectMany(each => each.Steps).GroupBy(each => each.Step, StringComparer.Ordinal)
            .Select(same => new StepCount { Step = same.Key, Count = same.Sum(each => each.Count), HasMore = same.Any(each => each.HasMore) });
        return new TypeReport
        {
            Steps = { steps.OrderBy(each => each.Step, StringComparer.Ordinal) },
            Processes = { processes.Take(Most) },
            HasMoreProcesses = processes.Length > Most || shards.Any(each => each.HasMoreProcesses),
            Failures = { failures.Take(Most) },
            MayHaveMoreFailures = failures.Length > Most || shards.Any(each => each.MayHaveMoreFailures),
            Paused = { shards.SelectMany(each => each.Paused).Order(EntityScan.KeyOrder) },
            HasMorePaused = shards.Any(each => each.HasMorePaused),
            IsIncomplete = shards.Any(each => each.IsIncomplete),
        };
    }
}
