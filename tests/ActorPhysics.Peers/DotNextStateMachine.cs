using System.Buffers;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace ActorPhysics.Peers;

/// <summary>Applies DotNext's log to the store, and writes and reads its snapshots.</summary>
internal sealed class DotNextStateMachine(DirectoryInfo snapshots) : SimpleStateMachine(snapshots)
{
    // The log keeps its pages in memory until a snapshot covers them. This bounds the memory and keeps snapshots rare.
    private const long BytesBetweenSnapshots = 256 << 20;

    private readonly Store _store = new();
    private long _bytesSinceSnapshot;

    protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
    {
        if (!entry.IsConfiguration && entry.TryGetPayload(out ReadOnlySequence<byte> packed))
        {
            _store.Apply(packed);
            _bytesSinceSnapshot += packed.Length;
        }

        bool takeSnapshot = _bytesSinceSnapshot >= BytesBetweenSnapshots;
        _bytesSinceSnapshot = takeSnapshot ? 0 : _bytesSinceSnapshot;
        return new(takeSnapshot);
    }

    protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token) => writer.Invoke(_store.Snapshot(), token);

    protected override async ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token) =>
        _store.Restore(await File.ReadAllBytesAsync(snapshotFile.FullName, token));
}
