using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosting.Backup;

/// <summary>Deletes what no restore within the retention needs.</summary>
internal static class ArchiveRetention
{
    /// <summary>
    /// How many of the oldest bases may go. The newest base that is older than the retention stays, because the points after it need it. The time
    /// from one base to the next counts as at most a base interval, so that a clock which jumps cannot empty the archive.
    /// </summary>
    /// <param name="watched">How long the caller has known the newest base, by a clock that cannot jump. That time counts in full.</param>
    public static int CountExpired(IReadOnlyList<BaseName> bases, LogTime now, ArchivePolicy policy, TimeSpan watched = default)
    {
        TimeSpan age = TimeSpan.Zero;
        for (int index = bases.Count - 1; index > 0; index--)
        {
            bool isNewest = index == bases.Count - 1;
            TimeSpan step = ArchiveTime.Between(bases[index].TakenAt, isNewest ? now : bases[index + 1].TakenAt);
            age += TimeSpan.FromTicks(Math.Clamp(step.Ticks, 0, Math.Max(policy.BaseInterval.Ticks, isNewest ? watched.Ticks : 0)));
            if (age >= policy.Retention)
            {
                return index;
            }
        }

        return 0;
    }

    /// <summary>
    /// How many of the expired bases can go. The oldest base that stays is read first. If it is damaged, an earlier one stays to stand in for it,
    /// so the last whole base is never deleted.
    /// </summary>
    public static async Task<int> CountDeletableAsync(ArchiveObjects archive, ArchiveCheck check, List<BaseName> bases, int expired)
    {
        while ((expired = await CountUnneededAsync(archive, bases, expired).ConfigureAwait(false)) > 0
            && await check.FindDamageAsync(bases[expired]).ConfigureAwait(false) is not null)
        {
            expired--;
        }

        return expired;
    }

    /// <summary>Deletes the oldest bases, and then what only they needed, so that a crash leaves no base without its parts or points.</summary>
    public static async Task DeleteOldestAsync(ArchiveObjects archive, List<BaseName> bases, int count)
    {
        // A differential base goes before its full one.
        foreach (BaseName name in bases.Take(count).Reverse())
        {
            await archive.DeleteAsync(name.ToString()).ConfigureAwait(false);
        }

        // An earlier attempt may have failed after it deleted the bases.
        if (count == 0 && (bases.Count == 0 || !await archive.HasPointAsync(bases[0].After - 1).ConfigureAwait(false)))
        {
            return;
        }

        foreach (string folder in (string[])[ArchiveNames.Parts, ArchiveNames.Points])
        {
            IReadOnlyList<string> names = await archive.ListAsync(folder).ConfigureAwait(false);
            await archive.DeleteAllAsync(names.Where(name => ArchiveNames.PointOf(name) < bases[count].After)).ConfigureAwait(false);
        }
    }

    /// <summary>How many of the expired bases precede every full base that a remaining one needs.</summary>
    private static async Task<int> CountUnneededAsync(ArchiveObjects archive, List<BaseName> bases, int expired)
    {
        for (int index = bases.Count - 1; expired > 0 && index >= expired; index--)
        {
            if (await archive.FindWholeAsync(bases[index].ToString(), Wire.Protos.ArchivedBytes.Parser).ConfigureAwait(false) is { } file
                && BaseName.Parse(file.FullBase) is { } full
                && bases.IndexOf(full) is >= 0 and var needed)
            {
                expired = Math.Min(expired, needed);
            }
        }

        return expired;
    }
}
