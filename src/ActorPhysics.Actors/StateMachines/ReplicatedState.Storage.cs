using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Stores;

namespace ActorPhysics.Actors.StateMachines;

/// <content>Where a state on disk differs from one in memory. See docs/design/disk-storage.md.</content>
public sealed partial class ReplicatedState
{
    /// <summary>What a snapshot or a parcel of an earlier release held and this build did not read; null if nothing. A new snapshot would drop it for good.</summary>
    internal string? Unread { get => field ?? _keys?.Unread; init; }

    /// <summary>The built-in machines have formats of their own.</summary>
    internal bool MayUseJson => !Definition.IsBuiltIn;

    /// <summary>Null for a state in memory.</summary>
    internal StateDatabase? Database => Definition.DatabaseOf(_machine);

    /// <summary>Restores one of the replica's snapshots.</summary>
    internal static ReplicatedState RestoreSnapshot(StateMachineDefinition definition, ISnapshotReader snapshot)
    {
        var files = snapshot as CheckpointReader;
        using Stream input = files?.OpenState() ?? new SnapshotInput(snapshot);
        return ReplicatedStateFormat.Read(definition, input, out _, files?.Checkpoint);
    }

    /// <summary>As <see cref="Capture"/>, for bytes that other replicas need not reproduce. They must be read whole.</summary>
    internal ReplicatedStateCapture CaptureStrict(ReadOnlyMemory<byte> configuration)
    {
        ReplicatedStateCapture capture = Capture(configuration);
        capture.IsStrict = MayUseJson;
        return capture;
    }

    /// <summary>As <see cref="CaptureStrict"/>, for <see cref="ReplicatedStateCapture.SaveTo"/>.</summary>
    internal ReplicatedStateCapture CaptureSnapshot(ReadOnlyMemory<byte> configuration)
    {
        // The capture pins the database. Deletions that reached it later would free nothing in the merge that the checkpoint sets off.
        Database?.WriteChanges();
        ReplicatedStateCapture capture = CaptureStrict(configuration);
        capture.Checkpoint = Database?.BeginCheckpoint();
        return capture;
    }

    /// <summary>Deletes the working files of a state that is no longer used. It does not block.</summary>
    internal void Close() => Database?.Close();
}
