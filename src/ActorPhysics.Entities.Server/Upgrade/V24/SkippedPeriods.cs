using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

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

    /// <summary>
    /// Those that the present firing skips. No confirmation covers them, because the firing has the ids of a period that a corrected state has had.
    /// Only the leader can tell whether a calendar has a time in the range.
    /// </summary>
    public static TimeRange? OfFiring(EntityTables tables, TimerRow timer, LogTime now)
    {
        ulong lostMs = LostSinceDue(tables, timer, now);
        return lostMs == 0 ? null : Between(timer.Due, timer.Due + lostMs - (timer.Schedule is null ? lostMs % timer.PeriodMs : 0));
    }

    /// <summary>What the present firing leaves to the next one.</summary>
    /// <param name="outcome">Null if it has none. No leader has then judged the ranges, so they count whole.</param>
    public static TimeRange? After(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, TimerRow timer, Outcome? outcome)
    {
        TimeRange? before = Before(tables, entity, timer);
        TimeRange? rest = before is null ? null : Between(Math.Max(before.From, outcome?.MadeUpThrough ?? 0), before.To);
        bool adds = outcome?.AddsSkipped ?? context.MachineVersion >= EntityVersions.Release06;
        return adds ? Join(rest, OfFiring(tables, timer, context.Time)) : rest;
    }

    /// <summary>Those of a timer that an outcome sets, beside the ones that the row of its name has.</summary>
    public static TimeRange? OfSetting(in EntityWrite write, Outcome outcome, TimerRow timer, OutcomeIds ids)
    {
        if (IsFiringOf(outcome, timer.Name))
        {
            return ids.Skipped;
        }

        TimeRange? own = IsRepeated(ids) ? OfRepeatedSetting(write, timer, ids) : OfReplaced(write, timer.Name);
        return Join(own, CancelledTimers.Take(write, timer));
    }

    /// <summary>Whether any timer of the shard can have such periods, and <see cref="CancelledTimers"/> keeps them.</summary>
    public static bool OutlastCancellation(in EntityWrite write) =>
        write.Context.MachineVersion >= EntityVersions.Release06 && write.Tables.Catalog is not { RestoredClock: 0, HasPutBacks: false };

    /// <summary>The name of the firing timer if the outcome sets it again, which hands its periods on; otherwise null.</summary>
    public static string? RenewedBy(Outcome outcome) =>
        outcome.Timers.FirstOrDefault(timer => timer.Message is not null && IsFiringOf(outcome, timer.Name))?.Name;

    /// <summary>Call before the change is applied. A second call adds what the outcome has given the timer in between.</summary>
    public static void NoteCancellation(in EntityWrite write, Outcome outcome, string name, OutcomeIds? ids)
    {
        TimeRange? skipped = TimerRows.Find(write.Tables, write.Entity, name) is { } former ? Before(write.Tables, write.Entity, former) : null;
        TimeRange? overdue = ids is not null && IsRepeated(ids) ? null : OfReplaced(write, name);
        CancelledTimers.Keep(write, name, IsFiringOf(outcome, name) ? ids?.Skipped ?? skipped : Join(skipped, overdue));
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
        if (outcome.SkipsPeriods && ids.Cause is { } firing && write.Context.MachineVersion >= EntityVersions.Release06)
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
            ShardHeadStarts.ExpectMarks(tables, firing.HeadStartMs, context.MachineVersion);
            NoteRoot(tables, entity, firing.Id);
        }
    }

    /// <summary>Whether the entity's work with this id follows from a firing in doubt.</summary>
    public static bool Cover(EntityTables tables, ReadOnlySpan<byte> entity, ByteString id) =>
        PutBacksFeature.Find(tables, entity) is { HasDoubtedRoot: true, DoubtedRoot: var root } && (root == "" || root == EffectIds.RootOf(id));

    /// <summary>An operator says that the state is right, so the periods that the entity's timers have skipped so far no longer count.</summary>
    public static void Confirm(in EntityWrite write)
    {
        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        row.ClearDoubtedRoot();
        row.KeptTimers.Clear();
        row.CancelledPeriods.Clear();
        row.ConfirmedAt = write.Tables.Tick(write.Context.Time);
        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    public static TimeRange? Join(TimeRange? one, TimeRange? other) =>
        one is null || other is null ? one ?? other : Between(Math.Min(one.From, other.From), Math.Max(one.To, other.To));

    private static bool IsFiringOf(Outcome outcome, string timer) => outcome.Origin is { TimerToken: not 0 } firing && firing.Timer == timer;

    private static bool IsRepeated(OutcomeIds ids) => HeadStart.LengthOf(ids.HeadStartMs) > 0 || ids.FirstRun is not null;

    /// <summary>The first setting of a calendar timer has fired since its work first ran. Other timers repeat their firings.</summary>
    private static TimeRange? OfRepeatedSetting(in EntityWrite write, TimerRow timer, OutcomeIds ids)
    {
        if (timer is not { Schedule: not null, KeepsCause: false })
        {
            return null;
        }

        TimeRange? lost = ids.FirstRun;
        if (!HeadStart.IsOfPutBack(ids.HeadStartMs) && write.Tables.Catalog.RestoredClock != 0)
        {
            ulong end = ShardHeadStarts.FormerEnd(write.Tables, write.Context.Time);
            lost = Join(lost, Between(end - Math.Min(end, HeadStart.LengthOf(ids.HeadStartMs)), end));
        }

        return lost is null ? null : Between(lost.From, Math.Min(lost.To, write.Context.Time.UnixMilliseconds));
    }

    /// <summary>New work may set an overdue repeating timer again before that has fired, which skips its first period too.</summary>
    private static TimeRange? OfReplaced(in EntityWrite write, string name)
    {
        if (write.Tables.Catalog is { RestoredClock: 0, HasPutBacks: false } || TimerRows.Find(write.Tables, write.Entity, name) is not { } former)
        {
            return null;
        }

        ulong lostMs = LostSinceDue(write.Tables, former, write.Context.Time);
        return lostMs == 0 ? null : Between(Math.Max(1, former.Due) - 1, former.Due + lostMs);
    }

    /// <summary>For how long a repeating timer may have gone on after its due time; 0 for any other.</summary>
    private static ulong LostSinceDue(EntityTables tables, TimerRow timer, LogTime now) => timer is { PeriodMs: 0, Schedule: null }
        ? 0
        : Math.Min(HeadStart.LengthOf(ShardHeadStarts.Of(tables, timer, now)), now.MillisecondsSince(new LogTime(timer.Due)));

    private static void NoteRoot(EntityTables tables, ReadOnlySpan<byte> entity, ByteString firing)
    {
        PutBackRow row = PutBacksFeature.Find(tables, entity) ?? new PutBackRow();
        string root = EffectIds.RootOf(firing);
        row.DoubtedRoot = !row.HasDoubtedRoot || row.DoubtedRoot == root ? root : "";
        PutBacksFeature.Save(tables, entity, row);
    }

    private static TimeRange? Between(ulong from, ulong to) => from < to ? new TimeRange { From = from, To = to } : null;
}
