using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;

namespace ActorPhysics.Nodes.Replicas.Halting;

/// <summary>A rebuilt state, as it was before the entry of the halt.</summary>
internal sealed class RebuiltMail(Halt halt, ReplicatedState state) : ReplicaMail
{
    public Halt Halt { get; } = halt;
    public ReplicatedState State { get; } = state;
}

/// <summary>Builds a replacement for a half-changed state from the newest snapshot and the log after it.</summary>
/// <param name="snapshot">Its index is zero when there is none.</param>
internal sealed class StateRebuild(ReplicaActor replica, ReplicaSettings settings, ISnapshotStore store, LogPosition snapshot, LogReplay replay, Halt halt) : IBackgroundJob
{
    private ReplicaMail? _outcome;

    public void Run()
    {
        ReplicatedState state = snapshot.Index == LogIndex.Zero ? new ReplicatedState(settings.Machine, replica.Group, settings.Sessions, settings.Keys) : Restore();
        replay.ApplyTo(state);
        _outcome = new RebuiltMail(halt, state);
    }

    public void Failed(Exception fault) =>
        _outcome = new BrokenMail(new InvalidOperationException($"the state could not be rebuilt after a quarantine; restart the node: {fault.Message}", fault));

    public void RunOnLoop() => replica.Signal(_outcome!);

    private ReplicatedState Restore()
    {
        using ISnapshotReader reader = store.Open(new SnapshotName(replica.Group, replica.Replica, snapshot)).Reader
            ?? throw new InvalidDataException($"the snapshot at {snapshot} is damaged or gone");
        return ReplicatedState.RestoreSnapshot(settings.Machine, reader);
    }
}
