using System.Text;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Actors.StateMachines.Entities;

/// <summary>The stored timers. One that is due moves into the outbox, and its row stays until the outcome of that firing removes it.</summary>
internal static class TimerRows
{
    public static bool IsAwaited(EntityTables tables, ReadOnlySpan<byte> entity, Origin firing) =>
        tables.Find(KeyOf(entity, firing.Timer), TimerRow.Parser)?.Token == firing.TimerToken;

    /// <summary>Sets a timer, or cancels it if it has no message.</summary>
    public static void Set(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer, LogTime now)
    {
        Remove(tables, entity, timer.Name);
        if (timer.Message is not null)
        {
            (timer.Token, timer.IsFired) = (tables.Tick(now), false);
            tables.Put(KeyOf(entity, timer.Name), timer);
            tables.DueTimers.Add(DueKeyOf(entity, timer));
            tables.ChangeType(entity).Timers++;
        }
    }

    /// <summary>Ends a firing. A periodic timer skips the periods that have passed.</summary>
    public static void Complete(EntityTables tables, ReadOnlySpan<byte> entity, string name, LogTime now)
    {
        if (Remove(tables, entity, name) is { PeriodMs: > 0 } timer)
        {
            timer.Due += ((now.MillisecondsSince(new LogTime(timer.Due)) / timer.PeriodMs) + 1) * timer.PeriodMs;
            Set(tables, entity, timer, now);
        }
    }

    public static void CancelAll(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        byte[] prefix = KeyOf(entity, "");
        List<string> names = [];
        for (StoreCursor row = tables.Store.Scan(prefix, EntityKeys.After(prefix)); row.MoveNext();)
        {
            names.Add(Encoding.UTF8.GetString(row.Key[prefix.Length..]));
        }

        foreach (string name in names)
        {
            Remove(tables, entity, name);
        }
    }

    public static List<(SpaceKey Owner, EmittedEffect Effect)> FireDue(EntityTables tables, LogTime now, int limit)
    {
        List<(SpaceKey, EmittedEffect)> fired = [];
        foreach (byte[] due in tables.DueTimers.TakeThrough(now.UnixMilliseconds, limit))
        {
            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(due);
            byte[] key = EntityKeys.Owned(EntityTable.Timers, entity, EntityKeys.NameOf(due));
            TimerRow timer = tables.Find(key, TimerRow.Parser)!;
            timer.IsFired = true;
            tables.Put(key, timer);
            tables.ChangeType(entity).FiredTimers++;
            var origin = new Origin { Timer = timer.Name, TimerToken = timer.Token };
            var call = new EntityCall { Key = ByteString.CopyFrom(entity), Origin = origin, Message = timer.Message, NotBefore = timer.Due };
            fired.Add((new SpaceKey([.. entity]), new EmittedEffect(OutboundEffect.EntityDestination, "", call.ToByteArray())));
        }

        return fired;
    }

    private static TimerRow? Remove(EntityTables tables, ReadOnlySpan<byte> entity, string name)
    {
        byte[] key = KeyOf(entity, name);
        TimerRow? timer = tables.Find(key, TimerRow.Parser);
        if (timer is not null)
        {
            tables.Store.Delete(key);
            tables.Store.Delete(DueKeyOf(entity, timer));
            TypeRow type = tables.ChangeType(entity);
            type.Timers--;
            type.FiredTimers -= timer.IsFired ? 1 : 0;
        }

        return timer;
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> entity, string name) => EntityKeys.Owned(EntityTable.Timers, entity, Encoding.UTF8.GetBytes(name));

    private static byte[] DueKeyOf(ReadOnlySpan<byte> entity, TimerRow timer) => EntityKeys.Timed(EntityTable.DueTimers, timer.Due, entity, Encoding.UTF8.GetBytes(timer.Name));
}
