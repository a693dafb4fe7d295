using System.Security.Cryptography;
using System.Text.Json;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Google.Protobuf;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Copies and compares one persistence id. The target's highest sequence number is the only record of progress.</summary>
internal sealed class EntityCopy(PluginAccess source, PluginAccess target, PayloadCodec codec, SourceHashes seen, string id, CancellationToken cancellation)
{
    private sealed record Digest(long Highest, long Events, long Snapshots, string Hash, string ManifestHash)
    {
        public override string ToString() => $"{Events} events up to number {Highest} and {Snapshots} snapshots with the hash {Hash[..16]}";
    }

    /// <returns>What was written.</returns>
    /// <exception cref="InvalidDataException">The target may have a history of its own, and was left as it is.</exception>
    public async Task<(long Events, long Snapshots)> CopyAsync(bool targetIsUnused)
    {
        EventPage original = await FirstEventAsync(source).ConfigureAwait(false);
        EventPage copy = await FirstEventAsync(target).ConfigureAwait(false);
        if (copy.Highest > original.Highest || await DiffersAtAsync(copy.Highest).ConfigureAwait(false))
        {
            throw new InvalidDataException($"the target's event {copy.Highest} is not from the source");
        }

        Dictionary<long, byte[]> held = await SnapshotHashesAsync(target).ConfigureAwait(false);
        if (!targetIsUnused && await FindUnknownAsync(copy.Highest, held).ConfigureAwait(false) is { } unknown)
        {
            throw new InvalidDataException(
                $"the target's {unknown} is not in the source; if no application has ever written to the target, set {nameof(PersistenceCopy.TargetIsUnused)}");
        }

        long written = 0;
        await foreach (List<IPersistentRepresentation> page in source.PagesAsync(id, copy.Highest + 1, original.Highest, cancellation).ConfigureAwait(false))
        {
            seen.Add(id, HashOf(page[^1]));
            await target.WriteAsync(page, cancellation).ConfigureAwait(false);
            written += page.Count;
        }

        long snapshots = await CopySnapshotsAsync(held).ConfigureAwait(false);

        // A journal learns a highest sequence number only from an event, so one is written and deleted again.
        bool needsPlaceholder = original.Events.Count == 0 && original.Highest > copy.Highest;
        if (needsPlaceholder)
        {
            await target.WriteAsync([Placeholder(original.Highest)], cancellation).ConfigureAwait(false);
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

    private Persistent Placeholder(long sequenceNr) => new(new Tagged("deleted", Array.Empty<string>()), sequenceNr, id);

    private async Task<byte[]?> EventHashAsync(PluginAccess side, long sequenceNr) =>
        sequenceNr > 0 && await side.ReadAsync(id, sequenceNr, sequenceNr, max: 1, cancellation).ConfigureAwait(false) is { Events: [var stored] } ? HashOf(stored) : null;

    private async Task<bool> DiffersAtAsync(long sequenceNr)
    {
        if (await EventHashAsync(source, sequenceNr).ConfigureAwait(false) is not { } original)
        {
            return false;
        }

        seen.Add(id, original);
        return await EventHashAsync(target, sequenceNr).ConfigureAwait(false) is not { } copy || !copy.SequenceEqual(original);
    }

    /// <summary>Names something in the target that was never seen in the source, and that copying would delete or overwrite.</summary>
    private async Task<string?> FindUnknownAsync(long highest, Dictionary<long, byte[]> snapshots)
    {
        if (await EventHashAsync(target, highest).ConfigureAwait(false) is { } last && !seen.Contains(id, last) && !last.SequenceEqual(HashOf(Placeholder(highest))))
        {
            return $"event {highest}";
        }

        if (UnknownSnapshot() is not null)
        {
            foreach (byte[] hash in (await SnapshotHashesAsync(source).ConfigureAwait(false)).Values)
            {
                seen.Add(id, hash);
            }
        }

        return UnknownSnapshot();

        string? UnknownSnapshot() => snapshots.Where(each => !seen.Contains(id, each.Value)).Select(each => $"snapshot {each.Key}").FirstOrDefault();
    }

    private async Task<Dictionary<long, byte[]>> SnapshotHashesAsync(PluginAccess side)
    {
        Dictionary<long, byte[]> hashes = [];
        await foreach (SelectedSnapshot snapshot in side.SnapshotsAsync(id, cancellation).ConfigureAwait(false))
        {
            hashes.Add(snapshot.Metadata.SequenceNr, HashOf(snapshot));
        }

        return hashes;
    }

    private async Task<long> CopySnapshotsAsync(Dictionary<long, byte[]> stale)
    {
        long written = 0;
        await foreach (SelectedSnapshot snapshot in source.SnapshotsAsync(id, cancellation).ConfigureAwait(false))
        {
            byte[] original = HashOf(snapshot);
            seen.Add(id, original);
            if (!stale.Remove(snapshot.Metadata.SequenceNr, out byte[]? hash) || !hash.SequenceEqual(original))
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

    private byte[] HashOf(SelectedSnapshot snapshot) => HashOf(snapshot.Snapshot, ["snapshot", snapshot.Metadata.SequenceNr]);

    private byte[] HashOf(object payload, object[] fields) => SHA256.HashData([.. JsonSerializer.SerializeToUtf8Bytes(fields), .. codec.Serialize(payload).ToByteArray()]);
}
