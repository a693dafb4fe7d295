using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>What the timers of an outcome get from a restore or a put-back of release 0.6.0.</summary>
internal static class RepeatedTimers
{
    /// <summary>The <see cref="OpenRewind.Id"/> of all work that this release has left in doubt.</summary>
    public const ulong RewindId = 1;

    /// <summary>
    /// A handler may set a timer's successor before it cancels that timer, so this comes before both.
    /// </summary>
    public static void NoteCancellations(in EntityWrite write, Outcome outcome, OutcomeIds? ids)
    {
        for (int i = 0; i < outcome.Timers.Count; i++)
        {
            NoteIfCancelled(write, outcome, outcome.Timers[i], ids);
        }
    }

    /// <summary>Call before the timer gets its cause.</summary>
    public static void Mark(in EntityWrite write, Outcome outcome, TimerRow timer, OutcomeIds? ids)
    {
        NoteIfCancelled(write, outcome, timer, ids);
        if (ids is not null && timer.Message is not null)
        {
            int version = write.Context.MachineVersion;
            if (version >= EntityVersions.Release06)
            {
                timer.Skipped = SkippedPeriods.OfSetting(write, outcome, timer, ids);
                timer.IsOfClient = ids.IsOfClient && version == EntityVersions.Release06;
            }

            ulong headStart = HeadStart.Combine(ids.HeadStartMs, timer.HeadStartMs);
            ShardHeadStarts.ExpectMarks(write.Tables, headStart, version);
            timer.HeadStartMs = HeadStart.After(headStart, timer, write.Context.Time, version);
        }

        // A calendar timer has its due time in its id, so it repeats nothing.
        ulong delayMs = new LogTime(timer.Due).MillisecondsSince(write.Context.Time);
        timer.FirstRun = timer.Schedule is null ? FirstRuns.After(ids?.FirstRun, delayMs) : null;
        ArrivingTimers.Drop(write, timer.Name);
    }

    /// <summary>Whether a leader of that release might hold the work of the timer's next firing.</summary>
    public static bool MayBeInDoubt(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer, LogTime now) =>
        tables.Catalog is not { RestoredClock: 0, HasPutBacks: false }
        && (SkippedPeriods.Before(tables, entity, timer) ?? SkippedPeriods.OfFiring(tables, timer, now)) is not null;

    /// <summary>
    /// From version 25 on, such a firing makes its entity one that was put back, so that its work waits for a release.
    /// Call before the firing is concluded.
    /// </summary>
    public static void HoldIfInDoubt(in EntityWrite write, Outcome outcome)
    {
        EntityTables tables = write.Tables;
        if (write.Context.MachineVersion < EntityVersions.Release07
            || outcome.Origin is not { TimerToken: not 0 } firing
            || tables.Catalog is { RestoredClock: 0, HasPutBacks: false }
            || TimerRows.FindAwaited(tables, write.Entity, firing) is not { } timer)
        {
            return;
        }

        // A firing that needs no record of missed periods may be done twice.
        TimeRange? skipped = SkippedPeriods.Before(tables, write.Entity, timer)
            ?? (outcome.Missed is null ? null : SkippedPeriods.OfFiring(tables, timer, write.Context.Time));
        if (skipped is not null)
        {
            SkippedPeriods.Confirm(write);
            MemberRow row = Members.Find(tables, write.Entity) ?? new MemberRow();
            row.Replacement ??= new Replacement { Id = RewindId, AsOf = skipped.From };
            Members.Remove(tables, write.Entity);
            OpenPutBacks.Open(tables, row.Replacement, lostTo: skipped.To);
            Members.Save(tables, write.Entity, row);
        }
    }

    private static void NoteIfCancelled(in EntityWrite write, Outcome outcome, TimerRow timer, OutcomeIds? ids)
    {
        if (timer.Message is null && SkippedPeriods.OutlastCancellation(write)
            && timer.Name != SkippedPeriods.RenewedBy(outcome))
        {
            SkippedPeriods.NoteCancellation(write, outcome, timer.Name, ids);
        }
    }
}
