using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Archive;

namespace ActorPhysics.Client.Archive;

/// <summary>Deletes what no restore within the retention needs.</summary>
internal static class ArchiveRetention
{
    private const int DeletesAtOnce = 16;

    /// <summary>
    /// How many of the oldest bases may go. The newest base that is older than the retention stays, because the points after it need it. So do
    /// as many later ones as the retention has base intervals, so that a clock which jumps ahead cannot empty the archive.
    /// </summary>
    public static int CountExpired(IReadOnlyList<BaseName> bases, LogTime now, ArchivePolicy policy)
    {
        int old = bases.TakeWhile(each => ArchiveTime.Between(each.TakenAt, now) >= policy.Retention).Count();
        int wanted = (int)Math.Ceiling(policy.Retention / policy.BaseInterval);
        return Math.Max(0, Math.Min(old, bases.Count - wanted) - 1);
    }

    /// <summary>Bases go first, so that a crash leaves none without its parts or points.</summary>
    public static async Task PruneAsync(ArchiveObjects archive, LogTime now, ArchivePolicy policy)
    {
        List<BaseName> bases = await archive.ListBasesAsync().ConfigureAwait(false);
        int expired = CountExpired(bases, now, policy);
        if (expired == 0)
        {
            return;
        }

        foreach (BaseName name in bases.Take(expired))
        {
            await archive.DeleteAsync(name.ToString()).ConfigureAwait(false);
        }

        foreach (string folder in (string[])[ArchiveNames.Points, ArchiveNames.Parts])
        {
            IReadOnlyList<string> names = await archive.ListAsync(folder).ConfigureAwait(false);
            foreach (string[] some in names.Where(name => ArchiveNames.PointOf(name) < bases[expired].After).Chunk(DeletesAtOnce))
            {
                await Task.WhenAll(some.Select(archive.DeleteAsync)).ConfigureAwait(false);
            }
        }
    }
}
