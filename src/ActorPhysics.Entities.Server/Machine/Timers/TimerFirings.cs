using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Clocks;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Timers;

/// <summary>Puts due timers into their entity's lane, in the order of their due times, and ends the firings that no outcome has ended.</summary>
internal static class TimerFirings
{
    public static void FireDue(EntityTables tables, in ApplyContext context, int limit)
    {
        foreach (byte[] key in tables.DueTimers.TakeThrough(context.Time.UnixMilliseconds, limit))
        {
            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
            TimerRow timer = TimerRows.FindDue(tables, key);
            if (TimerCancellations.IsVoid(tables, entity, timer))
            {
                TimerRows.Remove(tables, entity, timer.Name);
                continue;
            }

            if (ClockReturn.TryCorrect(tables, context, entity, timer))
            {
                continue;
            }

            // The cause of an earlier version's timer derives from its token, which each period renews.
            timer.Cause = EffectIds.CauseOf(entity, timer);
            TimerRows.MarkFired(tables, entity, timer);
            tables.Lanes.Add(context, entity, ItemOf(entity, timer));
        }
    }

    public static OwedItem ItemOf(ReadOnlySpan<byte> entity, TimerRow timer) =>
        new() { Id = EffectIds.OfFiring(entity, timer), Queue = OwedQueues.Timers, Call = TimerRows.CallOf(entity, timer), Since = timer.Due };

    /// <summary>Frees the lane of a timer that has fired and is gone: its own firing may wait for a retry there, or an expiry for it.</summary>
    public static void Hasten(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow removed)
    {
        byte[] key = OwedKeys.TimerLane(entity);
        if (tables.Lanes.Find(key) is { State: LaneState.Waiting } lane
            && (lane.Head.Call.Origin?.TimerToken == removed.Token || (removed.IsDead && lane.Rank == EntityRequests.MaxTime)))
        {
            tables.Lanes.Retry(key, lane, time: 0);
        }
    }

    /// <summary>Does what follows from the end of a firing that has left its lane.</summary>
    public static void Conclude(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem firing, Settlement end)
    {
        // Otherwise it has taken effect, or was cancelled.
        if (TimerRows.FindAwaited(tables, entity, firing.Call.Origin) is not { } timer)
        {
            return;
        }

        if (end.Kind == SettlementKind.Early)
        {
            if (end.NextDue != 0 && context.MachineVersion >= EntityVersions.Release07)
            {
                timer.Due = end.NextDue;
                timer.SetAt = context.Time.UnixMilliseconds;
                timer.IsRewound = end.Holds;
            }

            TimerRows.Replace(tables, entity, timer, context.Time);
        }
        else if (firing.Ending == Ending.Reschedule && end.Kind == SettlementKind.Done)
        {
            TimerRows.Complete(tables, context, entity, timer.Name, end.NextDue);
        }
        else if (end.Kind == SettlementKind.Dead)
        {
            GiveUp(tables, context, entity, timer, firing, end);
        }
    }

    private static void GiveUp(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, OwedItem firing, Settlement end)
    {
        bool repeats = timer.PeriodMs > 0 || end.NextDue != 0;
        bool keepsOrder = context.MachineVersion >= EntityVersions.Release07;
        MissedPeriods? missed = repeats && keepsOrder ? end.Missed : null;
        firing.Series = keepsOrder ? LetterOrder.SeriesOf(timer.Name, timer.Message) : 0;
        if (repeats && missed is null)
        {
            // Its periods need no record, so only its latest letter is kept.
            DeadLetters.Remove(tables, OwedKeys.Dead(timer.DeadLetter.Span, entity));
            timer.DeadLetter = firing.Id;
        }

        if (repeats)
        {
            // The next period has a new token, so this firing can take effect only as a message.
            firing.Call = new EntityCall { Key = firing.Call.Key, Message = firing.Call.Message };
            if (context.MachineVersion >= EntityVersions.Release06)
            {
                firing.HeadStartMs = ShardHeadStarts.Of(tables, timer, context.Time);
                firing.FirstRun = timer.FirstRun;
                SkippedPeriods.MarkGivenUp(tables, context, entity, timer, firing);
            }
        }

        timer.IsDead = !repeats;
        TimerRows.Save(tables, entity, timer);
        if (missed is not null && LetterOrder.HasLetters(tables, entity, firing.Series, PeriodLimits.MaxLetters))
        {
            PeriodRecords.NoteFailed(tables, context, entity, timer, end.Reason);
        }
        else
        {
            DeadLetters.AddInOrder(tables, context, entity, firing, end);
        }

        if (missed is not null)
        {
            PeriodRecords.NoteMissed(tables, context, entity, timer, missed);
        }

        if (repeats)
        {
            TimerRows.Complete(tables, context, entity, timer.Name, end.NextDue);
        }
    }
}
