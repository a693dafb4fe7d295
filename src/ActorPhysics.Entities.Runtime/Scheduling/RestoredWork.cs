using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Machine;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Runtime;

/// <summary>Decides which of the timers and messages that a restore or put-back repeats have to wait.</summary>
internal static class RestoredWork
{
    // A shard's version rises once all its replicas have reported, which one of them may never do.
    private const ulong UpgradeWaitMs = 60_000;

    public static TimeSpan Pause { get; } = TimeSpan.FromSeconds(2);

    /// <summary>A job's message to itself stands for a timer.</summary>
    public static bool MustWait(ShardView view, Attempt message) =>
        message is { HeadStartMs: > 0, Item.Queue: OwedQueues.Messages }
        && (AwaitsUpgrade(view) || (view.Paused.Contains(OwedQueues.Timers) && JobMessages.IsContinuation(message.Item.Call.Message)));

    public static bool MustWait(ShardView view, Attempt firing, TimerRow timer)
    {
        if (AwaitsUpgrade(view) && HeadStart.Of(view.Tables, timer, view.Time) > 0)
        {
            return true;
        }

        // The skipped periods go by the log's time, which is that of the backup until the leader has logged another.
        if (timer is not { PeriodMs: 0, Schedule: null } && HeadStart.AwaitsTime(view.Tables))
        {
            return true;
        }

        return timer.Name == StepsFeature.DelayTimer && !view.HasLegacyKeys
            && RepeatedWaits.HoldsBack(view.Tables, firing.Owner, timer, view.ServingSince, view.Time, view.Paused.Contains);
    }

    /// <summary>
    /// Only an upgraded shard gives a schedule's late message its first id, tells the receivers that work is of release 0.5.0, and keeps the
    /// periods that a timer skips.
    /// </summary>
    private static bool AwaitsUpgrade(ShardView view) =>
        view.ForgetsSkippedPeriods
        && (HeadStart.AwaitsTime(view.Tables) || view.Time.UnixMilliseconds < view.Tables.Catalog.RestoredAt + UpgradeWaitMs);
}
