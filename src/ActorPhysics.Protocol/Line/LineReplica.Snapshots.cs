using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Roles;

namespace ActorPhysics.Protocol.Line;

/// <content>Snapshots that go to a peer or come from one.</content>
public sealed partial class LineReplica
{
    /// <summary>Whether the replica is asking its leader for a state.</summary>
    internal bool WantsState => _applier.WantedState != LogIndex.Zero;

    private void OnSnapshotChunkRead(SnapshotChunkRead chunk)
    {
        if (chunk.Bytes.IsEmpty && chunk.OffsetBytes < chunk.Snapshot.Header.LengthBytes && chunk.Snapshot.IsSameAs(_state.Snapshot))
        {
            // The newest snapshot cannot be read: whoever is beyond the cliff would wait for the next one, perhaps for ever.
            _retainer.Recapture();
        }

        _role?.OnSnapshotChunkRead(chunk);
    }

    private void OnSnapshotPrepared(SnapshotPrepared prepared)
    {
        // Meanwhile the replica may have caught up by other means.
        LogPosition position = prepared.Snapshot.Position;
        if (_role is FollowerRole follower && _applier.Needs(position.Index) && !_applier.IsBusy)
        {
            bool wasWanted = WantsState;
            _state.InstallSnapshot(prepared.Proof, prepared.Snapshot);
            _state.Emit(new AdoptSnapshot(prepared.Snapshot));
            _applier.OnInstalled();
            _retainer.OnInstalled(prepared, wasWanted);
            follower.OnSnapshotInstalled(position);
        }
        else
        {
            _snapshots.Abandon();
        }
    }
}
