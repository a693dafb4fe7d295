using System.Globalization;
using ActorPhysics.Akka.Protos;
using ActorPhysics.Client.Streams;
using Akka;
using Akka.Persistence;
using Google.Protobuf;

namespace ActorPhysics.Akka.Plugins;

/// <summary>The snapshots of one persistence id, as blobs of its stream. A head is written after its parts and deleted before them.</summary>
internal sealed class SnapshotBlobs(StreamClient streams, string persistenceId, CancellationToken cancellation)
{
    /// <summary>The stream whose blob keys are the persistence ids that saved a snapshot before any event. No listing of streams finds those.</summary>
    private const string IdIndex = "actorphysics/snapshot-ids";

    private const string Heads = "head/";
    private const string Parts = "part/";
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromDays(1);

    private ParallelOptions Window => new() { MaxDegreeOfParallelism = 32, CancellationToken = cancellation };

    public static Task<List<string>> EventlessIdsAsync(StreamClient streams, CancellationToken cancellation) => new SnapshotBlobs(streams, IdIndex, cancellation).KeysAsync("");

    public async Task<Done> SaveAsync(SnapshotMetadata metadata, SerializedObject snapshot, int partBytes)
    {
        long sequence = metadata.SequenceNr;
        ArgumentOutOfRangeException.ThrowIfNegative(sequence);
        ReadOnlyMemory<byte> data = snapshot.Data.Memory;
        ReadOnlyMemory<byte> Part(int index) => data.Slice(index * partBytes, Math.Min(partBytes, data.Length - (index * partBytes)));

        var head = new SnapshotHead
        {
            Payload = new SerializedObject(snapshot) { Data = UnsafeByteOperations.UnsafeWrap(Part(0)) },
            TimestampTicks = metadata.Timestamp.Ticks,
            TotalBytes = data.Length,
            Upload = data.Length > partBytes ? $"{Sortable(DateTime.UtcNow.Ticks)}-{Guid.NewGuid():N}" : "",
        };
        if ((await streams.DescribeAsync(persistenceId, cancellation).ConfigureAwait(false)).LastSequence == 0)
        {
            await streams.PutBlobAsync(IdIndex, persistenceId, ReadOnlyMemory<byte>.Empty, cancellation).ConfigureAwait(false);
        }

        await Parallel.ForAsync(1, PartCount(head), Window, (index, token) =>
            new ValueTask(streams.PutBlobAsync(persistenceId, PartKey(sequence, head, index), Part(index), token))).ConfigureAwait(false);
        SnapshotHead? replaced = await ReadHeadAsync(sequence).ConfigureAwait(false);
        await streams.PutBlobAsync(persistenceId, HeadKey(sequence), head.ToByteArray(), cancellation).ConfigureAwait(false);
        await DeletePartsAsync(sequence, replaced).ConfigureAwait(false);
        return Done.Instance;
    }

    public async Task<(SnapshotMetadata Metadata, SerializedObject Snapshot)?> LoadAsync(SnapshotSelectionCriteria criteria)
    {
        foreach (long sequence in (await ListAsync(criteria).ConfigureAwait(false)).OrderDescending())
        {
            SnapshotHead? head = await ReadHeadAsync(sequence).ConfigureAwait(false);
            if (head is not null && !IsInTime(head, criteria))
            {
                continue;
            }

            if (head is not null && await ReadPartsAsync(sequence, head).ConfigureAwait(false) is { } snapshot)
            {
                return (new SnapshotMetadata(persistenceId, sequence, new DateTime(head.TimestampTicks, DateTimeKind.Utc)), snapshot);
            }

            // If another system has replaced or deleted it, there may be a newer one. An older one could need events that are deleted.
            return head is null || !head.Equals(await ReadHeadAsync(sequence).ConfigureAwait(false))
                ? await LoadAsync(criteria).ConfigureAwait(false)
                : throw new InvalidDataException($"A part of the snapshot {sequence} of '{persistenceId}' is missing.");
        }

        return null;
    }

