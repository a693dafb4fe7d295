using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// The times at which a timer may have fired in a history that its entity's state lacks. A range excludes its start, and null is none. The leader
/// marks the work of one later firing as in doubt for each such time, since that may do the same under other keys. See docs/design/scheduler.md.
/// Invariant: a shard before version 22 stores none.
/// </summary>
internal static class SkippedPeriods
{
    // It decides replicated state, so it cannot change.
    private const int MaxKeptRanges = 4;

    /// <summary>Those from before the timer's present firing, unless an operator has confirmed the state since.</summary>
    public static TimeRange? Before(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer)
    {
        if (PutBacksFeature.Find(tables, entity) is not { } row)
        {
            return timer.Skipped;
        }

        TimeRange? skipped = timer.Token > row.ConfirmedAt ? timer.Skipped : null;
        foreach (ClockRange kept in row.KeptTimers)
        {
            if (!timer.IsOfClient && kept.From <= timer.Token && timer.Token <= kept.To)
            {
                skipped = Join(skipped, Between(kept.From >> StreamRequests.ClockCounterBits, kept.To >> StreamRequests.ClockCounterBits));
            }
        }

        return skipped;
    }

    /// <summary>Those that the present firing skips. Only the leader can tell whether a calendar has a time in the range.</summary>
    public static TimeRange? OfFiring(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer, LogTime now)
    {
        ulong overdueMs = Math.Min(HeadStart.LengthOf(HeadStart.Of(tables, timer, now)), now.MillisecondsSince(new LogTime(timer.Due)));
        if (overdueMs == 0 || timer is { PeriodMs: 0, Schedule: null })
        {
            return null;
        }

        // A confirmation that has come with the backup knows nothing of this restore.
        if (PutBacksFeature.Find(tables, entity)?.ConfirmedAt > Math.Max(timer.Token, tables.Catalog.RestoredClock))
        {
            return null;
        }

        return Between(timer.Due, timer.Due + overdueMs - (timer.Schedule is null ? overdueMs % timer.PeriodMs : 0));
    }

    /// <summary>What the present firing leaves to the next one.</summary>
    /// <param name="outcome">Null if it has none. No leader has then judged the ranges, so they count whole.</param>
    public static TimeRange? After(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, Outcome? outcome)
    {
        TimeRange? before = Before(tables, entity, timer);
        TimeRange? rest = before is null ? null : Between(Math.Max(before.From, outcome?.MadeUpThrough ?? 0), before.To);
        bool adds = outcome?.AddsSkipped ?? context.MachineVersion >= EntityRequests.SkippedPeriodsVersion;
        return adds ? Join(rest, OfFiring(tables, entity, timer, context.Time)) : rest;
    }

    /// <summary>Those of a calendar timer that repeated work sets. Its first setting had fired since that work first ran.</summary>
    public static TimeRange? OfSetting(in EntityWrite write, TimerRow timer, OutcomeIds ids)
    {
        ulong lengthMs = HeadStart.LengthOf(ids.HeadStartMs);
        if (timer is not { Schedule: not null, KeepsCause: false } || (lengthMs == 0 && ids.FirstRun is null))
        {
            return null;
        }

        TimeRange? lost = ids.FirstRun;
        if (lengthMs > 0 && !HeadStart.IsOfPutBack(ids.HeadStartMs))
        {
            ulong end = HeadStart.FormerEnd(write.Tables, write.Context.Time);
            lost = Join(lost, Between(end - Math.Min(end, lengthMs), end));
        }

        return lost is null ? null : Between(lost.From, Math.Min(lost.To, write.Context.Time.UnixMilliseconds));
    }

    /// <summary>Call before the line's timers are set. The timers that stay may be too many to be changed, so their tokens tell.</summary>
    public static void NotePutBack(in EntityWrite write, PutBack back)
    {
        if (back.KeepsTimersSince == 0)
        {
            return;
        }

        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        ulong from = back.KeepsTimersSince << StreamRequests.ClockCounterBits;
        row.KeptTimers.Add(new ClockRange { From = from, To = write.Tables.Tick(write.Context.Time) });
        if (row.KeptTimers is [var oldest, var next, ..] and { Count: > MaxKeptRanges })
        {
            next.From = Math.Min(oldest.From, next.From);
            row.KeptTimers.RemoveAt(0);
        }

        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    /// <summary>Call before the outcome's sends are queued, so that their dead letters can say why they are held.</summary>
    public static void NoteWork(in EntityWrite write, Outcome outcome, OutcomeIds ids)
    {
        if (outcome.SkipsPeriods && ids.Cause is { } firing && write.Context.MachineVersion >= EntityRequests.SkippedPeriodsVersion)
        {
            NoteRoot(write.Tables, write.Entity, firing);
        }
    }

    /// <summary>A firing that is given up lives on as a message, which has no periods.</summary>
    public static void MarkGivenUp(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, OwedItem firing)
    {
        if (After(tables, context, entity, timer, outcome: null) is { } skipped)
        {
            firing.HeadStartMs = HeadStart.Combine(firing.HeadStartMs, HeadStart.InDoubt(KeyDoubt.Order, skipped.To - skipped.From));
            HeadStart.ExpectMarks(tables, firing.HeadStartMs, context.MachineVersion);
            NoteRoot(tables, entity, firing.Id);
        }
    }

    /// <summary>Whether the entity's work with this id follows from a firing in doubt.</summary>
    public static bool Cover(EntityTables tables, ReadOnlySpan<byte> entity, ByteString id) =>
        PutBacksFeature.Find(tables, entity) is { HasDoubtedRoot: true, DoubtedRoot: var root } && (root == "" || root == EffectIds.RootOf(id));

    /// <summary>An operator says that the state is right, so the further firings of the entity's timers are new work.</summary>
    public static void Confirm(in EntityWrite write)
    {
        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        row.ClearDoubtedRoot();
        row.KeptTimers.Clear();
        row.ConfirmedAt = write.Tables.Tick(write.Context.Time);
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    public static TimeRange? Join(TimeRange? one, TimeRange? other) =>
        one is null || other is null ? one ?? other : Between(Math.Min(one.From, other.From), Math.Max(one.To, other.To));

    private static void NoteRoot(EntityTables tables, ReadOnlySpan<byte> entity, ByteString firing)
    {
        PutBackRow row = PutBacksFeature.Find(tables, entity) ?? new PutBackRow();
        string root = EffectIds.RootOf(firing);
        row.DoubtedRoot = !row.HasDoubtedRoot || row.DoubtedRoot == root ? root : "";
        PutBacksFeature.Save(tables, entity, row);
    }

    private static TimeRange? Between(ulong from, ulong to) => from < to ? new TimeRange { From = from, To = to } : null;
}
