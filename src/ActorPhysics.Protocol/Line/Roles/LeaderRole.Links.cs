using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Replication;

namespace ActorPhysics.Protocol.Line.Roles;

/// <content>What a leader does when a peer's connection or process changes.</content>
internal sealed partial class LeaderRole
{
    public override void OnPeerConnected(ReplicaId peer)
    {
        if (_peers.Find(candidate => candidate.Peer == peer) is { } progress)
        {
            progress.Connected = true;
            if (IsAsleep)
            {
                // What it missed while it was away is looked for when the group wakes.
                _silence.AwaitWord();
                progress.ForgetCommit();
                if (progress.Mode == ReplicationMode.Replicate)
                {
                    progress.Probe(progress.Match.Next);
                }
            }
            else
            {
                StartOver(progress);
                Stir(isWork: false);
            }
        }
    }

    public override void OnPeerDisconnected(ReplicaId peer)
    {
        if (_peers.Find(candidate => candidate.Peer == peer) is { } progress)
        {
            progress.Connected = false;
        }

        if (IsAsleep && !_silence.ReachesQuorum)
        {
            // Check-quorum takes its course again.
            Stir(isWork: false);
        }

        ReviewInSync();
    }

    /// <summary>A peer may restart so quickly that no connection is seen to break; its new process is known by its run.</summary>
    private void NoteRun(PeerProgress peer, ReplicaRun run)
    {
        bool restarted = peer.Run != default && run != peer.Run;
        peer.Run = run;
        if (restarted)
        {
            StartOver(peer);
            Stir(isWork: false);
        }
    }

    /// <summary>What was in flight died with the old connection or process (Pitfall 18), and so did what that process knew of the trunk.</summary>
    private void StartOver(PeerProgress peer)
    {
        peer.ForgetCommit();
        _replicator.Retry(peer);
    }
}