    public async Task<Done> DeleteAsync(SnapshotSelectionCriteria criteria)
    {
        await Parallel.ForEachAsync(await ListAsync(criteria).ConfigureAwait(false), Window, async (sequence, token) =>
        {
            if (await ReadHeadAsync(sequence).ConfigureAwait(false) is { } head && IsInTime(head, criteria))
            {
                await streams.DeleteBlobsAsync(persistenceId, HeadKey(sequence), token).ConfigureAwait(false);
                await DeletePartsAsync(sequence, head).ConfigureAwait(false);
            }
        }).ConfigureAwait(false);
        await DeleteAbandonedPartsAsync().ConfigureAwait(false);
        return Done.Instance;
    }

    private static string Sortable(long number) => number.ToString("D19", CultureInfo.InvariantCulture);

    private static long SequenceOf(string key) => long.Parse(key.Split('/')[1], CultureInfo.InvariantCulture);

    private static string HeadKey(long sequence) => Heads + Sortable(sequence);

    private static string PartPrefix(long sequence, string upload) => $"{Parts}{Sortable(sequence)}/{upload}/";

    private static string PartKey(long sequence, SnapshotHead head, int index) => PartPrefix(sequence, head.Upload) + index.ToString(CultureInfo.InvariantCulture);

    private static int PartCount(SnapshotHead head) => head.TotalBytes == 0 ? 1 : 1 + ((head.TotalBytes - 1) / head.Payload.Data.Length);

    private static bool IsInTime(SnapshotHead head, SnapshotSelectionCriteria criteria) =>
        head.TimestampTicks <= criteria.MaxTimeStamp.Ticks && head.TimestampTicks >= criteria.MinTimestamp.GetValueOrDefault().Ticks;

    private async Task<IEnumerable<long>> ListAsync(SnapshotSelectionCriteria criteria) => (await KeysAsync(Heads).ConfigureAwait(false))
        .Select(SequenceOf).Where(sequence => sequence >= criteria.MinSequenceNr && sequence <= criteria.MaxSequenceNr);

    private async Task<List<string>> KeysAsync(string prefix)
    {
        List<string> keys = [];
        await foreach (string key in streams.ListBlobsAsync(persistenceId, prefix, cancellation).ConfigureAwait(false))
        {
            keys.Add(key);
        }

        return keys;
    }

    private async Task<SnapshotHead?> ReadHeadAsync(long sequence) =>
        await streams.GetBlobAsync(persistenceId, HeadKey(sequence), cancellation).ConfigureAwait(false) is { } bytes ? SnapshotHead.Parser.ParseFrom(bytes.Span) : null;

    /// <returns>Null if a part is missing.</returns>
    private async Task<SerializedObject?> ReadPartsAsync(long sequence, SnapshotHead head)
    {
        byte[] data = new byte[head.TotalBytes];
        head.Payload.Data.CopyTo(data, 0);
        int read = head.Payload.Data.Length;
        await Parallel.ForAsync(1, PartCount(head), Window, async (index, token) =>
        {
            ReadOnlyMemory<byte> part = (await streams.GetBlobAsync(persistenceId, PartKey(sequence, head, index), token).ConfigureAwait(false)).GetValueOrDefault();
            part.CopyTo(data.AsMemory(index * head.Payload.Data.Length));
            Interlocked.Add(ref read, part.Length);
        }).ConfigureAwait(false);
        return read == data.Length ? new SerializedObject(head.Payload) { Data = UnsafeByteOperations.UnsafeWrap(data) } : null;
    }

    private Task DeletePartsAsync(long sequence, SnapshotHead? head) =>
        head is { Upload.Length: > 0 } ? streams.DeleteBlobsAsync(persistenceId, PartPrefix(sequence, head.Upload), cancellation) : Task.CompletedTask;

    // An interrupted save leaves parts without a head. Recent ones may belong to a save that another system is still running.
    private async Task DeleteAbandonedPartsAsync()
    {
        string cutoff = Sortable((DateTime.UtcNow - AbandonedAfter).Ticks);
        foreach ((long sequence, string upload) in (await KeysAsync(Parts).ConfigureAwait(false)).Select(key => (SequenceOf(key), key.Split('/')[2])).Distinct())
        {
            if (string.CompareOrdinal(upload, cutoff) < 0 && (await ReadHeadAsync(sequence).ConfigureAwait(false))?.Upload != upload)
            {
                await streams.DeleteBlobsAsync(persistenceId, PartPrefix(sequence, upload), cancellation).ConfigureAwait(false);
            }
        }
    }
}
