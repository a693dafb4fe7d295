using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Monitoring;

/// <summary>From best to worst.</summary>
public enum HealthLevel
{
    Healthy,

    /// <summary>Requests are served, but a node or a replica is out of service, or owed work is late, given up or paused.</summary>
    Degraded,

    /// <summary>Some requests cannot be served.</summary>
    Unhealthy,
}

public readonly record struct HealthProblem(HealthLevel Level, string Description)
{
    internal ProblemKind Kind { get; init; }
    internal NodeId Node { get; init; }
    internal GroupId Group { get; init; }
}

/// <summary>The health of a node or a cluster. It is derived from status reports alone, so a probe wakes no idle group.</summary>
public sealed class Health
{
    private const int MaxProblemsInText = 20;

    private Health(IEnumerable<HealthProblem> problems) => Problems = [.. problems.OrderByDescending(problem => problem.Level)];

    /// <summary>The worst comes first.</summary>
    public ImmutableArray<HealthProblem> Problems { get; }

    public HealthLevel Level => Problems.IsEmpty ? HealthLevel.Healthy : Problems[0].Level;

    /// <summary>
    /// Whether every node and replica is in order. A backlog, a stalled consumer or a failing archive does not count, since a deployment may be
    /// its remedy. Nor does a chosen single copy.
    /// </summary>
    internal bool IsSound =>
        Problems.All(problem => problem.Kind is ProblemKind.Backlog or ProblemKind.SingleCopy || IsOfCluster(problem));

    /// <summary>
    /// A node is unhealthy until it has started and caught up, while one of its running replicas knows no leader, while its build cannot run one of its
    /// replicas, and if all of them are out of service. A command on which every member of a group has failed only degrades it, and so does
    /// a shard that has lost its quorum while other groups work.
    /// </summary>
    public static Health OfNode(NodeStatus status)
    {
        ArgumentNullException.ThrowIfNull(status);
        LocalReplica[] replicas = [.. LocalReplica.OfAllKinds(status)];
        bool isAnyFit = replicas.Any(replica => replica.Outage is null || replica.Group.Fitness == ReplicaFitness.Poisoned);
        bool reachesPeers = replicas.Any(replica => replica is { KnowsLeader: true, Group.Configuration.Quorums.Members.Length: > 1 });
        return new Health(
        [
            .. FoundingConflicts(status),
            .. Starting(status, HealthLevel.Unhealthy),
            .. Outages(replicas, replica => isAnyFit && replica.Group.Fitness is ReplicaFitness.Fit or ReplicaFitness.Poisoned ? HealthLevel.Degraded : HealthLevel.Unhealthy),
            .. Behind(replicas),
            .. Rejoining(status),
            .. replicas.SelectMany(replica => Leaderless([replica], LevelWithoutLeader(replica, reachesPeers))),
            .. Shortages(status),
            .. replicas.SelectMany(replica => OutOfSync(replica, HealthLevel.Degraded)),
            .. Divergences(replicas),
            .. Warnings(replicas),
            .. Splits(status),
            .. NodeProblems(status, HealthLevel.Unhealthy),
            .. Backlogs(replicas),
        ]);
    }

    /// <summary>A cluster is unhealthy if a group has no leader that a commit quorum follows, or no commit quorum that can store.</summary>
    /// <param name="answers">The status of every node that answered.</param>
    /// <param name="expectedGroups">Groups that are known to exist, even if none of these nodes hosts them.</param>
    public static Health OfCluster(IReadOnlyCollection<NodeStatus> answers, IEnumerable<GroupId>? expectedGroups = null)
    {
        ArgumentNullException.ThrowIfNull(answers);
        if (answers.Count == 0)
        {
            return new Health([new(HealthLevel.Unhealthy, "no node answers") { Kind = ProblemKind.SilentNode }]);
        }

        LocalReplica[] replicas = [.. answers.SelectMany(LocalReplica.OfAllKinds)];
        GroupView[] groups = GroupView.AllOf(answers);
        IEnumerable<GroupId> missing = answers.Select(status => status.ConfigGroup).Union(expectedGroups ?? [])
            .Except(groups.Select(group => group.Id)).Where(group => group != default);
        IEnumerable<ClusterNodeStatus> silent = answers.SelectMany(status => status.Nodes).ExceptBy(answers.Select(status => status.Node), node => node.Node);
        return new Health(
        [
            .. FoundingConflicts(answers, isServing: groups.All(group => group.Leader is not null)),
            .. missing.Select(group => new HealthProblem(HealthLevel.Unhealthy, $"group {group} has no quorum: none of its replicas answers") { Kind = ProblemKind.SilentGroup, Group = group }),
            .. silent.Select(node => new HealthProblem(HealthLevel.Degraded, $"node {node.Name}{At(node.Address)} does not answer") { Kind = ProblemKind.SilentNode, Node = node.Node }),
            .. BrokenLinks(groups),
            .. groups.SelectMany(OfGroup),
            .. groups.SelectMany(group => MissingMembers(group, answers)),
            .. answers.SelectMany(Shortages),
            .. answers.SelectMany(Splits),
            .. answers.SelectMany(status => NodeProblems(status, HealthLevel.Degraded))
                .DistinctBy(problem => (
                    problem.Description,
                    IsOfCluster(problem) || problem.Kind == ProblemKind.Entities ? default : problem.Node)),
            .. Divergences(replicas),
            .. Warnings(replicas),
            .. answers.SelectMany(status => Starting(status, HealthLevel.Degraded)),
            .. Outages(replicas, _ => HealthLevel.Degraded),
            .. Backlogs(replicas),
        ]);
    }

