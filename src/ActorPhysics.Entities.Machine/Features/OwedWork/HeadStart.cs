using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Clocks;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// After a restore or a forced recovery: for how many milliseconds the former cluster may have gone on after it did a piece of work. 0 means that it
/// cannot have done it. Work with a head start is never said to be certainly undone.
/// </summary>
internal static class HeadStart
{
    /// <summary>Marks a head start that counts from a put-back, and not from a restore.</summary>
    public const ulong PutBackMark = 1UL << 63;

    // Added to the head start of work that was first due before the shard's KeysUpgrade, so that all which follows from that work inherits the fact.
    // A delay is subtracted as from any head start, and leaves the mark or a little less when nothing remains.
    public const ulong LegacyMark = 1UL << 60;

    /// <summary>The milliseconds without the marks.</summary>
    public static ulong LengthOf(ulong headStart) => headStart % LegacyMark is var length and < LegacyMark / 2 ? length : 0;

    /// <summary>Whether the work may first have been done with the ids of release 0.5.0.</summary>
    public static bool IsLegacy(ulong headStart) => (MarksOf(headStart) & LegacyMark) != 0;

    public static bool IsOfPutBack(ulong headStart) => (MarksOf(headStart) & PutBackMark) != 0;

    public static KeyDoubt DoubtOf(ulong headStart) => (KeyDoubt)(MarksOf(headStart) & ~(LegacyMark | PutBackMark));

    /// <summary>A head start that marks a doubt. It outlasts a timer that is due at once by the clock of its setter.</summary>
    public static ulong InDoubt(KeyDoubt doubt, ulong lengthMs = 0) => (ulong)doubt + Math.Max(lengthMs, ClockSkew.MaxMs);

    /// <summary>It drops the <see cref="PutBackMark"/> too, as a replica of version 14 does.</summary>
    public static ulong WithoutDoubt(ulong headStart) => headStart - (MarksOf(headStart) & ~LegacyMark);

    /// <summary>0 if only the remains of marks are left.</summary>
    public static ulong Trim(ulong headStart) => LengthOf(headStart) == 0 ? 0 : headStart;

    /// <summary>The longer of the two, with the marks of both.</summary>
    public static ulong Combine(ulong headStart, ulong other) =>
        other == 0 ? headStart : MarksOf(headStart) | MarksOf(other) | Math.Max(LengthOf(headStart), LengthOf(other));

    /// <summary>Only a shard with a <see cref="KeysUpgrade"/> drops marks that have run out, since release 0.5.0 would not.</summary>
    public static void ExpectMarks(EntityTables tables, ulong headStart, int machineVersion)
    {
        if (headStart >= LegacyMark && machineVersion >= EntityVersions.Release06 && tables.Catalog.KeysUpgrade is null)
        {
            tables.ChangeCatalog().KeysUpgrade = new KeysUpgrade();
        }
    }

    public static void NoteUpgrade(EntityTables tables, LogTime now) =>
        tables.ChangeCatalog().KeysUpgrade = new KeysUpgrade { Time = now.UnixMilliseconds, RestoredClock = tables.Catalog.RestoredClock };

    public static void InheritUpgrade(Catalog own, Catalog arriving)
    {
        if (arriving.KeysUpgrade is { } other)
        {
            own.KeysUpgrade ??= new KeysUpgrade();
            own.KeysUpgrade.Time = Math.Max(own.KeysUpgrade.Time, other.Time);
            own.KeysUpgrade.RestoredClock = Math.Max(own.KeysUpgrade.RestoredClock, other.RestoredClock);
        }
    }

    public static void NoteRestore(EntityTables tables)
    {
        tables.ChangeCatalog().RestoredClock = tables.Clock;
        tables.Catalog.RestoredAt = 0;
    }

    public static bool AwaitsTime(EntityTables tables) => tables.Catalog is { RestoredClock: not 0, RestoredAt: 0 };

    /// <summary>The former cluster had ended by the restore, by a clock that may differ.</summary>
    public static ulong FormerEnd(EntityTables tables, LogTime now) =>
        (AwaitsTime(tables) ? now.UnixMilliseconds : tables.Catalog.RestoredAt) + ClockSkew.MaxMs;

    public static ulong Of(EntityTables tables, OwedItem item, LogTime now)
    {
        ulong restored = item.Number <= tables.Catalog.RestoredClock ? Math.Max(1, Since(tables, item.Since, now)) : 0;
        return Join(tables.Catalog.KeysUpgrade, item.HeadStartMs, restored, item.Number, item.Since);
    }

    public static ulong Of(EntityTables tables, TimerRow timer, LogTime now)
    {
        ulong restored = timer.Token <= tables.Catalog.RestoredClock ? Since(tables, timer.Due, now) : 0;
        return Join(tables.Catalog.KeysUpgrade, timer.HeadStartMs, restored, timer.Token, timer.Due);
    }

    /// <summary>What a firing passes on. A put-back of version 15 tells its messages their age by it, so it includes any pause.</summary>
    public static ulong OfFiring(EntityTables tables, TimerRow timer, in ApplyContext context)
    {
        ulong headStart = Of(tables, timer, context.Time);
        return context.MachineVersion >= EntityVersions.Release06 && IsOfPutBack(headStart) && timer.FirstRun is null
            ? Combine(headStart, context.Time.MillisecondsSince(new LogTime(timer.Due)))
            : headStart;
    }

    /// <summary>What is left for a timer that is set now, by work with this head start.</summary>
    public static ulong After(ulong headStart, TimerRow timer, LogTime now, int machineVersion)
    {
        ulong rest = headStart - Math.Min(headStart, new LogTime(timer.Due).MillisecondsSince(now));
        return machineVersion >= EntityVersions.Release06 ? Trim(rest) : rest;
    }

    /// <param name="inherited">From the work's cause, or from a put-back.</param>
    /// <param name="restored">From the shard's last restore.</param>
    private static ulong Join(KeysUpgrade? upgrade, ulong inherited, ulong restored, ulong clock, ulong due)
    {
        if (upgrade is null)
        {
            return Math.Max(inherited, restored);
        }

        inherited = Trim(restored > 0 ? inherited & ~PutBackMark : inherited);
        bool isLegacy = due <= upgrade.Time && !IsOfPutBack(inherited) && (inherited > 0 || (restored > 0 && clock <= upgrade.RestoredClock));
        return Combine(inherited, restored) | (isLegacy ? LegacyMark : 0);
    }

    private static ulong MarksOf(ulong headStart) => LengthOf(headStart) is > 0 and var length ? headStart - length : 0;

    private static ulong Since(EntityTables tables, ulong time, LogTime now) =>
        new LogTime(FormerEnd(tables, now)).MillisecondsSince(new LogTime(time));
}
