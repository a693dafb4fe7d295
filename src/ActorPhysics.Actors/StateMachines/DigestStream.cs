using System.IO.Hashing;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Hashes and counts what is written, however it is divided into calls.</summary>
internal sealed class DigestStream(CancellationToken cancellation) : Stream
{
    private readonly XxHash3 _hash = new();
    private long _length;

    public ulong Digest => _hash.GetCurrentHashAsUInt64();
    public override bool CanRead => false;
    public override bool CanSeek => false;
    public override bool CanWrite => true;
    public override long Length => _length;
    public override long Position { get => _length; set => throw new NotSupportedException(); }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        cancellation.ThrowIfCancellationRequested();
        _hash.Append(buffer);
        _length += buffer.Length;
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}
