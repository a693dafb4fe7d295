using System.Globalization;
using ActorPhysics.Akka.Protos;
using ActorPhysics.Client.Requests;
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

    /// <summary>Null for a tool, whose changes no fence stops.</summary>
    public BlobWriter? Writer { get; init; }

    /// <summary>Shared with other persistence ids; null for no bound beyond this one's own.</summary>
    public SemaphoreSlim? Turns { get; init; }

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
        if ((await DescribeAsync().ConfigureAwait(false)).LastSequence == 0)
        {
            await streams.PutBlobAsync(IdIndex, persistenceId, ReadOnlyMemory<byte>.Empty, cancellation).ConfigureAwait(false);
        }

        SnapshotHead? replaced;
        try
        {
            await Parallel.ForAsync(1, PartCount(head), Window, (index, token) => new ValueTask(PutAsync(PartKey(sequence, head, index), Part(index), token))).ConfigureAwait(false);
            replaced = await ReadHeadAsync(sequence).ConfigureAwait(false);
            await PutAsync(HeadKey(sequence), head.ToByteArray(), cancellation).ConfigureAwait(false);
        }
        catch (StreamFencedException)
        {
            await DeletePartsAsync(sequence, head).ConfigureAwait(false);
            throw;
        }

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
        await DescribeAsync().ConfigureAwait(false);
        await Parallel.ForEachAsync(await ListAsync(criteria).ConfigureAwait(false), Window, async (sequence, _) =>
        {
            if (await ReadHeadAsync(sequence).ConfigureAwait(false) is { } head && IsInTime(head, criteria))
            {
                // Another head's refusal must not cancel this, or its parts could stay.
                await DeleteByPrefixAsync(HeadKey(sequence)).ConfigureAwait(false);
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

    // The shard checks each change. This spares a fenced writer the upload, and tells it so even if it has nothing to delete.
    private async Task<StreamInfo> DescribeAsync()
    {
        StreamInfo info = await streams.DescribeAsync(persistenceId, cancellation).ConfigureAwait(false);
        return Writer is null || Writer.AtFence.Epoch == info.Epoch ? info : throw new StreamFencedException(persistenceId, consumer: null);
    }

    private Task PutAsync(string key, ReadOnlyMemory<byte> data, CancellationToken token) =>
        InTurnAsync(data.Length, () => Writer?.PutAsync(key, data, token) ?? streams.PutBlobAsync(persistenceId, key, data, token), token);

    private async Task InTurnAsync(int bytes, Func<Task> transfer, CancellationToken token)
    {
        SemaphoreSlim? turns = bytes >= PendingRequest.LargeBytes ? Turns : null;
        await (turns?.WaitAsync(token) ?? Task.CompletedTask).ConfigureAwait(false);
        try
        {
            await transfer().ConfigureAwait(false);
        }
        finally
        {
            turns?.Release();
        }
    }

    private Task DeleteByPrefixAsync(string prefix) => Writer?.DeleteAsync(prefix, cancellation) ?? streams.DeleteBlobsAsync(persistenceId, prefix, cancellation);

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
        await Parallel.ForAsync(1, PartCount(head), Window, (index, token) => new ValueTask(InTurnAsync(head.Payload.Data.Length, () => ReadAsync(index, token), token)))
            .ConfigureAwait(false);
        return read == data.Length ? new SerializedObject(head.Payload) { Data = UnsafeByteOperations.UnsafeWrap(data) } : null;

        async Task ReadAsync(int index, CancellationToken token)
        {
            ReadOnlyMemory<byte> part = (await streams.GetBlobAsync(persistenceId, PartKey(sequence, head, index), token).ConfigureAwait(false)).GetValueOrDefault();
            part.CopyTo(data.AsMemory(index * head.Payload.Data.Length));
            Interlocked.Add(ref read, part.Length);
        }
    }

    // No fence stops this: the head is gone or was refused, and no other head ever names its parts.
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
                await DeleteByPrefixAsync(PartPrefix(sequence, upload)).ConfigureAwait(false);
            }
        }
    }
}
