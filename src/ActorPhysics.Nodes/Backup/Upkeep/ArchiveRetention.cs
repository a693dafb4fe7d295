using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Backup.Upkeep;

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
    public static async Task<int> CountDeletableAsync(ArchiveCheck check, List<BaseName> bases, int expired)
    {
        while (expired > 0 && await check.FindDamageAsync(bases[expired]).ConfigureAwait(false) is not null)
        {
            expired--;
        }

        return expired;
    }

    /// <summary>The full bases that must stay for differential ones when the oldest bases go.</summary>
    public static async Task<HashSet<BaseName>> FindNeededAsync(ArchiveObjects archive, List<BaseName> bases, int count)
    {
        HashSet<BaseName> needed = [];
        foreach (BaseName kept in bases.Skip(count))
        {
            if (await archive.FindWholeAsync(kept.ToString(), Wire.Protos.ArchivedBytes.Parser).ConfigureAwait(false) is { } file
                && BaseName.Parse(file.FullBase) is { } full
                && bases.IndexOf(full) < count)
            {
                needed.Add(full);
            }
        }

        return needed;
    }

    /// <summary>Deletes the oldest bases, and then what only they needed, so that a crash leaves no base without its parts or points.</summary>
    public static async Task DeleteOldestAsync(ArchiveObjects archive, List<BaseName> bases, int count)
    {
        if (count == 0)
        {
            // An earlier attempt may have failed after it deleted the bases.
            if (bases is [BaseName oldest, ..] && await archive.HasPointAsync(oldest.After - 1).ConfigureAwait(false))
            {
                await DeletePartsAndPointsAsync(archive, oldest.After).ConfigureAwait(false);
            }

            return;
        }

        HashSet<BaseName> needed = await FindNeededAsync(archive, bases, count).ConfigureAwait(false);
        Task MarkStartAsync() => needed.Count == 0 ? Task.CompletedTask : archive.TryCreateAsync(ArchiveNames.Start(bases[count]), []);

        // A full store takes the mark only after the deletions. Until then, the points after the needed base count as missing.
        Task marking = MarkStartAsync();
        await marking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A differential base goes before its full one.
        IReadOnlyList<string> names = await archive.ListAsync(ArchiveNames.Bases).ConfigureAwait(false);
        foreach (string name in names.Where(name => string.CompareOrdinal(name, bases[count].ToString()) < 0).Reverse())
        {
            if (BaseName.Parse(name) is { } earlier ? !needed.Contains(earlier) : ArchiveNames.IsStart(name))
            {
                await archive.DeleteAsync(name).ConfigureAwait(false);
            }
        }

        await DeletePartsAndPointsAsync(archive, bases[count].After).ConfigureAwait(false);
        if (!marking.IsCompletedSuccessfully)
        {
            await MarkStartAsync().ConfigureAwait(false);
        }
    }

    private static async Task DeletePartsAndPointsAsync(ArchiveObjects archive, ulong before)
    {
        HashSet<ulong> ofBases = [.. (await archive.ListStoredBasesAsync().ConfigureAwait(false)).Select(name => name.After)];
        foreach (string folder in (string[])[ArchiveNames.Parts, ArchiveNames.Points])
        {
            IReadOnlyList<string> names = await archive.ListAsync(folder).ConfigureAwait(false);
            await archive.DeleteAllAsync(names.Where(IsUnneeded)).ConfigureAwait(false);
        }

        bool IsUnneeded(string name) => ArchiveNames.PointOf(name) is { } number && number < before && !ofBases.Contains(number);
    }
}
