using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>
/// What <c>min-in-sync</c> asks of a primary: a command commits only with that many copies, and no change of members takes one of them away
/// (docs/design/primary-backup.md).
/// </summary>
internal static class MinInSyncRules
{
    /// <summary>How much of what the whole in-sync set holds may commit. Barriers and configurations need no more copies, unless a command precedes them.</summary>
    /// <param name="floor">The assignment's floor, which an earlier primary has committed.</param>
    public static LogIndex CommitLimit(ReplicaState state, List<PeerProgress> peers, LogIndex heldBySet, LogIndex floor)
    {
        if (state.Configuration.Quorums.MinInSync == 1)
        {
            return heldBySet;
        }

        LogIndex limit = LogIndex.Max(HeldByEnough(state, peers), LogIndex.Max(floor, state.Boundaries.Committed));

        // Only commands are ever evicted from memory.
        while (limit < heldBySet && !state.Log.NeedsLoad(limit.Next) && state.Log[limit.Next] is not CommandEntry)
        {
            limit = limit.Next;
        }

        return LogIndex.Min(limit, heldBySet);
    }

    /// <summary>Whether the voters of <paramref name="target"/> hold all that may be committed: enough of them, or a new one for each that leaves.</summary>
    public static bool KeepsCopies(ReplicaState state, IReadOnlyList<PeerProgress> peers, MembershipTarget target)
    {
        GroupConfiguration current = state.Configuration;
        Member[] holders = [.. target.Members.Where(member => member.Votes && DurableAt(member.Replica) >= state.FinalThrough)];
        int leaving = current.Members.Count(member => member.Votes && target.Find(member.Replica) is not { Votes: true });
        return holders.Length >= current.Quorums.MinInSync || holders.Count(member => current.Find(member.Replica) is not { Votes: true }) >= leaving;

        LogIndex DurableAt(ReplicaId replica) =>
            replica == state.Self ? state.Boundaries.Durable : peers.FirstOrDefault(peer => peer.Peer == replica)?.Match ?? LogIndex.Zero;
    }

    /// <summary>Whether the joint stage is under way, and the replica will not vote after it.</summary>
    public static bool IsLeaving(GroupConfiguration configuration, ReplicaId replica) =>
        configuration is { Stage: MembershipStage.Joint, Target: { } target } && target.Find(replica) is not { Votes: true };

    /// <summary>The highest index that <c>min-in-sync</c> voters hold durably. The copy of one that is leaving does not count.</summary>
    private static LogIndex HeldByEnough(ReplicaState state, List<PeerProgress> peers)
    {
        GroupConfiguration configuration = state.Configuration;
        Span<LogIndex> held = stackalloc LogIndex[configuration.Quorums.Members.Length];
        int count = 0;
        if (state.IsVoter && !IsLeaving(configuration, state.Self))
        {
            held[count++] = state.Boundaries.Durable;
        }

        foreach (PeerProgress peer in peers)
        {
            if (peer.Position >= 0 && !IsLeaving(configuration, peer.Peer))
            {
                held[count++] = peer.Match;
            }
        }

        held[..count].Sort();
        return count < configuration.Quorums.MinInSync ? LogIndex.Zero : held[count - configuration.Quorums.MinInSync];
    }
}
