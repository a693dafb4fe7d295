using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Clocks;

/// <summary>
/// Clocks that fall behind look like clocks that are corrected, so a rewind may be a mistake. The two differ later: after a mistake the time jumps
/// back up, and otherwise it walks there. This tells them apart, and then keeps timers from firing early. See docs/design/scheduler.md.
/// </summary>
internal static class ClockReturn
{
    private const ulong LongestLeadMs = 60_000;
    private const int MaxOpenRewinds = 16;

    /// <summary>When the shard must log its time, shortly before that reaches a former one. <see cref="ulong.MaxValue"/> if it need not.</summary>
    public static ulong CheckTime(Catalog catalog) => catalog.OpenRewinds.Count == 0 ? ulong.MaxValue : catalog.OpenRewinds.Min(CheckTime);

    public static void NoteRewind(EntityTables tables, ulong from, ulong to)
    {
        if (from <= to + ClockSkew.MaxMs)
        {
            return;
        }

        Catalog catalog = tables.ChangeCatalog();
        var rewind = new Rewind { From = from, To = to, Clock = tables.Clock };
        if (catalog.ClockReturn is { } back && back.FormerTime > to)
        {
            // The timers that it has yet to correct wait for the next jump up, if one comes.
            rewind.Clock = back.AfterClock;
            catalog.ClockReturn = null;
        }

        Add(catalog, rewind);
    }

    /// <summary>Call at each entry of time. A transaction commits with the time of its vote, which says nothing about the clocks.</summary>
    public static void Observe(EntityTables tables, LogTime time)
    {
        ulong now = time.UnixMilliseconds;
        Rewind[] reached = [.. tables.Catalog.OpenRewinds.Where(rewind => now >= CheckTime(rewind))];
        Array.ForEach(reached, rewind => tables.ChangeCatalog().OpenRewinds.Remove(rewind));
        if (Array.FindAll(reached, rewind => now >= (CheckTime(rewind) + rewind.From) / 2) is { Length: > 0 } mistakes)
        {
            tables.Catalog.ClockReturn = new ClockReturnRow
            {
                FormerTime = mistakes.Max(rewind => rewind.From),
                Time = now,
                AfterClock = mistakes.Min(rewind => rewind.Clock),
                ThroughClock = tables.Clock,
            };
        }
    }

    public static void Inherit(Catalog catalog, Catalog arriving)
    {
        foreach (Rewind rewind in arriving.OpenRewinds.Except(catalog.OpenRewinds).ToArray())
        {
            Add(catalog, rewind);
        }

        if (arriving.ClockReturn is not { } other)
        {
            return;
        }

        ClockReturnRow? own = catalog.ClockReturn;
        if (own is null || own.Time < other.FormerTime)
        {
            catalog.ClockReturn = other;
        }
        else if (other.Time >= own.FormerTime)
        {
            // Both shards have seen the same jump.
            own.FormerTime = Math.Max(own.FormerTime, other.FormerTime);
            own.Time = Math.Max(own.Time, other.Time);
            own.AfterClock = Math.Min(own.AfterClock, other.AfterClock);
            own.ThroughClock = Math.Max(own.ThroughClock, other.ThroughClock);
        }
    }

    /// <summary>Gives a timer that seems due its right time, if clocks that were behind have set it. Returns whether it did.</summary>
    public static bool TryCorrect(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer)
    {
        // A calendar time that had not passed before the mistake is right as it is.
        if (tables.Catalog.ClockReturn is not { } back || timer.Token <= back.AfterClock || timer.Token > back.ThroughClock || timer.SetAt == 0
            || (timer.Schedule is null ? timer.SetAt : timer.Due) >= back.FormerTime)
        {
            return false;
        }

        ulong setAt = timer.Schedule is not null ? back.FormerTime : timer.FormerSetAt != 0 ? Math.Min(timer.FormerSetAt, back.Time) : back.Time;
        timer.FormerSetAt = 0;
        ClockRepair.Restart(tables, context, entity, timer, delayFrom: timer.SetAt, setAt);
        return true;
    }

    private static ulong CheckTime(Rewind rewind) => rewind.From - Math.Min(LongestLeadMs, (rewind.From - rewind.To) / 2);

    /// <summary>The oldest stay, because they reach furthest.</summary>
    private static void Add(Catalog catalog, Rewind rewind)
    {
        if (catalog.OpenRewinds.Count == MaxOpenRewinds)
        {
            catalog.OpenRewinds.RemoveAt(MaxOpenRewinds - 1);
        }

        catalog.OpenRewinds.Add(rewind);
    }
}
