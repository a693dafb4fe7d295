using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Actors.StateMachines.Entities;

/// <summary>
/// Clocks that fall behind look like clocks that are corrected, so a rewind may be a mistake. The two differ later: after a mistake the time jumps
/// back up, and otherwise it walks there. This tells them apart, and then keeps timers from firing early. See docs/design/scheduler.md.
/// </summary>
internal static class ClockReturn
{
    private const ulong LongestLeadMs = 60_000;

    /// <summary>When the shard must log its time, shortly before that reaches the former one. <see cref="ulong.MaxValue"/> if it need not.</summary>
    public static ulong CheckTime(Catalog catalog) =>
        catalog.OpenRewind is { } rewind ? rewind.From - Math.Min(LongestLeadMs, (rewind.From - rewind.To) / 2) : ulong.MaxValue;

    public static void NoteRewind(Catalog catalog, ulong from, ulong to)
    {
        if (from <= to + ClockSkew.MaxMs)
        {
            return;
        }

        catalog.OpenRewind = new TimeRange { From = from, To = to };

        // The jump up was the mistake after all.
        catalog.ClockReturn = catalog.ClockReturn?.From > to ? null : catalog.ClockReturn;
    }

    /// <summary>Call at each entry of time. A transaction commits with the time of its vote, which says nothing about the clocks.</summary>
    public static void Observe(EntityTables tables, LogTime time)
    {
        ulong check = CheckTime(tables.Catalog);
        ulong now = time.UnixMilliseconds;
        if (now < check)
        {
            return;
        }

        Catalog catalog = tables.ChangeCatalog();
        ulong former = catalog.OpenRewind.From;
        catalog.OpenRewind = null;
        if (now >= check + ((former - check) / 2))
        {
            catalog.ClockReturn = new TimeRange { From = former, To = now };
        }
    }

    public static void Inherit(Catalog catalog, Catalog arriving)
    {
        catalog.OpenRewind = Later(catalog.OpenRewind, arriving.OpenRewind);
        catalog.ClockReturn = Later(catalog.ClockReturn, arriving.ClockReturn);

        static TimeRange? Later(TimeRange? own, TimeRange? other) => own is null || other?.From > own.From ? other : own;
    }

    /// <summary>Notes that a timer gets its delay now.</summary>
    public static void Mark(Catalog catalog, TimerRow timer, ulong formerSetAt = 0)
    {
        timer.IsAfterRewind = catalog.OpenRewind is not null && timer.SetAt != 0;
        timer.FormerSetAt = timer.IsAfterRewind ? formerSetAt : 0;
    }

    /// <summary>Gives a timer that seems due its right time, if clocks that were behind have set it. Returns whether it did.</summary>
    public static bool TryCorrect(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer)
    {
        // A calendar time that had not passed before the mistake is right as it is.
        if (!timer.IsAfterRewind || tables.Catalog.ClockReturn is not { } back || (timer.Schedule is null ? timer.SetAt : timer.Due) >= back.From)
        {
            return false;
        }

        ulong setAt = timer.Schedule is not null ? back.From : timer.FormerSetAt != 0 ? Math.Min(timer.FormerSetAt, back.To) : back.To;
        timer.IsAfterRewind = false;
        timer.FormerSetAt = 0;
        ClockRepair.Restart(tables, context, entity, timer, delayFrom: timer.SetAt, setAt);
        return true;
    }
}