    /// <summary>
    /// A node without replicas is as healthy as the cluster that it uses. It stays ready while that serves reads, and beside a poisoned group or a
    /// shard without a quorum, which would take every node out of service.
    /// </summary>
    internal static Health OfUser(NodeStatus own, NodeStatus[] answers, IEnumerable<GroupId> groups)
    {
        // If all others wait, as for the first spaces of a new cluster, this node cannot serve either.
        NodeStatus[] hosts = [.. answers.Where(status => LocalReplica.OfAllKinds(status).Any())];
        NodeStatus[] decisive = hosts.All(status => status.Problems.Any(problem => problem.BlocksReadiness)) ? [own, .. hosts] : [own];
        return new Health(decisive.SelectMany(status => NodeProblems(status, HealthLevel.Unhealthy)).Concat(Rejoining(own))
            .UnionBy(OfCluster(answers, groups).Problems, problem => problem.Description, StringComparer.Ordinal)
            .Select(problem => SparesUsers(problem) ? problem with { Level = HealthLevel.Degraded } : problem));
    }

    /// <summary>
    /// For a probe, which anybody may send. The problems of consumers and crashes name entities and quote errors.
    /// </summary>
    internal Health WithoutData() => new(Problems.Select(problem => problem.Kind switch
    {
        ProblemKind.StalledConsumer =>
            problem with { Description = "a consumer of events has stalled; see 'actorphysics health'" },
        ProblemKind.SetAside =>
            problem with { Description = "work of an entity is set aside; see 'actorphysics health'" },
        ProblemKind.Entities =>
            problem with { Description = "some entities need attention; see 'actorphysics health'" },
        _ => problem,
    }));

    internal Health With(IEnumerable<HealthProblem> more) => new(Problems.Concat(more));

    /// <summary>The level, then the worst problems, one per line.</summary>
    public override string ToString() =>
        string.Join('\n', Problems.Take(MaxProblemsInText).Select(problem => problem.Description).Prepend(Level.ToString().ToLowerInvariant()))
        + (Problems.Length > MaxProblemsInText ? $"\nand {Problems.Length - MaxProblemsInText} more" : "");

    private static bool IsOfCluster(HealthProblem problem) =>
        problem.Kind is ProblemKind.Archive or ProblemKind.StalledConsumer or ProblemKind.SetAside;

    private static bool IsShard(GroupId group) => group.CompareTo(GroupCharter.FirstMadeGroup) >= 0;

    private static bool SparesUsers(HealthProblem problem) =>
        problem.Kind is ProblemKind.NoRoomOnQuorum or ProblemKind.BelowMinInSync or ProblemKind.PoisonedGroup or ProblemKind.StalledQuorum
        || IsShard(problem.Group);

    /// <summary>
    /// No other node could serve a shard that has lost its quorum. A replica that has not caught up since its node started still holds up a rollout.
    /// </summary>
    private static HealthLevel LevelWithoutLeader(LocalReplica replica, bool reachesPeers)
    {
        bool hasServed = replica is { Group.Fitness: ReplicaFitness.Fit, Status.Committed.Value: > 0 };
        bool isExcused = replica.Group is { Fitness: ReplicaFitness.Poisoned } or { AwaitsFounders: true };
        return isExcused || (IsShard(replica.Group.Group) && hasServed && reachesPeers) ? HealthLevel.Degraded : HealthLevel.Unhealthy;
    }

