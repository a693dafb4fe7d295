using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>Lists the erasures in a backup that have a later clock than <paramref name="after"/>, in their machine's own form.</summary>
internal delegate ByteString ErasureReader(BackupSections backup, ulong after);

/// <summary>
/// Finds what was erased after a restore point. A logged erasure may have met a conflict, so only the archive's last state can tell. It blocks.
/// </summary>
/// <param name="newSpool">Called only if that state must be read.</param>
internal sealed class ArchivedErasureSearch(ArchiveObjects archive, ErasureReader read, Func<GroupSpool> newSpool)
{
    /// <inheritdoc cref="ArchiveReader" path="/remarks"/>
    public RestoreChoice AddTo(RestoreChoice choice)
    {
        RestoreChoice found = Search(choice);
        return found with { Warnings = [.. found.Warnings.Union(new ArchiveReader(archive).EncryptionWarnings(), StringComparer.Ordinal)] };
    }

    private RestoreChoice Search(RestoreChoice choice)
    {
        List<BaseName> bases = archive.ListBasesAsync().GetAwaiter().GetResult();
        ulong number = archive.ListLastPointsAsync(bases).GetAwaiter().GetResult().LastOrDefault(bases[^1].After);
        RestorePoint? last = archive.FindPointAsync(number, owner: null).GetAwaiter().GetResult();
        if (last is not null && !last.Manifest.Groups.Any(group => HasErased(choice.Manifest, group)))
        {
            return choice;
        }

        var reader = new ArchiveReader(archive);
        RestoreChoice end = reader.Find(time: null, stopsAtDamage: true);
        if (last is null || (end.Point < number && last.Manifest.Groups.Any(group => HasErased(end.Manifest, group))))
        {
            string warning = $"The archive cannot show what was erased after {ArchiveTime.Text(end.Manifest.TakenAt)}. Erase those entities again.";
            choice = end.Manifest.Groups.Any(group => group.LastErasure != 0) ? choice with { Warnings = choice.Warnings.Add(warning) } : choice;
        }

        BackupManifest shards = end.Manifest with { Groups = [.. end.Manifest.Groups.Where(group => HasErased(choice.Manifest, group))] };
        if (shards.Groups.IsEmpty)
        {
            return choice;
        }

        using GroupSpool spool = newSpool();
        reader.Fetch(end, spool).Run();
        ulong after = choice.Manifest.Groups.Select(group => group.LastErasure).Where(clock => clock != 0).DefaultIfEmpty().Min();
        return choice with
        {
            LaterErasures = read(new BackupSections(archive.Location, shards, spool.OpenRead), after),
            Warnings = choice.Warnings.Add($"Entities that were erased by {ArchiveTime.Text(end.Manifest.TakenAt)} stay erased."),
        };
    }

    /// <summary>Whether the shard may have a tombstone that the earlier point lacks.</summary>
    private static bool HasErased(BackupManifest earlier, BackupGroup later) =>
        later.LastErasure > 1 && earlier.Groups.FirstOrDefault(group => group.Id == later.Id)?.LastErasure != later.LastErasure;
}
