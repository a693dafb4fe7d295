using System.IO.Hashing;
using ActorPhysics.Machines.Snapshots;

namespace ActorPhysics.Nodes.Replicas.StateMachines;

/// <summary>Hashes and counts what is written, however it is divided into calls.</summary>
internal sealed class DigestStream(CancellationToken cancellation) : ForwardStream(FileAccess.Write)
{
    private const int BytesBetweenRests = 4 * 1024 * 1024;

    private readonly XxHash3 _hash = new();
    private long _length;

    /// <summary>Called every few megabytes, to leave the processor and the disk to others.</summary>
    public Action? Rest { get; init; }

    public ulong Digest => _hash.GetCurrentHashAsUInt64();
    public override long Length => _length;
    public override long Position { get => _length; set => throw new NotSupportedException(); }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        cancellation.ThrowIfCancellationRequested();
        _hash.Append(buffer);
        _length += buffer.Length;
        if (_length % BytesBetweenRests < buffer.Length)
        {
            Rest?.Invoke();
        }
    }
}