    private static IEnumerable<HealthProblem> OfGroup(GroupView group)
    {
        if (group.Leader is null)
        {
            ProblemKind kind = group.Replicas.Any(replica => replica.Group.Fitness == ReplicaFitness.Poisoned) ? ProblemKind.PoisonedGroup : ProblemKind.Other;
            string description = $"group '{group.Name}' has no leader with a quorum{Because(group.Obstacle)}";
            return [new(HealthLevel.Unhealthy, description) { Kind = kind, Group = group.Id }];
        }

        IEnumerable<HealthProblem> problems = Leaderless(group.Replicas, HealthLevel.Degraded).Concat(OutOfSync(group.Leader, HealthLevel.Unhealthy));
        if (!group.CanCommit(group.Replicas.Where(replica => !replica.Node.IsStalled)))
        {
            string description = $"group '{group.Name}' has no quorum without its stalled nodes";
            return problems.Append(new(HealthLevel.Unhealthy, description) { Kind = ProblemKind.StalledQuorum, Group = group.Id });
        }

        return group.CanCommit(group.Replicas.Where(replica => replica.Node.DiskShortage.Length == 0))
            ? problems
            : problems.Append(new(HealthLevel.Unhealthy, $"group '{group.Name}' has no quorum with free disk space") { Kind = ProblemKind.NoRoomOnQuorum });
    }

    /// <summary>Both nodes answer and share a group, but one has no connection to the other.</summary>
    private static IEnumerable<HealthProblem> BrokenLinks(GroupView[] groups) => (
        from view in groups
        from one in view.Replicas.Select(replica => replica.Node)
        from other in view.Replicas.Select(replica => replica.Node)
        where one.Node.Value < other.Node.Value && (one.Unlinked.Contains(other.Node) || other.Unlinked.Contains(one.Node))
        select new HealthProblem(HealthLevel.Degraded, $"the link between {one.Node} and {other.Node} is down")).Distinct();

    /// <summary>A node on an empty disk does not know what it lacks. Only the group's leader does.</summary>
    private static IEnumerable<HealthProblem> MissingMembers(GroupView view, IReadOnlyCollection<NodeStatus> answers) =>
        from member in view.Leader?.Group.Configuration?.Members ?? []
        where member.Votes && view.Find(member.Replica) is null
            && answers.Any(status => status.Node == member.Node && status.GroupsStarted >= status.GroupsToStart)
        select new HealthProblem(HealthLevel.Degraded, $"group '{view.Name}' lacks a voter: {member.Node} does not run {member.Replica}") { Node = member.Node, Group = view.Id };

    // Reads and deletes still work, so the node stays ready.
    private static IEnumerable<HealthProblem> Shortages(NodeStatus status) => status.DiskShortage.Length > 0
        ? [new(HealthLevel.Degraded, $"the disk of {status.Node} is full: {status.DiskShortage}") { Kind = ProblemKind.FullDisk, Node = status.Node }]
        : LocalReplica.OfAllKinds(status).Where(replica => replica.Group.QuotaReached.Length > 0)
            .Select(replica => About(replica, HealthLevel.Degraded, ProblemKind.Quota, $"has reached a quota: {replica.Group.QuotaReached}"));

    /// <param name="belowMinimum">The level when writes are refused. Reads still work then.</param>
    private static IEnumerable<HealthProblem> OutOfSync(LocalReplica primary, HealthLevel belowMinimum)
    {
        if (primary is not { Status.Role: ReplicaRole.Leader, Group: { Assignment: { } assignment, Configuration: { } configuration } })
        {
            return [];
        }

        string facts = AssignmentText.Of(assignment, configuration);
        string missing = AssignmentText.Nodes(configuration.Quorums.Members.Except(assignment.InSync), configuration);
        return assignment.InSync.Length < configuration.Quorums.MinInSync ? [About(primary, belowMinimum, ProblemKind.BelowMinInSync, $"refuses writes below min-in-sync: {facts}")]
            : missing.Length > 0 ? [About(primary, HealthLevel.Degraded, ProblemKind.OutOfSync, $"commits without {missing}: {facts}")]
            : [];
    }

    // The groups are not affected, so the node stays ready.
    private static IEnumerable<HealthProblem> Splits(NodeStatus status) =>
        status.ClusterSplit.Length > 0 ? [new(HealthLevel.Degraded, status.ClusterSplit) { Kind = ProblemKind.ClusterSplit, Node = status.Node }] : [];

    private static IEnumerable<HealthProblem> NodeProblems(NodeStatus status, HealthLevel blocking) => status.Problems
        .Where(problem => !problem.IsFoundingConflict).Select(problem =>
            new HealthProblem(problem.BlocksReadiness ? blocking : HealthLevel.Degraded, problem.Description)
            {
                Kind = problem switch
                {
                    { Unfitness: FitnessLevel.Slow } => ProblemKind.SlowNode,
                    { Unfitness: FitnessLevel.Stalled } => ProblemKind.StalledNode,
                    { IsOfClock: true } => ProblemKind.WrongClock,
                    { IsOfArchive: true } => ProblemKind.Archive,
                    { IsOfCrashes: true } => ProblemKind.SetAside,
                    { Stall.Length: > 0 } => ProblemKind.StalledConsumer,
                    { OfEntities.Length: > 0 } => ProblemKind.Entities,
                    _ => ProblemKind.NotServing,
                },
                Node = status.Node,
            });

