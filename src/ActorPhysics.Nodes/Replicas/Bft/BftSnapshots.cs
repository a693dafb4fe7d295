using System.Security.Cryptography;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Serialization.Snapshots;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>A member's snapshots. All of it streams and blocks, so it runs on the worker.</summary>
/// <remarks>Members of all releases must write the same content, so its <see cref="StrictMark"/> is the header of the stored file.</remarks>
internal sealed class BftSnapshots(JournalStreamId stream, ISnapshotStore store, BftGroup group, StateMachineDefinition machine)
{
    private readonly Dictionary<NodeId, ISnapshotReader> _uploads = [];
    private ISnapshotWriter? _download;

    public bool IsEmpty => store.List(stream.Group, stream.Replica).Count == 0;

    public StateSummary Save(ReplicatedStateCapture capture)
    {
        (ulong view, ulong index) = (capture.Applied.LeaderEpoch.Value, capture.Applied.Index.Value);
        if (_download?.Name == NameOf(view, index))
        {
            CloseDownload();
        }

        using ISnapshotWriter writer = store.Create(NameOf(view, index), machine.Verifier.Mark.ToBytes());
        using var hash = SHA256.Create();
        using (var output = new CryptoStream(new SnapshotOutput(writer), hash, CryptoStreamMode.Write))
        {
            capture.WriteTo(output);
        }

        var summary = new StateSummary(view, index, writer.LengthBytes, Digest.Read(hash.Hash));
        writer.Complete();
        return summary;
    }

    /// <summary>Null if the snapshot is missing or is not the certified one. The machine never sees such bytes.</summary>
    public BlockExecutor? TryRestore(StateSummary certified)
    {
        using ISnapshotReader? reader = store.Open(NameOf(certified)).Reader;
        if (reader is null || Digest.Read(SHA256.HashData(new SnapshotInput(reader))) != certified.Content)
        {
            return null;
        }

        ReadOnlyMemory<byte> header = reader.Header;
        return BlockExecutor.Restore(group, machine, new SnapshotInput(reader), StrictMark.TakeFrom(ref header));
    }

    /// <summary>A peer's snapshot stays open between chunks, so a newer checkpoint does not break its transfer.</summary>
    public byte[] ReadChunk(NodeId peer, BftMessage.FetchChunk wanted, StateSummary? stable)
    {
        if (_uploads.GetValueOrDefault(peer)?.Name.Position.Index.Value != wanted.Index)
        {
            if (stable?.Index != wanted.Index || store.Open(NameOf(stable)).Reader is not { } opened)
            {
                return [];
            }

            CloseUpload(peer);
            _uploads[peer] = opened;
        }

        ISnapshotReader reader = _uploads[peer];
        byte[] chunk = new byte[Math.Clamp(reader.LengthBytes - wanted.Offset, 0, wanted.Length)];
        for (int filled = 0; filled < chunk.Length;)
        {
            filled += reader.Read(wanted.Offset + filled, chunk.AsSpan(filled)) is > 0 and var read ? read : throw new InvalidDataException("the snapshot is cut short");
        }

        return chunk;
    }

    /// <summary>Stores the next chunk of a download, and completes the snapshot with the last one.</summary>
    public void WriteChunk(StateSummary certified, BftMessage.Chunk chunk)
    {
        if (chunk.Offset == 0)
        {
            CloseDownload();
            _download = store.Create(NameOf(certified), StrictMark.OfUnknownWriter.ToBytes());
        }

        _download?.Write(chunk.Content.Span);
        if (_download?.LengthBytes == certified.LengthBytes)
        {
            _download.Complete();
            CloseDownload();
        }
    }

    public void Delete(Func<ulong, bool> isObsolete)
    {
        SnapshotName[] all = [.. store.List(stream.Group, stream.Replica), .. store.ListUnfinished(stream.Group, stream.Replica)];
        foreach (SnapshotName name in all.Where(name => name != _download?.Name && isObsolete(name.Position.Index.Value)))
        {
            store.Delete(name);
        }
    }

    public void CloseUpload(NodeId peer)
    {
        _uploads.Remove(peer, out ISnapshotReader? reader);
        reader?.Dispose();
    }

    public void CloseDownload()
    {
        _download?.Dispose();
        _download = null;
    }

    private SnapshotName NameOf(StateSummary state) => NameOf(state.View, state.Index);

    private SnapshotName NameOf(ulong view, ulong index) => new(stream.Group, stream.Replica, new LogPosition(new LeaderEpoch(view), new LogIndex(index)));
}
