using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>The snapshot that a member takes at an orderly stop. No quorum signs it, so only the member itself restores it. All of it blocks.</summary>
internal sealed class BftFinalSnapshot(JournalStreamId stream, ISnapshotStore store, BftGroup group, StateMachineDefinition machine)
{
    // Checkpoints and downloads have another header, so no peer's bytes can pass for this snapshot.
    private static readonly byte[] Header = [.. "final"u8];

    private SnapshotName? _restored;

    /// <summary>The last block in the snapshot that this run began with; 0 if there was none.</summary>
    public ulong RestoredThrough => _restored?.Position.Index.Value ?? 0;

    /// <param name="stable">The index of the stable checkpoint.</param>
    public void Save(ReplicatedStateCapture capture, ulong stable, CancellationToken timeout)
    {
        var name = new SnapshotName(stream.Group, stream.Replica, new LogPosition(capture.Applied.LeaderEpoch, capture.Applied.Index));
        using ISnapshotWriter writer = store.Create(name, Header);
        capture.IsStrict = true;
        capture.SaveTo(writer, timeout.ThrowIfCancellationRequested);
        writer.Complete();
        if (_restored is { } former && RestoredThrough > stable)
        {
            store.Delete(former);
        }
    }

    /// <summary>Null if there is none after the stable checkpoint.</summary>
    /// <exception cref="InvalidDataException">This build cannot read it.</exception>
    public BlockExecutor? TryRestore(ulong stable)
    {
        foreach (SnapshotName name in store.List(stream.Group, stream.Replica).Where(name => name.Position.Index.Value > stable))
        {
            using ISnapshotReader? reader = store.Open(name).Reader;
            if (reader is not null && reader.Header.Span.SequenceEqual(Header))
            {
                var restored = BlockExecutor.Restore(group, machine, new SnapshotInput(reader));
                _restored = name;
                return restored;
            }
        }

        return null;
    }
}
