using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Machine;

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
            TimeRange? all = row.CancelledPeriods.Select(each => each.Skipped).Aggregate((TimeRange?)skipped, SkippedPeriods.Join);
            row.CancelledPeriods.Clear();
            row.CancelledPeriods.Add(new CancelledPeriods { Skipped = all });
        }
        else
        {
            kept.Skipped = SkippedPeriods.Join(kept.Skipped, skipped);
        }

        PutBacksFeature.Save(write.Tables, write.Entity, row);
    }

    /// <summary>The periods that a timer takes over when it is set; null if there are none.</summary>
    public static TimeRange? Take(in EntityWrite write, string name)
    {
        PutBackRow? row = PutBacksFeature.Find(write.Tables, write.Entity);
        CancelledPeriods? kept = row?.CancelledPeriods.FirstOrDefault(each => IsFor(each, name));
        if (row is not null && kept is { HasTimer: true })
        {
            row.CancelledPeriods.Remove(kept);
            PutBacksFeature.Save(write.Tables, write.Entity, row);
        }

        return kept?.Skipped;
    }

    private static bool IsFor(CancelledPeriods kept, string name) => !kept.HasTimer || kept.Timer == name;
}
