using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Line.Replication;

/// <summary>What a leader asks of all its peers together.</summary>
internal static class PeerList
{
    /// <summary>Null for a replica that is no peer.</summary>
    public static PeerProgress? Of(this List<PeerProgress> peers, ReplicaId replica)
    {
        foreach (PeerProgress peer in peers)
        {
            if (peer.Peer == replica)
            {
                return peer;
            }
        }

        return null;
    }

    /// <summary>The connected peer that may lead, with the longest log of those that were heard lately, or else of all; null when there is none.</summary>
    public static PeerProgress? MostAdvanced(this List<PeerProgress> peers, ReplicaState state)
    {
        PeerProgress? best = null;
        foreach (PeerProgress peer in peers)
        {
            if (peer.Connected && state.Configuration.MayLead(peer.Peer) && (best is null || (peer.IsReady(state), peer.Match).CompareTo((best.IsReady(state), best.Match)) > 0))
            {
                best = peer;
            }
        }

        return best;
    }

    /// <summary>
    /// The lowest index after which some peer needs the log, because it is taking in a snapshot or the entries that were written meanwhile.
    /// A peer that has not moved for longer than <paramref name="patience"/> does not count.
    /// </summary>
    public static LogIndex? LowestReseed(this List<PeerProgress> peers, MonotonicTime now, TimeSpan patience)
    {
        LogIndex? lowest = null;
        foreach (PeerProgress peer in peers)
        {
            bool moves = now.Since(peer.SnapshotMovedAt) < patience;
            if ((peer.Snapshot?.Position.Index ?? peer.Missed?.After) is { } needed && moves && (lowest is null || needed < lowest))
            {
                lowest = needed;
            }
        }

        return lowest;
    }
}
