using System.Collections.Immutable;
using System.Globalization;
using ActorPhysics.Client.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Http.Dashboard.Application;
using ActorPhysics.Nodes.Diagnostics;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Http.Dashboard;

/// <summary>A node's status, or why there is none.</summary>
internal sealed record PolledNode(ClusterNodeStatus Node, NodeStatus? Status, TimeSpan At, string? Trouble)
{
    /// <summary>Its id, such as n2, as in the findings. Only a seed that has never answered has none.</summary>
    public string Name => Node.Node == default ? Node.Name : Node.Node.ToString();

    public Wire.Protos.Causal.InspectReply? Causal { get; init; }
}

/// <summary>A replica as its own node reports it.</summary>
internal sealed record PolledReplica(PolledNode Answer, GroupStatus Group, ReplicaStatus Status)
{
    public bool IsRunning => Status is { Role: not (ReplicaRole.Starting or ReplicaRole.Stopped or ReplicaRole.Repairing), StoppedBecause: "" };
}

/// <summary>The answers of one poll, and the overview that follows from them.</summary>
internal sealed class ClusterPoll
{
    private readonly ClusterDiagnosis _diagnosis;
    private readonly ImmutableArray<CausalSpaceStatus> _causal;

    /// <param name="expected">Groups that exist, whether or not a replica answered.</param>
    /// <param name="previous">The base of the rates; it is not retained.</param>
    public ClusterPoll(PolledNode[] nodes, List<GroupRecord> expected, TimeSpan started, TimeSpan ended, ClusterPoll? previous)
    {
        (Nodes, Ended) = (nodes, ended);
        Replicas = (from answer in nodes
                    from status in answer.Status?.Groups ?? []
                    from replica in status.Replicas
                    where replica is { IsLocal: true, Role: not ReplicaRole.Retired }
                    orderby status.Group, status.ConfigEpoch descending, status.LeaderEpoch descending, replica.Role != ReplicaRole.Leader, replica.Applied descending
                    select new PolledReplica(answer, status, replica)).ToLookup(replica => replica.Group.Group);
        _causal = ClusterSource.CausalSpacesIn(nodes.Select(node => node.Causal));
        _diagnosis = (previous?._diagnosis ?? ClusterDiagnosis.Empty).With(
            new Survey(started, ended, [.. nodes.Select(node => node.Status).OfType<NodeStatus>()]) { ExpectedGroups = [.. expected.Select(group => group.Group)] });
        GroupRow[] groups =
        [
            .. Replicas.Select(group => RowOf([.. group], previous?.Replicas[group.Key] ?? [])),
            .. expected.Where(group => !Replicas.Contains(group.Group))
                .Select(group => new GroupRow(IdOf(group.Group), group.Charter.Name, "no quorum") { Members = group.Configuration.Members.Length }),
        ];
        FindingRow[] findings = [.. _diagnosis.Findings.Select(found => new FindingRow(found.Title, found.Group == default ? null : IdOf(found.Group), found.Evidence, found.Advice))];
        CausalRow[] causal = [.. _causal.Select(space => RowOf(space, previous))];
        View = new ClusterPanel([.. nodes.Select(node => RowOf(node, groups))], groups, causal, findings, [.. _diagnosis.Checked])
        {
            Archive = ArchiveOf([.. nodes.Select(node => node.Status).OfType<NodeStatus>()]),
        };
    }

    public PolledNode[] Nodes { get; }

    public TimeSpan Ended { get; }

    /// <summary>Of each group the best informed replica comes first: the leader, if there is one.</summary>
    public ILookup<GroupId, PolledReplica> Replicas { get; }

    public ClusterPanel View { get; }

    public bool HasEntities => View.Groups.Any(group => group.Space == EntityEnvelope.Name);

    /// <summary>Null without entities, and if the config group did not answer.</summary>
    public EntityShards? Shards { get; set; }

    /// <inheritdoc cref="ClusterPanel.Entities"/>
    public EntityCounts[]? Entities { get; set; }

    /// <inheritdoc cref="ClusterPanel.Rewinds"/>
    public RewindsRow? Rewinds { get; set; }

    /// <summary>The slowest comes first.</summary>
    public IEnumerable<ConsumerLag> Consumers =>
        Nodes.SelectMany(node => node.Status?.Evidence?.Consumers ?? []).OrderByDescending(lag => lag.Events).DistinctBy(lag => (lag.Space, lag.Stream, lag.Consumer));

    private static ArchiveRow? ArchiveOf(NodeStatus[] statuses) => statuses.Max(status => status.Archive?.Restorable.UnixMilliseconds) is { } ms
        ? new ArchiveRow(ms == 0 ? null : ArchiveTime.Text(new(ms)), statuses.Any(status => status.Problems.Any(problem => problem.IsOfArchive)))
        : null;

    // As text, since a JavaScript number has 53 bits.
    private static string IdOf(GroupId group) => group.Value.ToString(CultureInfo.InvariantCulture);

