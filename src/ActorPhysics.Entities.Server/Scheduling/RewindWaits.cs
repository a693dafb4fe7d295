using ActorPhysics.Core.Outbox;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>The attempts that a restore or a put-back puts off. See docs/design/rewinds.md.</summary>
internal static class RewindWaits
{
    private const long ShortestPauseMs = 100;
    private const long LongestPauseMs = 10_000;

    private static readonly TimeSpan UpgradePause = TimeSpan.FromSeconds(2);

    public static bool IsHeld(ShardView view, Attempt attempt) =>
        WaitingWork.FindRewind(view.Tables, view.Holds, attempt.Owner, attempt.Row, attempt.Item) is not null;

    /// <summary>Null if the item may be attempted.</summary>
    public static AttemptResult? Find(ShardView view, Attempt attempt)
    {
        if (view.Tables.Catalog.Frozen > 0 && Members.Find(view.Tables, attempt.Owner) is { FrozenAt: not 0 } member
            && !OwnedRows.OutlastsPutBack(attempt.Item))
        {
            long frozenMs = (long)view.Time.MillisecondsSince(new LogTime(member.FrozenAt));
            return After(TimeSpan.FromMilliseconds(Math.Clamp(frozenMs / 4, ShortestPauseMs, LongestPauseMs)));
        }

        if (IsHeld(view, attempt))
        {
            return view.MachineVersion < EntityVersions.Release07 ? After(UpgradePause) : AttemptResult.Held();
        }

        // A job's message to itself stands for a timer.
        if (attempt is { MayRepeat: true, Item.Queue: OwedQueues.Messages } && view.Paused.Contains(OwedQueues.Timers)
            && JobMessages.IsContinuation(attempt.Item.Call.Message))
        {
            return AttemptResult.Postponed();
        }

        return ImportHold.Delays(view, attempt) ? After(UpgradePause) : null;
    }

    /// <summary>Null if the timer may fire.</summary>
    public static AttemptResult? Find(ShardView view, Attempt firing, TimerRow timer)
    {
        bool isUpgraded = view.MachineVersion >= EntityVersions.Release07;
        bool isRestoreHeld = view.Holds.Paused.Released is not null
            && Array.Exists(view.Holds.Destinations, view.Holds.IsHeldByRestore);
        if (timer.Name == StepItems.DelayTimer
            && StepTimeouts.FindRestart(view.Tables, firing.Owner, timer, isRestoreHeld, view.Time) is { } restart)
        {
            return isUpgraded ? AttemptResult.Postponed() with { Settlement = restart } : After(UpgradePause);
        }

        return !isUpgraded && RepeatedTimers.MayBeInDoubt(view.Tables, firing.Owner, timer, view.Time)
            ? After(UpgradePause)
            : null;
    }

    private static AttemptResult After(TimeSpan pause) => AttemptResult.Postponed() with { RetryAfter = pause };
}
