using System.Security.Cryptography;
using System.Text.Json;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Google.Protobuf;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Copies and compares one persistence id. The target's highest sequence number is the only record of progress.</summary>
internal sealed class EntityCopy(PluginAccess source, PluginAccess target, PayloadCodec codec, string id, CancellationToken cancellation)
{
    private sealed record Digest(long Highest, long Events, long Snapshots, string Hash, string ManifestHash)
    {
        public override string ToString() => $"{Events} events up to number {Highest} and {Snapshots} snapshots with the hash {Hash[..16]}";
    }

    /// <returns>What was written.</returns>
    /// <exception cref="InvalidDataException">The target has a history of its own, and was left as it is.</exception>
    public async Task<(long Events, long Snapshots)> CopyAsync()
    {
        EventPage original = await FirstEventAsync(source).ConfigureAwait(false);
        EventPage copy = await FirstEventAsync(target).ConfigureAwait(false);
        if (copy.Highest > original.Highest || await DiffersAtAsync(copy.Highest).ConfigureAwait(false))
        {
            throw new InvalidDataException($"the target's event {copy.Highest} is not from the source");
        }

        long written = 0;
        await foreach (List<IPersistentRepresentation> page in source.PagesAsync(id, copy.Highest + 1, original.Highest, cancellation).ConfigureAwait(false))
        {
            await target.WriteAsync(page, cancellation).ConfigureAwait(false);
            written += page.Count;
        }

        long snapshots = await CopySnapshotsAsync().ConfigureAwait(false);

        // A journal learns a highest sequence number only from an event, so one is written and deleted again.
        bool needsPlaceholder = original.Events.Count == 0 && original.Highest > copy.Highest;
        if (needsPlaceholder)
        {
            await target.WriteAsync([new Persistent(new Tagged("deleted", Array.Empty<string>()), original.Highest, id)], cancellation).ConfigureAwait(false);
        }

        long deletedThrough = original.Events is [var first] ? first.SequenceNr - 1 : original.Highest;
        if (needsPlaceholder || copy.Events.Exists(each => each.SequenceNr <= deletedThrough))
        {
            await target.DeleteEventsAsync(id, deletedThrough, cancellation).ConfigureAwait(false);
        }

        return (written, snapshots);
    }

    /// <returns>What both sides hold.</returns>
    /// <exception cref="InvalidDataException">They differ.</exception>
    public async Task<(long Events, long Snapshots)> VerifyAsync(bool ignoresManifests)
    {
        Digest copy = await DigestAsync(target).ConfigureAwait(false);
        Digest original = await DigestAsync(source).ConfigureAwait(false);
        if (original with { ManifestHash = copy.ManifestHash } != copy)
        {
            throw new InvalidDataException($"the source has {original}; the target has {copy}");
        }

        return ignoresManifests || original == copy
            ? (copy.Events, copy.Snapshots)
            : throw new InvalidDataException($"the target has not kept the event adapters' manifests; if no adapter reads them, set {nameof(PersistenceCopy.IgnoreManifests)}");
    }

    private Task<EventPage> FirstEventAsync(PluginAccess side) => side.ReadAsync(id, 1, long.MaxValue, max: 1, cancellation);

    private async Task<bool> DiffersAtAsync(long sequenceNr) => sequenceNr > 0
        && await source.ReadAsync(id, sequenceNr, sequenceNr, max: 1, cancellation).ConfigureAwait(false) is { Events: [var original] }
        && !(await target.ReadAsync(id, sequenceNr, sequenceNr, max: 1, cancellation).ConfigureAwait(false)).Events.Exists(copy => HashOf(copy).SequenceEqual(HashOf(original)));

    private async Task<long> CopySnapshotsAsync()
    {
        Dictionary<long, byte[]> stale = [];
        await foreach (SelectedSnapshot snapshot in target.SnapshotsAsync(id, cancellation).ConfigureAwait(false))
        {
            stale.Add(snapshot.Metadata.SequenceNr, HashOf(snapshot));
        }

        long written = 0;
        await foreach (SelectedSnapshot snapshot in source.SnapshotsAsync(id, cancellation).ConfigureAwait(false))
        {
            if (!stale.Remove(snapshot.Metadata.SequenceNr, out byte[]? hash) || !hash.SequenceEqual(HashOf(snapshot)))
            {
                await target.SaveAsync(snapshot, cancellation).ConfigureAwait(false);
                written++;
            }
        }

        foreach (long sequenceNr in stale.Keys)
        {
            await target.DeleteSnapshotAsync(id, sequenceNr, cancellation).ConfigureAwait(false);
        }

        return written;
    }

    private async Task<Digest> DigestAsync(PluginAccess side)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var manifests = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        (long highest, long events, long snapshots) = ((await FirstEventAsync(side).ConfigureAwait(false)).Highest, 0, 0);
        await foreach (List<IPersistentRepresentation> page in side.PagesAsync(id, 1, highest, cancellation).ConfigureAwait(false))
        {
            page.ForEach(each => hash.AppendData(HashOf(each)));
            manifests.AppendData(JsonSerializer.SerializeToUtf8Bytes(page.Select(AdapterManifestOf)));
            events += page.Count;
        }

        await foreach (SelectedSnapshot snapshot in side.SnapshotsAsync(id, cancellation).ConfigureAwait(false))
        {
            hash.AppendData(HashOf(snapshot));
            snapshots++;
        }

        return new Digest(highest, events, snapshots, Convert.ToHexStringLower(hash.GetHashAndReset()), Convert.ToHexStringLower(manifests.GetHashAndReset()));
    }

    // Akka.Persistence.Sql stores no adapter manifest, and replays the serializer's in its place.
    private string AdapterManifestOf(IPersistentRepresentation stored) =>
        string.IsNullOrEmpty(stored.Manifest) || stored.Manifest == codec.Serialize(((Tagged)stored.Payload).Payload).Manifest ? "" : stored.Manifest;

    private byte[] HashOf(IPersistentRepresentation stored)
    {
        var tagged = (Tagged)stored.Payload;
        return HashOf(tagged.Payload, [stored.SequenceNr, .. tagged.Tags.Order(StringComparer.Ordinal)]);
    }

    private byte[] HashOf(SelectedSnapshot snapshot) => HashOf(snapshot.Snapshot, [snapshot.Metadata.SequenceNr]);

    private byte[] HashOf(object payload, object[] fields) => SHA256.HashData([.. JsonSerializer.SerializeToUtf8Bytes(fields), .. codec.Serialize(payload).ToByteArray()]);
}
