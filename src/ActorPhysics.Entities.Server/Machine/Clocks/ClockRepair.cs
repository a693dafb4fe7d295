using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Clocks;

/// <summary>
/// After the log's time was set back, corrects the retries and timers that a wrong clock has put into the future, a page at a time.
/// </summary>
internal static class ClockRepair
{
    private const int RowsPerStep = 512;
    private const int BytesPerStep = 1024 * 1024;

    public static ByteString Start { get; } = ByteString.CopyFrom((byte)EntityTable.Lanes);

    public static void Step(EntityTables tables, in ApplyContext context)
    {
        ByteString from = tables.Catalog.RepairFrom;
        if (from.IsEmpty)
        {
            return;
        }

        bool isInLanes = from[0] == (byte)EntityTable.Lanes;
        StoreCursor cursor = tables.Store.Scan(from.Span, [(byte)(from[0] + 1)]);
        List<(byte[] Key, byte[] Value)> rows = [];
        for (int bytes = 0; rows.Count < RowsPerStep && bytes < BytesPerStep && cursor.MoveNext(); bytes += cursor.Value.Length)
        {
            rows.Add((cursor.Key.ToArray(), cursor.Value.ToArray()));
        }

        ByteString nextTable = isInLanes ? ByteString.CopyFrom((byte)EntityTable.Timers) : ByteString.Empty;
        tables.ChangeCatalog().RepairFrom = rows is [.., var last] ? ByteString.CopyFrom([.. last.Key, 0]) : nextTable;
        foreach ((byte[] key, byte[] value) in rows)
        {
            if (!isInLanes)
            {
                Repair(tables, context, EntityKeys.EntityOf(key), TimerRow.Parser.ParseFrom(value));
            }
            else if (LaneRow.Parser.ParseFrom(value) is { State: LaneState.Waiting } lane)
            {
                tables.Lanes.Retry(key, lane, time: 0);
            }
        }
    }

    /// <summary>Sets a timer again, as if that had happened at another time.</summary>
    /// <param name="delayFrom">The time to which its delay was added.</param>
    public static void Restart(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, ulong delayFrom, ulong setAt)
    {
        timer.SetAt = context.MachineVersion >= EntityVersions.Release04 ? setAt : 0;
        if (timer.Schedule is null)
        {
            timer.Due = setAt + (timer.Due - Math.Min(timer.Due, delayFrom));
            TimerRows.Replace(tables, entity, timer, context.Time);
            return;
        }

        // Time zones differ between nodes, so only the leader reads a calendar.
        timer.Due = setAt;
        TimerRows.Replace(tables, entity, timer, context.Time, isFired: true);
        OwedItem firing = TimerFirings.ItemOf(entity, timer);
        firing.Ending = Ending.Reschedule;
        tables.Lanes.Add(context, entity, firing);
    }

    /// <summary>A transaction's client, or a node before its correction, may have added the delay to a time that the log contradicts.</summary>
    public static void UseLogTime(TimerRow timer, LogTime time)
    {
        ulong now = time.UnixMilliseconds;
        if (timer is { SetAt: not 0, Schedule: null } && Math.Abs((long)timer.SetAt - (long)now) > (long)(2 * ClockSkew.MaxMs))
        {
            timer.Due = now + (timer.Due - Math.Min(timer.Due, timer.SetAt));
            timer.SetAt = now;
        }
    }

    private static void Repair(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer)
    {
        ulong now = context.Time.UnixMilliseconds;
        ulong setAt = timer.SetAt != 0 ? timer.SetAt : RenewalOf(timer);
        if (setAt <= now + ClockSkew.MaxMs || timer.IsDead || TimerCancellations.IsVoid(tables, entity, timer))
        {
            return;
        }

        if (context.MachineVersion >= EntityVersions.Release04)
        {
            // The due times of a repeating timer may come again, and those firings are new ones.
            ByteString cause = EffectIds.CauseOf(entity, timer);
            timer.Cause = timer is { PeriodMs: 0, Schedule: null } ? cause : EffectIds.Derive(cause, $"repaired at {now}");
            timer.FormerSetAt = Math.Max(timer.FormerSetAt, setAt);
        }

        Restart(tables, context, entity, timer, delayFrom: setAt, now);
    }

    /// <summary>When an earlier version renewed a periodic timer, by the clock in its token; 0 if its due time does not follow from that.</summary>
    private static ulong RenewalOf(TimerRow timer)
    {
        ulong time = timer.Token >> StreamRequests.ClockCounterBits;
        return timer.Due > time && timer.Due <= time + timer.PeriodMs ? time : 0;
    }
}
