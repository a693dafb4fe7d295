using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Upgrade.V24;

/// <summary>
/// Keeps the <see cref="SkippedPeriods"/> of cancelled timers. The state still lacks those periods when a handler sets such a timer again.
/// Invariant: a shard before version 23 stores none.
/// </summary>
internal static class CancelledTimers
{
    // It decides replicated state, so it cannot change.
    private const int MaxNames = 16;

    public static void Keep(in EntityWrite write, string name, TimeRange? skipped)
    {
        if (skipped is null)
        {
            return;
        }

        PutBackRow row = PutBacksFeature.Find(write.Tables, write.Entity) ?? new PutBackRow();
        CancelledPeriods? kept = row.CancelledPeriods.FirstOrDefault(each => IsFor(each, name));
        if (kept is null && row.CancelledPeriods.Count < MaxNames)
        {
            row.CancelledPeriods.Add(new CancelledPeriods { Timer = name, Skipped = skipped });
        }
        else if (kept is null)
        {
            TimeRange? all = SkippedPeriods.Join(JoinAll(row), skipped);
            row.CancelledPeriods.Clear();
            row.CancelledPeriods.Add(new CancelledPeriods { Skipped = all });
        }
        else
        {
            kept.Skipped = SkippedPeriods.Join(kept.Skipped, skipped);
        }

        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    /// <summary>
    /// The periods that a timer takes over when it is set; null if there are none. A repeating one may stand for a timer of another name, so it
    /// gets a copy of all.
    /// </summary>
    public static TimeRange? Take(in EntityWrite write, TimerRow timer)
    {
        if (PutBacksFeature.Find(write.Tables, write.Entity) is not { CancelledPeriods.Count: > 0 } row)
        {
            return null;
        }

        CancelledPeriods? kept = row.CancelledPeriods.FirstOrDefault(each => IsFor(each, timer.Name));
        if (kept is { HasTimer: true })
        {
            row.CancelledPeriods.Remove(kept);
            PutBacksFeature.Save(write.Tables, write.Entity, row);
        }

        return kept is null && timer is not { PeriodMs: 0, Schedule: null } ? JoinAll(row) : kept?.Skipped;
    }

    private static TimeRange? JoinAll(PutBackRow row) =>
        row.CancelledPeriods.Select(static each => each.Skipped).Aggregate((TimeRange?)null, SkippedPeriods.Join);

    private static bool IsFor(CancelledPeriods kept, string name) => !kept.HasTimer || kept.Timer == name;
}
