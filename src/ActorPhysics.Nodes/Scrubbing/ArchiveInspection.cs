using ActorPhysics.Core.Time;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Backup.Stores;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Nodes.Scrubbing;

/// <summary>Searches an archive's store for all that may hold data from before an erasure. It only reads. See docs/design/erasure.md.</summary>
internal sealed class ArchiveInspection(ArchiveObjects archive, LogTime removedAt)
{
    /// <summary>A failure becomes a doubt.</summary>
    public static async Task<ArchiveFindings> RunAsync(ArchiveSettings settings, LogTime removedAt)
    {
        try
        {
            using IArchiveStore store = ArchiveStores.Open(settings.Address!);
            var archive = new ArchiveObjects(store, CancellationToken.None) { Keys = BackupKeys.Load(settings.KeyFile) };
            return await new ArchiveInspection(archive, removedAt).RunAsync().ConfigureAwait(false);
        }
        catch (Exception fault)
        {
            return new ArchiveFindings { Doubts = { fault.Message } };
        }
    }

    public async Task<ArchiveFindings> RunAsync()
    {
        // The objects come first, so that one which is deleted meanwhile shows among them or among the remnants.
        IReadOnlyList<string> names = await archive.ListAsync("").ConfigureAwait(false);
        BaseName[] bases = [.. names.Select(BaseName.Parse).OfType<BaseName>()];
        ulong oldest = names.Min(ArchiveNames.PointOf) ?? 0;
        Func<string, bool> isLater = static _ => false;
        foreach (ulong number in bases.Where(name => name.TakenAt > removedAt).Select(name => name.After).Prepend(oldest).Distinct())
        {
            if (await FindFoldersIfLaterAsync(number, bases).ConfigureAwait(false) is { } folders)
            {
                isLater = name => NumberOf(name) > number || (NumberOf(name) == number && !IsPartOutside(folders, name));
                break;
            }
        }

        var remnants = new StoreRemnants(name => !HoldsNoData(name) && !isLater(name));
        await archive.FindRemnantsAsync(remnants).ConfigureAwait(false);
        if (names.Count == 0)
        {
            remnants.AddDoubt($"the node finds no archive in '{archive.Location}'");
        }

        return new ArchiveFindings
        {
            OldObjects = names.Count(name => NumberOf(name) is not null && !isLater(name)),
            Remnants = { remnants.Findings },
            Doubts = { remnants.Doubts },
            Caveats = { remnants.Caveats },
        };
    }

    private static ulong? NumberOf(string name) => ArchiveNames.PointOf(name) ?? BaseName.Parse(name)?.After;

    /// <summary>A failed attempt at a point may have copied entries that the stored point lacks.</summary>
    private static bool IsPartOutside(List<string> folders, string name) =>
        name.StartsWith(ArchiveNames.Parts, StringComparison.Ordinal) && !folders.Contains(name[..(name.LastIndexOf('/') + 1)]);

    /// <summary>A console marks a folder with an empty object.</summary>
    private static bool HoldsNoData(string name) => name is "" or [.., '/'] or ArchiveNames.Owner or ArchiveNames.Rival
        || ArchiveNames.IsStart(name)
        || name[..(name.IndexOf('/', StringComparison.Ordinal) + 1)] is ArchiveNames.Checks or ArchiveNames.Restore or ProbedArchiveStore.ProbeFolder;

    /// <summary>The folders of a point and of the bases that began after it; null unless the point has only what followed the erasure.</summary>
    private async Task<List<string>?> FindFoldersIfLaterAsync(ulong number, BaseName[] bases)
    {
        try
        {
            RestorePoint point = await archive.ReadPointAsync(number).ConfigureAwait(false);
            if (point.Time <= removedAt || HasEarlierEntries(point))
            {
                return null;
            }

            var files = await Task.WhenAll(bases.Where(name => name.After == number).Select(archive.ReadBaseAsync)).ConfigureAwait(false);
            return [point.Logs.Folder, .. files.Select(file => file.Folder)];
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>The point after an outage has entries that are much older than itself.</summary>
    private bool HasEarlierEntries(RestorePoint point) => PointChain.LogsOf(archive, point)
        .SelectMany(each => each.Log.Entries)
        .Any(entry => entry.HasCommands && entry.TimeMs <= removedAt.UnixMilliseconds);
}