    private static IEnumerable<HealthProblem> FoundingConflicts(NodeStatus status) => status.Problems
        .Where(problem => problem.IsFoundingConflict).Select(problem => FoundedTwice(problem.Description, isServing: !problem.BlocksReadiness));

    /// <summary>A node may know of a founding whose nodes did not answer.</summary>
    private static IEnumerable<HealthProblem> FoundingConflicts(IReadOnlyCollection<NodeStatus> answers, bool isServing) =>
        FoundingConflict.Describe([.. answers.SelectMany(status => status.Foundings)]) is { } conflict
            ? [FoundedTwice(conflict, isServing)]
            : answers.SelectMany(FoundingConflicts).Take(1);

    private static HealthProblem FoundedTwice(string conflict, bool isServing) =>
        new(isServing ? HealthLevel.Degraded : HealthLevel.Unhealthy, conflict) { Kind = ProblemKind.FoundedTwice };

    private static string At(string address) => address.Length > 0 ? $" at {address}" : "";

    private static string Because(string? reason) => string.IsNullOrEmpty(reason) ? "" : $": {reason}";

    private static IEnumerable<HealthProblem> Divergences(IEnumerable<LocalReplica> replicas) => replicas
        .Where(replica => replica.Group.Divergence.Length > 0).DistinctBy(replica => replica.Group.Group)
        .Select(replica => new HealthProblem(HealthLevel.Degraded, $"group '{replica.Group.Name}': {replica.Group.Divergence}"));

    private static IEnumerable<HealthProblem> Warnings(IEnumerable<LocalReplica> replicas) =>
        replicas.SelectMany(replica => replica.Group.Warnings.Select(warning => About(replica, HealthLevel.Degraded, ProblemKind.Warning, $"warns: {warning}")));

    private static IEnumerable<HealthProblem> Backlogs(IEnumerable<LocalReplica> replicas) => replicas.SelectMany(replica =>
        replica.Group.BacklogNotices.Select(notice => About(replica, HealthLevel.Degraded, ProblemKind.Backlog, $"warns: {notice}")));

    private static IEnumerable<HealthProblem> Starting(NodeStatus status, HealthLevel level) => status.GroupsStarted < status.GroupsToStart
        ? [new(level, $"{status.Node} has started {status.GroupsStarted} of {status.GroupsToStart} groups") { Kind = ProblemKind.Starting, Node = status.Node }]
        : [];

    private static IEnumerable<HealthProblem> Rejoining(NodeStatus status) => status.Groups.Where(group => group.Fitness == ReplicaFitness.Rejoining).Select(group =>
        new HealthProblem(HealthLevel.Unhealthy, $"group '{group.Name}' on {status.Node} has lost its storage, and has not rejoined yet") { Kind = ProblemKind.Starting, Node = status.Node });

    private static IEnumerable<HealthProblem> Outages(IEnumerable<LocalReplica> replicas, Func<LocalReplica, HealthLevel> levelOf) =>
        replicas.Where(replica => replica.Outage is not null)
            .Select(replica => About(replica, levelOf(replica), replica.Status.Role == ReplicaRole.Repairing ? ProblemKind.Repairing : ProblemKind.Stopped, replica.Outage!));

    /// <summary>Replicas that look sound, and have not shown that this build can apply their log.</summary>
    private static IEnumerable<HealthProblem> Behind(IEnumerable<LocalReplica> replicas) => replicas
        .Where(replica => replica is { Outage: null, LacksLeader: false, Group.Fitness: not ReplicaFitness.Fit })
        .Select(replica => About(replica, HealthLevel.Unhealthy, ProblemKind.Starting, replica.NeedsLeader ? $"has not caught up: it has applied entry {replica.Status.Applied.Value}" : "is being recovered"));

    private static IEnumerable<HealthProblem> Leaderless(IEnumerable<LocalReplica> replicas, HealthLevel level) =>
        replicas.Where(replica => replica is { Outage: null, LacksLeader: true }).Select(replica => new HealthProblem(level, $"{replica} has no leader{Because(replica.Group.Obstacle)}"));

    private static HealthProblem About(LocalReplica replica, HealthLevel level, ProblemKind kind, string what) =>
        new(level, $"{replica} {what}") { Kind = kind, Node = replica.Status.Node, Group = replica.Group.Group };
}
