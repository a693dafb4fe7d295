using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using static ActorPhysics.Client.Streams.StreamMapping;

namespace ActorPhysics.Client.Streams;

/// <summary>Changes a stream's blobs under the epoch that one fence has won. After a later fence, its calls throw <see cref="StreamFencedException"/>. Thread-safe.</summary>
internal sealed class BlobWriter
{
    private readonly StreamClient _streams;
    private readonly ByteString _stream;

    // A machine version never falls for a key, so this stays true across splits and merges.
    private volatile bool _shardTakesEpoch;

    private BlobWriter(StreamClient streams, ByteString stream, StreamReply fence) =>
        (_streams, _stream, _shardTakesEpoch, AtFence) = (streams, stream, fence.TakesBlobEpoch, ToInfo(fence.Head));

    /// <summary>The stream's state just after the fence.</summary>
    public StreamInfo AtFence { get; }

    /// <summary>As <see cref="StreamClient.FenceAsync"/>; it pins the stream.</summary>
    public static async Task<BlobWriter> FenceAsync(StreamClient streams, string stream, CancellationToken cancellation)
    {
        ByteString name = Utf8(stream);
        return new BlobWriter(streams, name, await streams.WriteAsync(new() { Stream = name, Fence = new() { Pin = true } }, cancellation).ConfigureAwait(false));
    }

    public Task PutAsync(string key, ReadOnlyMemory<byte> data, CancellationToken cancellation) =>
        WriteAsync(new() { Stream = _stream, PutBlob = new() { Key = Utf8(key), Data = UnsafeByteOperations.UnsafeWrap(data) } }, cancellation);

    /// <inheritdoc cref="StreamClient.DeleteBlobsAsync"/>
    public async Task DeleteAsync(string prefix, CancellationToken cancellation)
    {
        StreamReply reply;
        do
        {
            reply = await WriteAsync(new() { Stream = _stream, DeleteBlobs = Utf8(prefix) }, cancellation).ConfigureAwait(false);
        }
        while (reply.HasMore);
    }

    private async Task<StreamReply> WriteAsync(StreamRequest request, CancellationToken cancellation)
    {
        // While a member runs an older release, the shard can check the epoch only in a command of its own. Deleting no events does that, and tells the version.
        if (!_shardTakesEpoch
            && await _streams.WriteAsync(new() { Stream = _stream, Delete = new() { Through = 0, Epoch = AtFence.Epoch } }, cancellation).ConfigureAwait(false) is { TakesBlobEpoch: true })
        {
            _shardTakesEpoch = true;
        }

        if (_shardTakesEpoch)
        {
            request.BlobEpoch = AtFence.Epoch;
        }

        return await _streams.WriteAsync(request, cancellation).ConfigureAwait(false);
    }
}
