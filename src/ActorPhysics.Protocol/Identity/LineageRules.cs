using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.State;

namespace ActorPhysics.Protocol.Identity;

/// <summary>How a group agrees on its <see cref="Lineage"/> and recognizes replicas of another founding. docs/design/identity.md has the argument.</summary>
internal static class LineageRules
{
    public const string FoundedSeparately =
        "it belongs to a group of this name that was founded separately. Check that every node uses its own data; the two histories cannot be merged";

    /// <summary>Why the sender belongs to another group of the same name, or null.</summary>
    public static string? Mismatch(ReplicaState state, in SenderStamp theirs, bool isFromLeader)
    {
        SettingsHash own = state.SettingsHash;
        if (Differ(own.Machine, theirs.Settings.Machine))
        {
            return "it runs another state machine. Give the group the same 'machine' on every node";
        }

        if (Differ(own.Founding, theirs.Settings.Founding))
        {
            return "it has other founding members, quorums or failure model. Give the group the 'members', 'quorum' and 'failure-model' "
                + "of its founding on every node";
        }

        // A follower may still hold the proposal of a first leader that never committed; a leader that holds one must not be followed.
        bool isBinding = theirs.Lineage.IsConfirmed || (isFromLeader && theirs.Lineage.Stage == LineageStage.Founding);
        return isBinding && IsFixed(state) && theirs.Lineage.Id != state.Lineage.Id ? FoundedSeparately : null;
    }

    /// <summary>
    /// Whether the sender may be this group's own first leader, which was replaced before it could commit. A leader of another founding shows
    /// itself with its first commit.
    /// </summary>
    public static bool MayBeDeposedFounder(ReplicaState state, Lineage theirs, LeaderEpoch theirEpoch) =>
        !theirs.IsConfirmed && theirEpoch < state.Epoch;

    /// <summary>Call before the message is handled, so that the lineage is recorded ahead of the entries that come with it.</summary>
    public static void Learn(ReplicaState state, Lineage theirs, bool isFromCurrentLeader)
    {
        bool adopts = isFromCurrentLeader
            ? !IsFixed(state)
            : theirs.IsConfirmed && state.Lineage.Stage is LineageStage.Unknown or LineageStage.Adopting;
        if (adopts)
        {
            Set(state, theirs);
        }
    }

    /// <summary>Call before a new leader appends its barrier.</summary>
    public static void Propose(ReplicaState state)
    {
        bool isFounding = state.Log.End == LogIndex.Zero;
        if (isFounding || state.Lineage == default)
        {
            Set(state, new Lineage(state.RunSeed + state.Epoch.Value, isFounding ? LineageStage.Founding : LineageStage.Adopting));
        }
    }

    /// <summary>Call on a leader after a commit or a peer's answer.</summary>
    public static void Confirm(ReplicaState state, List<PeerProgress> peers)
    {
        Lineage own = state.Lineage;
        bool isAgreed = own.Stage == LineageStage.Founding || (own.Stage == LineageStage.Adopting && AllHold(peers, own.Id));
        if (isAgreed && state.LatestCommit?.Frontier.Epoch == state.Epoch)
        {
            Set(state, own with { Stage = LineageStage.Confirmed });
        }
    }

    private static bool AllHold(List<PeerProgress> peers, ulong id) => peers.TrueForAll(peer => peer.LineageId == id);

    // A replica with an empty log has nothing to protect and may follow any leader.
    private static bool IsFixed(ReplicaState state) => state.Lineage.IsConfirmed && state.Log.End > LogIndex.Zero;

    private static bool Differ(uint own, uint theirs) => own != theirs && own != 0 && theirs != 0;

    private static void Set(ReplicaState state, Lineage lineage)
    {
        if (state.Metadata is { } metadata && metadata.Lineage != lineage)
        {
            state.Store(metadata with { Lineage = lineage });
        }
    }
}
