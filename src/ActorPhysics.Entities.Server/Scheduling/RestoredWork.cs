using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Server.Machine.Formats;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Scheduling;

/// <summary>Decides which of the timers and messages that a restore or put-back repeats have to wait.</summary>
internal static class RestoredWork
{
    public static TimeSpan Pause { get; } = TimeSpan.FromSeconds(2);

    /// <summary>A job's message to itself stands for a timer.</summary>
    public static bool MustWait(ShardView view, Attempt message) =>
        message is { HeadStartMs: > 0, Item.Queue: OwedQueues.Messages }
        && view.Paused.Contains(OwedQueues.Timers) && JobMessages.IsContinuation(message.Item.Call.Message);

    public static bool MustWait(ShardView view, Attempt firing, TimerRow timer)
    {
        // The skipped periods go by the log's time, which is that of the backup until the leader has logged another.
        if (timer is not { PeriodMs: 0, Schedule: null } && ShardHeadStarts.AwaitsTime(view.Tables))
        {
            return true;
        }

        return timer.Name == StepItems.DelayTimer
            && RepeatedWaits.HoldsBack(view.Tables, firing.Owner, timer, view.ServingSince, view.Time, view.Paused.Contains);
    }
}
