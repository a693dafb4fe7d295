using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Inputs;

namespace ActorPhysics.Actors.Replicas;

/// <summary>Keeps a replica from trimming entries that the archive lacks, up to a bound. See docs/design/archive.md.</summary>
internal sealed class ArchiveHold(ReplicaEngine engine, ReplicaSettings settings)
{
    /// <summary>Zero until the archiver has said, so a replica that starts keeps all that it has.</summary>
    public LogIndex ArchivedThrough { get; set; }

    /// <summary>A gap in the archive is better than a node that runs out of room.</summary>
    private bool MayHold => engine.Log.RetainedBytes <= settings.MaxHeldLogBytes && settings.Capacity?.Reading.IsTight != true;

    public SnapshotCaptured AddTo(SnapshotCaptured captured) => MayHold && !engine.State.IsLogOnly
        ? new SnapshotCaptured(captured.Now, captured.Proof, captured.Snapshot) { KeepsLogAfter = ArchivedThrough }
        : captured;
}
