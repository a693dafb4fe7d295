using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Actors.StateMachines.Entities.Owed;

/// <summary>Puts due timers into their entity's lane, in the order of their due times, and ends the firings that no outcome has ended.</summary>
internal static class TimerFirings
{
    public static void FireDue(EntityTables tables, in ApplyContext context, int limit)
    {
        List<byte[]> due = [.. tables.DueTimers.TakeThrough(context.Time.UnixMilliseconds, limit)];
        if (due is [.., var last])
        {
            // An expiry has the first key among an entity's timers of one instant, and must be the last to fire.
            byte[] instant = EntityKeys.Timed(EntityTable.DueTimers, EntityKeys.TimeOf(last), EntityKeys.EntityOf(last));
            bool hasExpiry = due.Exists(key => key.AsSpan().SequenceEqual(instant));
            due.AddRange(hasExpiry ? tables.DueTimers.TakeWhile(row => row.Key.StartsWith(instant)) : []);
        }

        foreach (byte[] key in due.OrderBy(key => (EntityKeys.TimeOf(key), IsExpiry: EntityKeys.NameOf(key).IsEmpty)))
        {
            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
            TimerRow timer = TimerRows.MarkFired(tables, key, keepsCause: true);
            tables.Lanes.Add(context, entity, ItemOf(entity, timer));
        }
    }

    public static OwedItem ItemOf(ReadOnlySpan<byte> entity, TimerRow timer) =>
        new() { Id = EffectIds.OfFiring(entity, timer), Queue = Queues.Timers, Call = TimerRows.CallOf(entity, timer), Since = timer.Due };

    /// <summary>A firing that was cancelled must not keep the entity's later timers waiting for its next attempt.</summary>
    public static void Hasten(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow cancelled)
    {
        byte[] key = OwedKeys.TimerLane(entity);
        if (tables.Lanes.Find(key) is { State: LaneState.Waiting } lane && lane.Head.Call.Origin?.TimerToken == cancelled.Token)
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
            TimerRows.Replace(tables, entity, timer, context.Time);
        }
        else if (firing.Ending == Ending.Reschedule && end.Kind == SettlementKind.Done)
        {
            TimerRows.Complete(tables, entity, timer.Name, context.Time, end.NextDue);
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
        if (repeats)
        {
            DeadLetters.Remove(tables, OwedKeys.Dead(timer.DeadLetter.Span, entity));
            timer.DeadLetter = firing.Id;

            // The next period has a new token, so this firing can take effect only as a message.
            firing.Call = new EntityCall { Key = firing.Call.Key, Message = firing.Call.Message };
        }

        timer.IsDead = !repeats;
        TimerRows.Save(tables, entity, timer);
        DeadLetters.Add(tables, entity, firing, end, context.Time);
        if (repeats)
        {
            TimerRows.Complete(tables, entity, timer.Name, context.Time, end.NextDue);
        }
    }
}
