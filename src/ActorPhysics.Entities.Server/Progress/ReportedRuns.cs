using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Server.Scheduling;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Progress;

/// <summary>Tells the shard whether a call may have reported progress. See docs/design/progress.md.</summary>
internal static class ReportedRuns
{
    public const uint Unknown = 0;

    public static void NoteIn(AttemptResult result, Attempt attempt)
    {
        if (!OwedQueues.IsOfEntities(attempt.Item.Queue) && RunOf(attempt, result) is { } run)
        {
            result.Settlement.ProgressRun = run;
        }
    }

    private static uint? RunOf(Attempt attempt, AttemptResult result)
    {
        if (attempt.Call is { } call && !result.IsPostponed)
        {
            return call.ProgressRun == 0 ? null : call.ProgressRun;
        }

        bool mayHaveRunUnseen = attempt is { IsOwn: false, Policy.LogsAttempts: false } && result.Settlement.Kind != SettlementKind.Retry;
        if (result.LostBecause is not null || mayHaveRunUnseen)
        {
            return Unknown;
        }

        return attempt.Item.HasProgressRun ? attempt.Item.ProgressRun : null;
    }
}
