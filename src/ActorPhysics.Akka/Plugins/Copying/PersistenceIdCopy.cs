using System.Security.Cryptography;
using System.Text.Json;
using ActorPhysics.Akka.Protos;
using Google.Protobuf;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>Copies one persistence id. The target's highest sequence number is the only record of progress.</summary>
internal sealed class PersistenceIdCopy(PluginAccess source, PluginAccess target, CopyCodec codec, SourceHashes seen,
    string id, CancellationToken cancellation)
{
    /// <returns>What was written.</returns>
    /// <exception cref="InvalidDataException">The target may have a history of its own, and was left as it is.</exception>
    public async Task<(long Events, long Snapshots)> CopyAsync(bool targetIsUnused)
    {
        EventPage original = await FirstEventAsync(source).ConfigureAwait(false);
        EventPage copy = await FirstEventAsync(target).ConfigureAwait(false);
        if (copy.Highest > original.Highest || await DiffersAtAsync(copy.Highest).ConfigureAwait(false))
        {
            throw new InvalidDataException($"the target's event {copy.Highest} is not from the source, or was changed when it was copied");
        }

        Dictionary<long, SnapshotMark> held = await SnapshotMarksAsync(target).ConfigureAwait(false);
        if (!targetIsUnused && await FindUnknownAsync(copy.Highest, held).ConfigureAwait(false) is { } unknown)
        {
            throw new InvalidDataException(
                $"the target's {unknown} is not in the source; if no application has ever written to the target, set {nameof(PersistenceCopy.TargetIsUnused)}");
        }

        long written = 0;
        await foreach (List<CopiedEvent> page in source.PagesAsync(id, copy.Highest + 1, original.Highest, cancellation).ConfigureAwait(false))
        {
            seen.Add(id, HashOf(page[^1]));
            await target.WriteAsync(id, page, cancellation).ConfigureAwait(false);
            written += page.Count;
        }

        long snapshots = await CopySnapshotsAsync(held).ConfigureAwait(false);

        // A journal learns a highest sequence number only from an event, so one is written and deleted again.
        bool needsPlaceholder = original.Events.Count == 0 && original.Highest > copy.Highest;
        if (needsPlaceholder)
        {
            await target.WriteAsync(id, [Placeholder(original.Highest)], cancellation).ConfigureAwait(false);
        }

        long deletedThrough = original.Events is [var first] ? first.SequenceNr - 1 : original.Highest;
        if (needsPlaceholder || copy.Events.Exists(each => each.SequenceNr <= deletedThrough))
        {
            await target.DeleteEventsAsync(id, deletedThrough, cancellation).ConfigureAwait(false);
        }

        return (written, snapshots);
    }

    private Task<EventPage> FirstEventAsync(PluginAccess side) => side.ReadAsync(id, 1, long.MaxValue, max: 1, cancellation);

    private CopiedEvent Placeholder(long sequenceNr) => new(sequenceNr, codec.Serialize("deleted"), Tags: []);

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
    private async Task<string?> FindUnknownAsync(long highest, Dictionary<long, SnapshotMark> snapshots)
    {
        if (await EventHashAsync(target, highest).ConfigureAwait(false) is { } last && !seen.Contains(id, last) && !last.SequenceEqual(HashOf(Placeholder(highest))))
        {
            return $"event {highest}";
        }

        if (UnknownSnapshot() is not null)
        {
            foreach (SnapshotMark mark in (await SnapshotMarksAsync(source).ConfigureAwait(false)).Values)
            {
                seen.Add(id, mark.Hash);
            }
        }

        return UnknownSnapshot();

        string? UnknownSnapshot() => snapshots.Where(each => !seen.Contains(id, each.Value.Hash)).Select(each => $"snapshot {each.Key}").FirstOrDefault();
    }

    private async Task<Dictionary<long, SnapshotMark>> SnapshotMarksAsync(PluginAccess side)
    {
        Dictionary<long, SnapshotMark> marks = [];
        await foreach (StoredSnapshot snapshot in side.SnapshotsAsync(id, cancellation).ConfigureAwait(false))
        {
            marks.Add(snapshot.Metadata.SequenceNr, new SnapshotMark(HashOf(snapshot), snapshot.Metadata.Timestamp));
        }

        return marks;
    }

    private async Task<long> CopySnapshotsAsync(Dictionary<long, SnapshotMark> stale)
    {
        long written = 0;
        await foreach (StoredSnapshot snapshot in source.SnapshotsAsync(id, cancellation).ConfigureAwait(false))
        {
            byte[] original = HashOf(snapshot);
            seen.Add(id, original);
            if (!stale.Remove(snapshot.Metadata.SequenceNr, out SnapshotMark? held) || !held.Hash.SequenceEqual(original) || held.Timestamp != snapshot.Metadata.Timestamp)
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

    private byte[] HashOf(CopiedEvent stored) => HashOf(stored.Payload, [stored.SequenceNr, .. stored.Tags.Order(StringComparer.Ordinal)]);

    private byte[] HashOf(StoredSnapshot snapshot) => HashOf(snapshot.Payload, ["snapshot", snapshot.Metadata.SequenceNr]);

    private byte[] HashOf(SerializedObject payload, object[] fields) => SHA256.HashData([.. JsonSerializer.SerializeToUtf8Bytes(fields), .. codec.Comparable(payload).ToByteArray()]);

    private sealed record SnapshotMark(byte[] Hash, DateTime Timestamp);
}
