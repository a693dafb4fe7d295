using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.PutBacks;

/// <summary>
/// Finds the timers that have gone on since a backup, in an entity that equals its line otherwise. Their work may have changed other entities, which
/// are put back too. It decides no state.
/// </summary>
internal static class FiredTimers
{
    private const int MaxExamined = 10_000;

    /// <param name="asOf">The time of the backup.</param>
    /// <returns>Null if the entity has too many timers to tell.</returns>
    public static TimerRow[]? FindSince(EntityTables tables, ReadOnlySpan<byte> entity, PutBack line, ulong asOf)
    {
        List<TimerRow> timers = TimerRows.ReadAll(tables, entity, MaxExamined + 1);
        if (timers.Count > MaxExamined)
        {
            return null;
        }

        if (line.ReplacesTimers)
        {
            // A timer that is put back has no such time until it fires.
            return [.. timers.Where(timer => timer is not { PeriodMs: 0, Schedule: null } && timer.SetAt > asOf)];
        }

        ulong from = asOf << StreamRequests.ClockCounterBits;
        ulong noted = PutBacksFeature.Find(tables, entity)?.KeptTimers.LastOrDefault(kept => kept.From <= from)?.To ?? 0;
        return [.. timers.Where(timer => !timer.IsOfClient && timer.Token > Math.Max(from, noted))];
    }
}