    private NodeRow RowOf(PolledNode answer, GroupRow[] groups) => new(
        answer.Name,
        answer.Node.Name,
        answer.Node.Address,
        answer.Status?.Software,
        answer.Status is { Application: not "" } ? answer.Status.Application : null,
        answer.Trouble,
        Replicas.Sum(group => group.Count(replica => replica.Answer.Node == answer.Node)),
        groups.Count(group => group.Leader == answer.Name),
        answer.Status is { } status ? CapacityOf(status, [.. status.Groups, .. status.Leaderless]) : null);

    private static CapacityRow CapacityOf(NodeStatus node, GroupStatus[] replicas) => new(
        replicas.Sum(replica => (long)replica.SizeBytes),
        replicas.Select(replica => (long)replica.StateBytes).DefaultIfEmpty().Max(),
        node.Evidence?.Room.DiskBytes,
        node.Evidence?.Room.MemoryBytes,
        replicas.Select(replica => replica.QuotaReached).Prepend(node.DiskShortage).FirstOrDefault(reason => reason.Length > 0));

    private CausalRow RowOf(CausalSpaceStatus space, ClusterPoll? previous)
    {
        static long? EventsOf(CausalSpaceStatus? status) => status?.Replicas.Max(replica => (long?)replica.Events);

        long? added = EventsOf(space) - EventsOf(previous?._causal.LastOrDefault(earlier => earlier.Name == space.Name));
        CausalLag[] lags = [.. space.Replicas.SelectMany(replica => replica.WaitsFor)];
        int running = space.Replicas.Count(replica => replica.Problem.Length == 0);
        return new CausalRow(
            space.Name, running, space.Replicas.Length, lags.Select(lag => lag.Events).DefaultIfEmpty().Max(), added >= 0 ? added / (Ended - previous!.Ended).TotalSeconds : null,
            [.. lags.Where(lag => !lag.IsReachable).Select(lag => lag.Node.ToString()).Distinct()]);
    }

    private static GroupRow RowOf(PolledReplica[] replicas, IEnumerable<PolledReplica> before)
    {
        PolledReplica best = replicas[0];
        GroupConfiguration? configuration = best.Group.Configuration;
        PolledReplica[] members = [.. replicas.Where(replica => replica.Group.Incarnation == best.Group.Incarnation && configuration?.Find(replica.Status.Replica) is not null)];
        ReplicaId[] running = [.. members.Where(replica => replica.IsRunning).Select(replica => replica.Status.Replica)];
        bool leads = best.Status.Role == ReplicaRole.Leader;
        string state = configuration?.Quorums is not { } quorums || !quorums.IsCommitQuorum(quorums.SetOf([.. running.Intersect(quorums.Members)])) ? "no quorum"
            : !leads ? "no leader"
            : best.Group.Obstacle.Length > 0 ? "no quorum"
            : running.Length < configuration.Members.Length || best.Group.Assignment?.InSync.Length < quorums.Members.Length ? "degraded"
            : "ok";

        // The leader knows the lag of the members that have confirmed anything to it; each member knows what it has yet to apply.
        ReplicaStatus[] heard = [.. best.Group.Replicas.Where(peer => peer.IsLocal || peer.Durable > LogIndex.Zero)];
        ulong lag = members.Where(member => member.Status.Role != ReplicaRole.Starting)
            .Select(member => (heard.Any(peer => peer.Replica == member.Status.Replica) ? member : best).Status.Committed.DistanceFrom(member.Status.Applied))
            .Concat(heard.Select(peer => peer.LagEntries)).Max();
        GroupActivity? activity = best.Group.Activity;
        double? writes = RateOf(best, before, counted => counted.Commands);
        return new GroupRow(IdOf(best.Group.Group), best.Group.Name, state)
        {
            Leader = leads ? best.Answer.Name : null,
            Epoch = best.Group.LeaderEpoch.Value,
            Running = running.Length,
            Members = configuration?.Members.Length ?? replicas.Length,
            Lag = lag,
            Writes = writes,
            Reads = writes is null ? null : replicas.Sum(replica => RateOf(replica, before, counted => counted.Reads)),
            LatencyMs = leads && activity?.WriteLatency > TimeSpan.Zero ? activity.WriteLatency.TotalMilliseconds : null,
            EffectsOwed = activity?.EffectsOwed,
            DeadLetters = activity?.DeadLetters,
        };
    }

    /// <summary>Null unless the same process reported the counter before.</summary>
    private static double? RateOf(PolledReplica now, IEnumerable<PolledReplica> before, Func<GroupActivity, ulong> counter) =>
        before.FirstOrDefault(replica => replica.Answer.Status!.Run == now.Answer.Status!.Run && replica.Status.Replica == now.Status.Replica) is { Group.Activity: { } earlier } then
        && now.Group.Activity is { } later && counter(later) >= counter(earlier)
            ? Math.Round((counter(later) - counter(earlier)) / (now.Answer.At - then.Answer.At).TotalSeconds, 1)
            : null;
}
