using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Monitoring;

/// <summary>From best to worst.</summary>
public enum HealthLevel
{
    Healthy,

    /// <summary>Requests are served, but a node or a replica is out of service.</summary>
    Degraded,

    /// <summary>Some requests cannot be served.</summary>
    Unhealthy,
}

public readonly record struct HealthProblem(HealthLevel Level, string Description);

/// <summary>The health of a node or a cluster. It is derived from status reports alone, so a probe wakes no idle group.</summary>
public sealed class Health
{
    private const int MaxProblemsInText = 20;

    private Health(IEnumerable<HealthProblem> problems) => Problems = [.. problems.OrderByDescending(problem => problem.Level)];

    /// <summary>The worst comes first.</summary>
    public ImmutableArray<HealthProblem> Problems { get; }

    public HealthLevel Level => Problems.IsEmpty ? HealthLevel.Healthy : Problems[0].Level;

    /// <summary>A node is unhealthy while it starts, while one of its running replicas knows no leader, and if all of its replicas are out of service.</summary>
    public static Health OfNode(NodeStatus status)
    {
        ArgumentNullException.ThrowIfNull(status);
        LocalReplica[] replicas = [.. ReplicasOf(status)];
        HealthLevel outage = replicas.Any(replica => replica.Outage is null) ? HealthLevel.Degraded : HealthLevel.Unhealthy;
        return new Health(
        [
            .. Starting(status, HealthLevel.Unhealthy),
            .. Outages(replicas, outage),
            .. Leaderless(replicas, HealthLevel.Unhealthy),
        ]);
    }

    /// <summary>A cluster is unhealthy if a group has no leader that a commit quorum follows.</summary>
    /// <param name="answers">The status of every node that answered.</param>
    /// <param name="expectedGroups">Groups that are known to exist, even if none of these nodes hosts them.</param>
    public static Health OfCluster(IReadOnlyCollection<NodeStatus> answers, IEnumerable<GroupId>? expectedGroups = null)
    {
        ArgumentNullException.ThrowIfNull(answers);
        if (answers.Count == 0)
        {
            return new Health([new(HealthLevel.Unhealthy, "no node answers")]);
        }

        LocalReplica[] replicas = [.. answers.SelectMany(ReplicasOf)];
        ILookup<GroupId, LocalReplica> groups = replicas.ToLookup(replica => replica.Group.Group);
        IEnumerable<GroupId> missing = answers.Select(status => status.ConfigGroup).Union(expectedGroups ?? [])
            .Where(group => group != default && !groups.Contains(group));
        IEnumerable<ClusterNodeStatus> silent = answers.SelectMany(status => status.Nodes).ExceptBy(answers.Select(status => status.Node), node => node.Node);
        return new Health(
        [
            .. missing.Select(group => new HealthProblem(HealthLevel.Unhealthy, $"group {group} has no quorum: none of its replicas answers")),
            .. silent.Select(node => new HealthProblem(HealthLevel.Degraded, $"node {node.Name} at {node.Address} does not answer")),
            .. groups.SelectMany(group => HasQuorum(group)
                ? Leaderless(group, HealthLevel.Degraded)
                : [new HealthProblem(HealthLevel.Unhealthy, $"group '{group.First().Group.Name}' has no leader with a quorum")]),
            .. answers.SelectMany(status => Starting(status, HealthLevel.Degraded)),
            .. Outages(replicas, HealthLevel.Degraded),
        ]);
    }

    /// <summary>The level, then the worst problems, one per line.</summary>
    public override string ToString() =>
        string.Join('\n', Problems.Take(MaxProblemsInText).Select(problem => problem.Description).Prepend(Level.ToString().ToLowerInvariant()))
        + (Problems.Length > MaxProblemsInText ? $"\nand {Problems.Length - MaxProblemsInText} more" : "");

    // A leader that has just lost its followers still calls itself leader, so the followers are counted.
    private static bool HasQuorum(IEnumerable<LocalReplica> group) => group.Any(leader =>
        leader is { Status.Role: ReplicaRole.Leader, Outage: null, Group.Configuration.Quorums: { } quorums }
        && quorums.IsCommitQuorum(quorums.SetOf([.. group.Where(replica => replica.Follows(leader)).Select(replica => replica.Status.Replica).Intersect(quorums.Members)])));

    private static IEnumerable<HealthProblem> Starting(NodeStatus status, HealthLevel level) => status.GroupsStarted < status.GroupsToStart
        ? [new(level, $"{status.Node} has started {status.GroupsStarted} of {status.GroupsToStart} groups")]
        : [];

    private static IEnumerable<HealthProblem> Outages(IEnumerable<LocalReplica> replicas, HealthLevel level) =>
        replicas.Where(replica => replica.Outage is not null).Select(replica => new HealthProblem(level, $"{replica} {replica.Outage}"));

    private static IEnumerable<HealthProblem> Leaderless(IEnumerable<LocalReplica> replicas, HealthLevel level) =>
        replicas.Where(replica => replica is { Outage: null, KnowsLeader: false }).Select(replica => new HealthProblem(level, $"{replica} has no leader"));

    private static IEnumerable<LocalReplica> ReplicasOf(NodeStatus status) =>
        from hosted in status.Groups
        from replica in hosted.Replicas
        where replica is { IsLocal: true, Role: not ReplicaRole.Retired }
        select new LocalReplica(hosted, replica);

    private sealed record LocalReplica(GroupStatus Group, ReplicaStatus Status)
    {
        public string? Outage =>
            Status.Role == ReplicaRole.Stopped || Status.StoppedBecause.Length > 0 ? $"is stopped: {Status.StoppedBecause}"
            : Status.Role == ReplicaRole.Repairing ? "is repairing its log"
            : null;

        public bool KnowsLeader =>
            Group.LeaderReplica != ReplicaId.None && Status.Role is ReplicaRole.Leader or ReplicaRole.Follower or ReplicaRole.Learner or ReplicaRole.Witness;

        public bool Follows(LocalReplica leader) =>
            KnowsLeader && Group.Incarnation == leader.Group.Incarnation && Group.LeaderEpoch == leader.Group.LeaderEpoch;

        public override string ToString() => $"group '{Group.Name}' on {Status.Node}";
    }
}
