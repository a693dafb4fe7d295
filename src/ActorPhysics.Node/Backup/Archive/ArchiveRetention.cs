using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Hosting.Backup;

/// <summary>Deletes what no restore within the retention needs.</summary>
internal static class ArchiveRetention
{
    private const int DeletesAtOnce = 16;

    /// <summary>
    /// How many of the oldest bases may go. The newest base that is older than the retention stays, because the points after it need it. The time
    /// from one base to the next counts as at most a base interval, so that a clock which jumps cannot empty the archive.
    /// </summary>
    public static int CountExpired(IReadOnlyList<BaseName> bases, LogTime now, ArchivePolicy policy)
    {
        TimeSpan age = TimeSpan.Zero;
        for (int index = bases.Count - 1; index > 0; index--)
        {
            TimeSpan step = ArchiveTime.Between(bases[index].TakenAt, index == bases.Count - 1 ? now : bases[index + 1].TakenAt);
            age += TimeSpan.FromTicks(Math.Clamp(step.Ticks, 0, policy.BaseInterval.Ticks));
            if (age >= policy.Retention)
            {
                return index;
            }
        }

        return 0;
    }

    /// <summary>Bases go first, so that a crash leaves none without its parts or points.</summary>
    public static async Task PruneAsync(ArchiveObjects archive, LogTime now, ArchivePolicy policy)
    {
        List<BaseName> bases = await archive.ListBasesAsync().ConfigureAwait(false);
        int expired = CountExpired(bases, now, policy);
        if (bases.Count == 0)
        {
            return;
        }

        expired = await CountUnneededAsync(archive, bases, expired).ConfigureAwait(false);

        // A differential base goes before its full one.
        foreach (BaseName name in bases.Take(expired).Reverse())
        {
            await archive.DeleteAsync(name.ToString()).ConfigureAwait(false);
        }

        // An earlier attempt may have failed after it deleted the bases.
        if (expired == 0 && !await archive.HasPointAsync(bases[0].After - 1).ConfigureAwait(false))
        {
            return;
        }

        foreach (string folder in (string[])[ArchiveNames.Parts, ArchiveNames.Points])
        {
            IReadOnlyList<string> names = await archive.ListAsync(folder).ConfigureAwait(false);
            foreach (string[] some in names.Where(name => ArchiveNames.PointOf(name) < bases[expired].After).Chunk(DeletesAtOnce))
            {
                await Task.WhenAll(some.Select(archive.DeleteAsync)).ConfigureAwait(false);
            }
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
