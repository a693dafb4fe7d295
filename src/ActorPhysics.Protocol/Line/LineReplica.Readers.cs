using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.Roles;

namespace ActorPhysics.Protocol.Line;

/// <content>How far the state machine and the peers have read the log.</content>
public sealed partial class LineReplica
{
    /// <summary>The journal can give back the records through this one.</summary>
    internal RecordNumber DurableRecord => _state.Journal.Durable;

    /// <summary>Adds the next entry that each reader needs. A reader waits at an evicted entry until the host has loaded it.</summary>
    internal void AddReadPositions(List<LogIndex> positions)
    {
        positions.Add(_state.Boundaries.Applied.Next);
        IReadOnlyList<PeerProgress> peers = (_role as LeaderRole)?.Peers ?? [];
        for (int i = 0; i < peers.Count; i++)
        {
            if (peers[i] is { Connected: true, Mode: not ReplicationMode.Snapshot } peer)
            {
                positions.Add(peer.Next);
            }
        }
    }

    private void OnApplied(LogIndex through)
    {
        LogIndex from = _state.Boundaries.Applied;
        _applier.OnApplied(through);
        _retainer.OnApplied(from, through);
    }
}
