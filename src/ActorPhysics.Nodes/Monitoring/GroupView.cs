using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Monitoring;

/// <summary>A replica as its own node reports it.</summary>
internal sealed record LocalReplica(NodeStatus Node, GroupStatus Group, ReplicaStatus Status, bool NeedsLeader = true)
{
    public ReplicaEvidence Evidence => Group.Evidence ?? ReplicaEvidence.None;

    public string? Outage =>
        Status.Role == ReplicaRole.Stopped || Status.StoppedBecause.Length > 0 ? $"is stopped: {Status.StoppedBecause}"
        : Status.Role == ReplicaRole.Repairing ? "is repairing its log"
        : null;

    public bool KnowsLeader =>
        Group.LeaderReplica != ReplicaId.None && Status.Role is ReplicaRole.Leader or ReplicaRole.Follower or ReplicaRole.Learner or ReplicaRole.Witness;

    /// <summary>It was hosted for a change of members that has not begun, or was given up. It serves nobody, so nobody misses its leader.</summary>
    public bool WaitsToJoin => Group.Configuration is { } known && known.Find(Status.Replica) is null
        && (Group.LeaderEpoch.Value == 0 || Status.Appended.Value == 0);

    public bool LacksLeader => NeedsLeader && !KnowsLeader && !WaitsToJoin;

    /// <summary>The replicas of groups with a leader.</summary>
    public static IEnumerable<LocalReplica> AllOf(NodeStatus status) =>
        from hosted in status.Groups
        from replica in hosted.Replicas
        where replica is { IsLocal: true, Role: not ReplicaRole.Retired }
        select new LocalReplica(status, hosted, replica);

    public static IEnumerable<LocalReplica> OfAllKinds(NodeStatus status) => AllOf(status).Concat(
        from space in status.Leaderless from replica in space.Replicas where replica.IsLocal select new LocalReplica(status, space, replica, NeedsLeader: false));

    public bool Follows(LocalReplica leader) =>
        KnowsLeader && Group.Incarnation == leader.Group.Incarnation && Group.LeaderEpoch == leader.Group.LeaderEpoch;

    public override string ToString() => $"{(NeedsLeader ? "group" : "space")} '{Group.Name}' on {Status.Node}";
}

/// <summary>The replicas of one group that answered. Their reports are from slightly different moments.</summary>
internal sealed class GroupView
{
    private GroupView(LocalReplica[] replicas)
    {
        Replicas = replicas;

        // A leader that has just lost its followers still calls itself leader, so the followers are counted.
        Leaders = [.. replicas.Where(leader => leader is { Status.Role: ReplicaRole.Leader, Outage: null }
            && IsCommitQuorum(leader.Group, replicas.Where(replica => replica.Follows(leader))))];
        Leader = Leaders.MaxBy(leader => leader.Group.LeaderEpoch);
        Newest = Leader ?? replicas.MaxBy(replica => (replica.Status.TailEpoch, replica.Status.Appended, replica.Group.ConfigEpoch))!;
    }

    public IReadOnlyList<LocalReplica> Replicas { get; }

    /// <summary>The leaders that a commit quorum follows.</summary>
    public IReadOnlyList<LocalReplica> Leaders { get; }

    public LocalReplica? Leader { get; }

    /// <summary>The leader, or else the replica with the newest log.</summary>
    public LocalReplica Newest { get; }

    public GroupId Id => Newest.Group.Group;

    public string Name => Newest.Group.Name;

    /// <summary>Under assigned authority: the newest assignment that a replica knows.</summary>
    public Assignment? Assignment => Replicas.Select(replica => replica.Group.Assignment).Where(each => each?.Incarnation == Newest.Group.Incarnation).MaxBy(each => each!.Version);

    /// <summary>Under assigned authority: why no writes are taken, if a replica knows.</summary>
    public string? Obstacle => (Leader is null ? Replicas : [Leader]).Select(replica => replica.Group.Obstacle).FirstOrDefault(reason => reason.Length > 0);

    public static GroupView[] AllOf(IEnumerable<NodeStatus> answers) =>
        [.. answers.OrderBy(status => status.Node).SelectMany(LocalReplica.AllOf).GroupBy(replica => replica.Group.Group).Select(group => new GroupView([.. group]))];

    public LocalReplica? Find(ReplicaId member) => Replicas.FirstOrDefault(replica => replica.Status.Replica == member && replica.Group.Incarnation == Newest.Group.Incarnation);

    public bool CanCommit(IEnumerable<LocalReplica> replicas) => IsCommitQuorum(Newest.Group, replicas);

    private static bool IsCommitQuorum(GroupStatus group, IEnumerable<LocalReplica> replicas) =>
        group.Assignment?.InSync.Except(replicas.Select(replica => replica.Status.Replica)).Any() != true
        && group.Configuration?.Quorums is { } quorums && quorums.IsCommitQuorum(quorums.SetOf([.. replicas.Select(replica => replica.Status.Replica).Intersect(quorums.Members)]));
}
