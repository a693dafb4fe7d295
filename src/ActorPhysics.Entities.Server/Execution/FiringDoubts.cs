using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.PutBacks;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Execution;

/// <summary>Finds the <see cref="TimerDoubt"/> of a firing in its shard's tables.</summary>
internal static class FiringDoubts
{
    public static TimerDoubt Read(EntityTables tables, ReadOnlySpan<byte> entity, TimerRow timer, LogTime now)
    {
        TimeRange? before = SkippedPeriods.Before(tables, entity, timer);
        TimeRange? added = SkippedPeriods.OfFiring(tables, timer, now);
        ulong? next = FindFirst(timer, before);
        bool adds = FindFirst(timer, added) is not null;
        return new TimerDoubt((next is null ? 0 : LengthOf(before)) + (adds ? LengthOf(added) : 0), next ?? before?.To ?? 0, adds);
    }

    /// <summary>Null if the timer cannot have fired in the range. One that fires once counts as a link of a chain with equal delays.</summary>
    private static ulong? FindFirst(TimerRow timer, TimeRange? range)
    {
        if (range is null)
        {
            return null;
        }

        if (timer.Schedule is { } schedule)
        {
            return Calendar.TryFindNext(schedule, range.From, out ulong next) && next != 0 && next <= range.To ? next : null;
        }

        ulong delayMs = new LogTime(timer.Due).MillisecondsSince(new LogTime(timer.Token >> StreamRequests.ClockCounterBits));
        return Math.Min(range.To, range.From + Math.Max(1, timer.PeriodMs > 0 ? timer.PeriodMs : delayMs));
    }

    private static ulong LengthOf(TimeRange? range) => range is null ? 0 : range.To - range.From;
}
