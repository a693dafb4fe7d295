using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;

namespace ActorPhysics.Nodes.Backup.Upkeep;

/// <summary>Deletes what has expired, and the uploads that have stood still for long. It also works in a full store.</summary>
internal sealed class ArchivePruner(ArchiveObjects archive, ArchivePolicy policy, TimeProvider clock)
{
    private readonly UnfinishedUploads _uploads = new(archive);
    private readonly Dictionary<BaseName, string> _damagedParts = [];

    // When each upload was first seen with so many parts.
    private Dictionary<(string Folder, int Parts), long> _uploadsSeenAt = [];
    private BaseName _newest;
    private long _newestSeenAt;

    /// <param name="ownUpload">The folder of the caller's base, if one is under way.</param>
    /// <param name="rest">See <see cref="ArchiveCheck"/>.</param>
    public async Task PruneAsync(LogTime now, string? ownUpload = null, Func<Task>? rest = null)
    {
        List<BaseName> bases = await archive.ListBasesAsync().ConfigureAwait(false);
        if (bases.LastOrDefault() != _newest)
        {
            _newest = bases.LastOrDefault();
            _newestSeenAt = clock.GetTimestamp();
        }

        // Earlier uploads go with the retention, since finding them would mean reading every long point.
        await DeleteStalledAsync(from: bases is [.., BaseName previous, _] ? previous.After : 0, ownUpload).ConfigureAwait(false);

        int expired = ArchiveRetention.CountExpired(bases, now, policy, clock.GetElapsedTime(_newestSeenAt));
        ArchiveCheck check = await ArchiveCheck.OpenAsync(archive, rest, _damagedParts).ConfigureAwait(false);
        int deletable = await ArchiveRetention.CountDeletableAsync(check, bases, expired).ConfigureAwait(false);
        await ArchiveRetention.DeleteOldestAsync(archive, bases, deletable).ConfigureAwait(false);
    }

    private async Task DeleteStalledAsync(ulong from, string? ownUpload)
    {
        long began = clock.GetTimestamp();
        Dictionary<(string, int), long> seenAt = [];
        foreach (UnfinishedUpload upload in (await _uploads.FindAsync(from).ConfigureAwait(false)).Where(upload => upload.Folder != ownUpload))
        {
            long since = _uploadsSeenAt.GetValueOrDefault((upload.Folder, upload.Parts.Length), clock.GetTimestamp());
            seenAt[(upload.Folder, upload.Parts.Length)] = since;
            if (clock.GetElapsedTime(since, began) >= policy.StalledUploadAge)
            {
                await archive.DeleteAllAsync(upload.Parts).ConfigureAwait(false);
            }
        }

        _uploadsSeenAt = seenAt;
    }
}
