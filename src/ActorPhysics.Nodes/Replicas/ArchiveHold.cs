using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Keeps a replica from trimming entries that the archive lacks, up to a bound. See docs/design/archive.md.</summary>
internal sealed class ArchiveHold(ReplicaEngine engine, ReplicaSettings settings)
{
    // A node that is short of room compacts all the time, and must still keep the seconds between two restore points.
    private const long MaxBytesWhenTight = 16 * 1024 * 1024;

    /// <summary>Zero until the archiver has said, so a replica that starts keeps all that it has.</summary>
    public LogIndex ArchivedThrough { get; set; }

    /// <summary>A gap in the archive is better than a node that runs out of room.</summary>
    private long MaxBytes =>
        settings.Capacity?.Reading.IsTight == true ? Math.Min(MaxBytesWhenTight, settings.MaxHeldLogBytes) : settings.MaxHeldLogBytes;

    public SnapshotCaptured AddTo(SnapshotCaptured captured) => !engine.State.IsLogOnly && UnarchivedBytes() <= MaxBytes
        ? new SnapshotCaptured(captured.Now, captured.Proof, captured.Snapshot) { KeepsLogAfter = ArchivedThrough }
        : captured;

    private long UnarchivedBytes()
    {
        long bytes = 0;
        for (LogIndex index = LogIndex.Max(ArchivedThrough, engine.Log.Base.Index).Next; index <= engine.Log.End; index = index.Next)
        {
            bytes += engine.Log.SizeAt(index);
        }

        return bytes;
    }
}
