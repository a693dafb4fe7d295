using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Timers;

/// <summary>The stored timers. One that is due is queued, and its row stays until the outcome of that firing removes it.</summary>
internal static class TimerRows
{
    private const int PageRows = 256;

    /// <summary>Null if the firing has taken effect, or its timer was cancelled or set again.</summary>
    public static TimerRow? FindAwaited(EntityTables tables, ReadOnlySpan<byte> entity, Origin firing) =>
        Find(tables, entity, firing.Timer) is { } timer && timer.Token == firing.TimerToken ? timer : null;

    public static TimerRow? Find(EntityTables tables, ReadOnlySpan<byte> entity, string name) =>
        tables.Find(KeyOf(entity, name), TimerRow.Parser) is { } timer && !TimerCancellations.IsVoid(tables, entity, timer) ? timer : null;

    public static bool HasDead(EntityTables tables, ReadOnlySpan<byte> entity) => ReadAll(tables, entity).Exists(timer => timer.IsDead);

    public static bool IsDead(EntityTables tables, ReadOnlySpan<byte> entity, string name) => Find(tables, entity, name) is { IsDead: true };

    /// <summary>Sets a timer in place of any other of its name, whose skipped periods it takes over. One without a message cancels that.</summary>
    /// <param name="isFired">The caller queues the firing at once.</param>
    public static void Replace(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer, LogTime now, bool isFired = false)
    {
        TimerRow? former = Remove(tables, entity, timer.Name);
        if (timer.Message is null)
        {
            return;
        }

        if (former is not null && SkippedPeriods.Before(tables, entity, former) is { } skipped && !TimerCancellations.IsVoid(tables, entity, former))
        {
            timer.Skipped = SkippedPeriods.Join(timer.Skipped, skipped);
        }

        timer.Token = tables.Tick(now);
        timer.IsFired = isFired;
        timer.IsDead = false;
        Save(tables, entity, timer);

        TypeRow type = tables.ChangeType(entity);
        type.Timers++;
        if (isFired)
        {
            type.FiredTimers++;
        }
        else
        {
            tables.DueTimers.Add(DueKeyOf(entity, timer));
        }
    }

    /// <summary>Stores a change that leaves the due time and the token as they are.</summary>
    public static void Save(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer) => tables.Put(KeyOf(entity, timer.Name), timer);

    /// <summary>Ends a firing. A periodic timer skips the periods that have passed.</summary>
    /// <param name="nextDue">Of a calendar timer; 0 if it has none.</param>
    /// <param name="outcome">Null if no handler has ended the firing.</param>
    public static void Complete(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, string name, ulong nextDue, Outcome? outcome = null)
    {
        if (Remove(tables, entity, name) is not { } timer || (timer.PeriodMs == 0 && nextDue == 0))
        {
            return;
        }

        timer.Skipped = SkippedPeriods.After(tables, context, entity, timer, outcome);
        timer.IsOfClient = false;

        LogTime now = context.Time;
        ulong due = nextDue != 0 ? nextDue : timer.Due + (((now.MillisecondsSince(new LogTime(timer.Due)) / timer.PeriodMs) + 1) * timer.PeriodMs);
        ulong laterMs = new LogTime(due).MillisecondsSince(new LogTime(timer.Due));
        timer.HeadStartMs -= Math.Min(timer.HeadStartMs, laterMs);
        timer.FirstRun = FirstRuns.After(timer.FirstRun, laterMs);
        timer.Due = due;

        // The rows of earlier versions have neither a cause nor this time.
        timer.SetAt = timer.Cause.IsEmpty ? 0 : now.UnixMilliseconds;
        timer.FormerSetAt = 0;
        Replace(tables, entity, timer, now);
    }

    public static void CancelAll(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        foreach (TimerRow timer in ReadAll(tables, entity))
        {
            Remove(tables, entity, timer.Name);
        }
    }

    /// <param name="due">The key that was taken from the table of due timers.</param>
    public static TimerRow FindDue(EntityTables tables, ReadOnlySpan<byte> due) =>
        tables.Find(EntityKeys.Owned(EntityTable.Timers, EntityKeys.EntityOf(due), EntityKeys.NameOf(due)), TimerRow.Parser)!;

    public static void MarkFired(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer)
    {
        timer.IsFired = true;
        Save(tables, entity, timer);
        tables.ChangeType(entity).FiredTimers++;
    }

    public static EntityCall CallOf(ReadOnlySpan<byte> entity, TimerRow timer) => new()
    {
        Key = ByteString.CopyFrom(entity),
        Origin = new Origin { Timer = timer.Name, TimerToken = timer.Token },
        Message = timer.Message,
        NotBefore = timer.Due,
        Schedule = timer.Schedule,
    };

    public static TimerRow? Remove(EntityTables tables, ReadOnlySpan<byte> entity, string name)
    {
        byte[] key = KeyOf(entity, name);
        TimerRow? timer = tables.Find(key, TimerRow.Parser);
        if (timer is not null)
        {
            tables.Store.Delete(key);
            tables.Store.Delete(DueKeyOf(entity, timer));
            TypeRow type = tables.ChangeType(entity);
            type.Timers--;
            if (timer.IsFired)
            {
                type.FiredTimers--;
                TimerFirings.Hasten(tables, entity, timer);
            }

            // The job of the erasure would no longer find it.
            if (TimerCancellations.IsErased(tables, entity, timer))
            {
                RemoveDeadLetter(tables, entity, timer);
            }
        }

        return timer;
    }

    public static void RemoveDeadLetter(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer) =>
        DeadLetters.Remove(tables, OwedKeys.Dead((timer.IsDead ? EffectIds.OfFiring(entity, timer) : timer.DeadLetter).Span, entity));

    public static List<TimerRow> ReadAll(EntityTables tables, ReadOnlySpan<byte> entity, int most = int.MaxValue)
    {
        byte[] prefix = KeyOf(entity, "");
        ulong lastVoid = TimerCancellations.LastVoidToken(tables, entity);
        List<TimerRow> timers = [];
        for (StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix)); timers.Count < most && row.MoveNext();)
        {
            TimerRow timer = TimerRow.Parser.ParseFrom(row.Value);
            if (timer.Token > lastVoid)
            {
                timers.Add(timer);
            }
        }

        return timers;
    }

    /// <summary>Returns some timers from a name on, and the name at which to go on; null at the end.</summary>
    public static (List<TimerRow> Timers, string? Next) ReadPage(EntityTables tables, ReadOnlySpan<byte> entity, string from)
    {
        ulong lastVoid = TimerCancellations.LastVoidToken(tables, entity);
        List<TimerRow> timers = [];
        StoreCursor row = tables.Store.Scan(KeyOf(entity, from), KeyBounds.After(KeyOf(entity, "")));
        for (int rows = 0, bytes = 0; row.MoveNext(); rows++, bytes += row.Value.Length)
        {
            TimerRow timer = TimerRow.Parser.ParseFrom(row.Value);
            if (rows == PageRows || bytes >= EntityQueries.PageBytes)
            {
                return (timers, timer.Name);
            }

            if (timer.Token > lastVoid)
            {
                timers.Add(timer);
            }
        }

        return (timers, null);
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> entity, string name) => EntityKeys.Owned(EntityTable.Timers, entity, Encoding.UTF8.GetBytes(name));

    private static byte[] DueKeyOf(ReadOnlySpan<byte> entity, TimerRow timer) =>
        EntityKeys.Timed(EntityTable.DueTimers, timer.Due, entity, Encoding.UTF8.GetBytes(timer.Name));
}
