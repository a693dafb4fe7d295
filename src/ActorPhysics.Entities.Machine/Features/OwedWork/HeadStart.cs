using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// After a restore or a forced recovery: for how many milliseconds the former cluster may have gone on after it did a piece of work. 0 means that it
/// cannot have done it. Work with a head start is never said to be certainly undone.
/// </summary>
internal static class HeadStart
{
    public static void NoteRestore(EntityTables tables)
    {
        tables.ChangeCatalog().RestoredClock = tables.Clock;
        tables.Catalog.RestoredAt = 0;
    }

    public static bool AwaitsTime(EntityTables tables) => tables.Catalog is { RestoredClock: not 0, RestoredAt: 0 };

    public static ulong Of(EntityTables tables, OwedItem item, LogTime now) =>
        Math.Max(item.HeadStartMs, item.Number <= tables.Catalog.RestoredClock ? Math.Max(1, Since(tables, item.Since, now)) : 0);

    public static ulong Of(EntityTables tables, TimerRow timer, LogTime now) =>
        Math.Max(timer.HeadStartMs, timer.Token <= tables.Catalog.RestoredClock ? Since(tables, timer.Due, now) : 0);

    /// <summary>What is left for a timer that is set now, by work with this head start.</summary>
    public static ulong After(ulong headStart, TimerRow timer, LogTime now) =>
        headStart - Math.Min(headStart, new LogTime(timer.Due).MillisecondsSince(now));

    /// <summary>The former cluster had ended by the restore, by a clock that may differ.</summary>
    private static ulong Since(EntityTables tables, ulong time, LogTime now)
    {
        ulong restoredAt = AwaitsTime(tables) ? now.UnixMilliseconds : tables.Catalog.RestoredAt;
        return new LogTime(restoredAt + ClockSkew.MaxMs).MillisecondsSince(new LogTime(time));
    }
}
