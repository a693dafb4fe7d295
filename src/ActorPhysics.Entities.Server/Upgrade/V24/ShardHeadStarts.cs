using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>Computes the <see cref="HeadStart"/> of a shard's work from its last restore.</summary>
internal static class ShardHeadStarts
{
    /// <summary>Only a shard with a <see cref="KeysUpgrade"/> drops marks that have run out, since release 0.5.0 would not.</summary>
    public static void ExpectMarks(EntityTables tables, ulong headStart, int machineVersion)
    {
        if (headStart >= HeadStart.LegacyMark && machineVersion >= EntityVersions.Release06 && tables.Catalog.KeysUpgrade is null)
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
        return context.MachineVersion >= EntityVersions.Release06 && HeadStart.IsOfPutBack(headStart) && timer.FirstRun is null
            ? HeadStart.Combine(headStart, context.Time.MillisecondsSince(new LogTime(timer.Due)))
            : headStart;
    }

    /// <param name="inherited">From the work's cause, or from a put-back.</param>
    /// <param name="restored">From the shard's last restore.</param>
    private static ulong Join(KeysUpgrade? upgrade, ulong inherited, ulong restored, ulong clock, ulong due)
    {
        if (upgrade is null)
        {
            return Math.Max(inherited, restored);
        }

        inherited = HeadStart.Trim(restored > 0 ? inherited & ~HeadStart.PutBackMark : inherited);
        bool isLegacy = due <= upgrade.Time && !HeadStart.IsOfPutBack(inherited)
            && (inherited > 0 || (restored > 0 && clock <= upgrade.RestoredClock));
        return HeadStart.Combine(inherited, restored) | (isLegacy ? HeadStart.LegacyMark : 0);
    }

    private static ulong Since(EntityTables tables, ulong time, LogTime now) =>
        new LogTime(FormerEnd(tables, now)).MillisecondsSince(new LogTime(time));
}
