using ActorPhysics.Client;
using ActorPhysics.Machines.Snapshots;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Buffers;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>Stores what is written to it as numbered objects of one folder. Only the asynchronous writes work.</summary>
internal sealed class PartWriter(ArchiveObjects archive, string folder, int partBytes, ClientRuntime runtime) : ForwardStream(FileAccess.Write)
{
    private readonly PooledBuffer _part = new(maxBytes: partBytes);
    private uint _parts;
    private long _length;

    public override long Length => _length;

    public override long Position { get => _length; set => throw new NotSupportedException(); }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _length += buffer.Length;
        while (!buffer.IsEmpty)
        {
            int taken = Math.Min(buffer.Length, partBytes - _part.Count);
            _part.Write(buffer.Span[..taken]);
            buffer = buffer[taken..];
            if (_part.Count == partBytes)
            {
                await StorePartAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Stores the rest as a short part.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken) => _part.Count > 0 ? StorePartAsync() : Task.CompletedTask;

    /// <summary>Names the parts, and holds what has not been stored. It is valid until this writer is disposed.</summary>
    public Wire.Protos.ArchivedBytes Describe() =>
        new() { Folder = _parts > 0 ? folder : "", Parts = _parts, Tail = UnsafeByteOperations.UnsafeWrap(_part.WrittenMemory), Length = _length };

    /// <summary>Deletes the parts of an upload that was given up. What remains after a failure is pruned later.</summary>
    public async Task AbandonAsync()
    {
        try
        {
            for (; _parts > 0; _parts--)
            {
                await archive.DeleteAsync(ArchiveNames.Part(folder, _parts - 1)).ConfigureAwait(false);
            }
        }
        catch (IOException)
        {
            // The caller reports the failure that made it give up.
        }
    }

    protected override void Dispose(bool disposing)
    {
        _part.Dispose();
        base.Dispose(disposing);
    }

    private async Task StorePartAsync()
    {
        // Compression must not run on the thread that brought a node's answer.
        await runtime.Yield();

        // The folder's name is random, so a part that exists comes from an earlier attempt of this very call.
        await archive.TryCreateAsync(ArchiveNames.Part(folder, _parts), _part.WrittenSpan).ConfigureAwait(false);
        _parts++;
        _part.Clear();
    }
}
