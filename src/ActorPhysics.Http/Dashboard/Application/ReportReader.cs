using ActorPhysics.Entities.Calls;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Reads a type's steps, and its overdue, failing and paused entities.</summary>
internal static class ReportReader
{
    private const int MaxListed = 25;

    /// <summary>Null if a shard gives no report.</summary>
    /// <param name="outboxRefusal">Why the viewer may not see failures; null if there is no reason.</param>
    public static async Task<ReportView?> ReadAsync(EntityShards shards, ReadReport query, string? outboxRefusal)
    {
        PeerAnswer[] answers = await shards.ReadAllAsync(ClusterReport.Encode(query)).ConfigureAwait(false);
        if (!Array.TrueForAll(answers, answer => answer.IsDone))
        {
            return null;
        }

        IEnumerable<PeerAnswer> ofGroups = shards.Map.Shards.Zip(answers).DistinctBy(each => each.First.Group).Select(each => each.Second);
        TypeReport report = ClusterReport.Join(query, [.. ofGroups.Select(answer => TypeReport.Parser.ParseFrom(answer.Result.Span))]);
        return new ReportView(
            List(report.Steps, report.IsIncomplete, each => new StepRow(each.Step, each.Count, each.HasMore)),
            List(report.Processes, report.HasMoreProcesses, row => new WaitingRow(StoredText.NameOf(row.Key.Span), row.Step, row.Since)),
            outboxRefusal is null ? List(report.Failures, report.MayHaveMoreFailures, RowOf) : new([], $"Not shown: {outboxRefusal}."),
            List(report.Paused, report.HasMorePaused, key => StoredText.NameOf(key.Span)));
    }

    private static Listing<TRow> List<T, TRow>(IReadOnlyCollection<T> all, bool hasMore, Func<T, TRow> describe) =>
        new([.. all.Take(MaxListed).Select(describe)], hasMore || all.Count > MaxListed ? "This list may be incomplete." : null);

    private static FailingRow RowOf(FailureRow row) =>
        new(StoredText.NameOf(row.Key.Span), row.Work.LastFailure, row.Work.Attempts, row.Work.Since, row.DeadLetter.Length > 0);
}
