using System.Security.Cryptography;
using Google.Protobuf;

namespace ActorPhysics.Entities.Http.Idempotency;

/// <summary>
/// Hashes a request's body while the endpoint reads it, so that nothing is buffered or read in vain.
/// </summary>
internal sealed class HashedBody(Stream body, long? contentLength) : Stream
{
    private const int HashBytes = 8;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _bytesRead;

    /// <summary>Empty until the body has been read to its end.</summary>
    public ByteString Hash { get; private set; } = ByteString.Empty;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override int Read(byte[] buffer, int offset, int count) =>
        Take(buffer.AsSpan(offset, count), body.Read(buffer, offset, count));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = await body.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        return Take(buffer.Span, count);
    }

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private int Take(ReadOnlySpan<byte> buffer, int count)
    {
        if (Hash.IsEmpty)
        {
            _hash.AppendData(buffer[..count]);
            _bytesRead += count;
            if (_bytesRead == contentLength || (count == 0 && !buffer.IsEmpty))
            {
                Hash = ByteString.CopyFrom(_hash.GetCurrentHash(), 0, HashBytes);
            }
        }

        return count;
    }
}
