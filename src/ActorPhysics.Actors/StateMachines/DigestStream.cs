using System.IO.Hashing;

namespace ActorPhysics.Actors.StateMachines;

/// <summary>Hashes and counts what is written, however it is divided into calls.</summary>
internal sealed class DigestStream(CancellationToken cancellation) : ForwardStream(FileAccess.Write)
{
    private readonly XxHash3 _hash = new();
    private long _length;

    public ulong Digest => _hash.GetCurrentHashAsUInt64();
    public override long Length => _length;
    public override long Position { get => _length; set => throw new NotSupportedException(); }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        cancellation.ThrowIfCancellationRequested();
        _hash.Append(buffer);
        _length += buffer.Length;
    }
}
