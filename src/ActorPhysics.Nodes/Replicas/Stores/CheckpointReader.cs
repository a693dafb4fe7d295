using ActorPhysics.Core.Boundaries;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>A checkpoint as one run of bytes, to send to another replica: the manifest, then each file.</summary>
internal sealed class CheckpointReader(NodeStore node, ISnapshotReader stored, byte[] manifest, Checkpoint checkpoint) : ISnapshotReader
{
    private readonly Lock _gate = new();
    private readonly List<Stream> _handles = [];

    public Checkpoint Checkpoint { get; } = checkpoint;

    public SnapshotName Name { get; } = stored.Name;

    public ReadOnlyMemory<byte> Header { get; } = stored.Header;

    public SnapshotChecksum Checksum { get; } = stored.Checksum;

    public long LengthBytes { get; } = manifest.Length + checkpoint.Manifest.FileBytes;

    /// <summary>Opens <see cref="Checkpoint.StateFile"/>.</summary>
    public Stream OpenState() => node.Files.OpenRead(Checkpoint.PathOf(Checkpoint.StateFile));

    public int Read(long offsetBytes, Span<byte> destination)
    {
        lock (_gate)
        {
            // All at the first read: newer snapshots replace this one long before it is sent.
            foreach (CheckpointFile file in Checkpoint.Manifest.Files.AsSpan()[_handles.Count..])
            {
                _handles.Add(node.Files.OpenRead(Checkpoint.PathOf(file.Name)));
            }

            if (offsetBytes >= manifest.Length)
            {
                return ReadFiles(offsetBytes - manifest.Length, destination);
            }

            int taken = Math.Min(destination.Length, manifest.Length - (int)offsetBytes);
            manifest.AsSpan((int)offsetBytes, taken).CopyTo(destination);
            return taken;
        }
    }

    public void Dispose() => _handles.ForEach(handle => handle.Dispose());

    private int ReadFiles(long offsetBytes, Span<byte> destination)
    {
        for (int i = 0; i < _handles.Count; i++)
        {
            CheckpointFile file = Checkpoint.Manifest.Files[i];
            if (offsetBytes >= file.LengthBytes)
            {
                offsetBytes -= file.LengthBytes;
                continue;
            }

            if (offsetBytes == 0 && StoreFiles.Measure(file.Name, _handles[i]) != file)
            {
                node.MarkSuspect(Name.Group);
                throw new InvalidDataException($"'{Checkpoint.PathOf(file.Name)}' is damaged.");
            }

            _handles[i].Position = offsetBytes;
            return _handles[i].Read(destination);
        }

        return 0;
    }
}
