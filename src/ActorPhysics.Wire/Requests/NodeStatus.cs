using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Fitness;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Backup;
using ActorPhysics.Wire.Certificates;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Space;
using ActorPhysics.Wire.Transactions;
using Google.Protobuf;

namespace ActorPhysics.Wire.Requests;

/// <summary>What a node reports of itself and its groups.</summary>
public sealed record NodeStatus(NodeId Node, ClusterId Cluster, ProcessRun Run, string Software, ImmutableArray<GroupStatus> Groups)
{
    /// <summary>All nodes of the cluster as this one is configured; empty when it does not say.</summary>
    public ImmutableArray<ClusterNodeStatus> Nodes { get; init; } = [];

    /// <summary>The group that knows the cluster's spaces; <c>default</c> when there is none.</summary>
    public GroupId ConfigGroup { get; init; }

    /// <summary>Why the node's disk counts as full; empty while there is room.</summary>
    public string DiskShortage { get; init; } = "";

    /// <summary>Whether the node is stalled, or a write has begun to wait for its disk.</summary>
    internal bool CannotStore { get; init; }

    internal bool IsStalled => Problems.Any(problem => problem.Unfitness == FitnessLevel.Stalled);

    /// <summary>Which nodes are members of another Akka cluster than this one, in words; empty if it knows of none.</summary>
    internal string ClusterSplit { get; init; } = "";

    /// <summary>The build of the assemblies with its entities; empty if it has none, and from release 0.4.0 and earlier.</summary>
    internal string Application { get; init; } = "";

    internal ImmutableArray<NodeProblem> Problems { get; init; } = [];

    /// <summary>Empty from release 0.3.0 and earlier.</summary>
    internal ImmutableArray<FoundingStatus> Foundings { get; init; } = [];

    /// <summary>The replicas of spaces without a leader. They are apart from <see cref="Groups"/>, where clients look for leaders.</summary>
    internal ImmutableArray<GroupStatus> Leaderless { get; init; } = [];

    /// <summary>False from a release without primary-backup groups.</summary>
    internal bool SupportsAssignedAuthority { get; init; }

    /// <summary>The spaces that grow to three replicas as nodes join, by this node's settings.</summary>
    internal ImmutableArray<string> GrowingSpaces { get; init; } = [];

    internal bool GrowsConfigGroup { get; init; }

    /// <summary>Null on a node without continuous backup.</summary>
    internal ArchiveStatus? Archive { get; init; }

    /// <summary>The known nodes to which it has no connection.</summary>
    internal ImmutableArray<NodeId> Unlinked { get; init; } = [];

    /// <summary>Empty unless the node leads the config group.</summary>
    internal ImmutableArray<ControlWait> Waits { get; init; } = [];

    /// <summary>The groups in the node's settings, also those without a replica here.</summary>
    internal ImmutableArray<GroupId> ConfiguredGroups { get; init; } = [];

    /// <summary>Null unless it was asked for, and from an older node.</summary>
    internal NodeEvidence? Evidence { get; init; }

    /// <summary>How many of the replicas that the node had when it started have begun, and how many those are; the node starts a few at a time.</summary>
    public int GroupsStarted { get; init; }
    public int GroupsToStart { get; init; }

    /// <summary>How many of the node's replicas take part in the silence of a group that nobody asks anything.</summary>
    public int GroupsSilent { get; init; }

    /// <summary>Appends the status as a response's result.</summary>
    public void WriteTo(IBufferWriter<byte> output) => MessageExtensions.WriteTo(StatusMapping.ToMessage(this), output);

    /// <summary>Reads a response's result; false when it is not a well-formed status.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out NodeStatus? status)
    {
        status = GeneratedMessages.TryParse(Protos.NodeStatus.Parser, bytes, out Protos.NodeStatus? message)
            ? StatusMapping.FromMessage(message)
            : null;
        return status is not null;
    }
}

/// <summary>A node of the cluster.</summary>
/// <param name="Address">Where it is reached, as <c>host:port</c>.</param>
public readonly record struct ClusterNodeStatus(NodeId Node, string Name, string Address);

/// <summary>What a node knows of one group.</summary>
/// <param name="LeaderReplica"><see cref="ReplicaId.None"/> while no leader is known.</param>
/// <param name="LeaderAddress">Where clients reach the leader's node, as <c>host:port</c>; empty when not known.</param>
/// <param name="Replicas">
/// The node's own replica, on a leader what it knows of its peers, and what the node keeps of replicas that retired here.
/// </param>
public sealed record GroupStatus(
    GroupId Group,
    GroupIncarnation Incarnation,
    string Name,
    ConfigEpoch ConfigEpoch,
    LeaderEpoch LeaderEpoch,
    ReplicaId LeaderReplica,
    NodeId LeaderNode,
    string LeaderAddress,
    ImmutableArray<ReplicaStatus> Replicas)
{
    /// <summary>The configuration in force, by which certificates can be proven again; null when the node does not say, or it cannot be.</summary>
    public GroupConfiguration? Configuration { get; init; }

    /// <summary>Whether <see cref="Configuration"/> is on the trunk as far as this node knows; before, its entry may still be pruned.</summary>
    public bool IsConfigurationCommitted { get; init; }

    /// <summary>How far a membership change has come; null without a configuration.</summary>
    public MembershipStage? Stage => Configuration?.Stage;

    /// <summary>No replica above this one ever lived on this node, so none at or below may come to it.</summary>
    public ReplicaId HighestReplicaHere { get; init; }

    /// <summary>What the group owns of its space, as the node's own replica has applied it; null for a group outside of any space.</summary>
    internal KeyOwnership? Ownership { get; init; }

    /// <summary>Of the newest snapshot and the entries kept, on this node: what a new replica is sent, at most.</summary>
    public ulong SizeBytes { get; init; }

    /// <summary>The size that counts against <c>quota.max-state-bytes</c>.</summary>
    public ulong StateBytes { get; init; }

    /// <summary>The quota that is reached, in words; empty while there is room.</summary>
    public string QuotaReached { get; init; } = "";

    /// <summary>Under assigned authority: epoch, primary and in-sync set. The primary knows them, and so does a replica that looks for one. Otherwise null.</summary>
    public Assignment? Assignment { get; init; }

    /// <summary>Under assigned authority: what keeps the group from taking writes; empty if the replica knows of nothing.</summary>
    public string Obstacle { get; init; } = "";

    /// <summary>How the replica's state differs from another member's at one index; empty if no difference is known.</summary>
    public string Divergence { get; init; } = "";

    /// <summary>Mistakes of the application that do not stop the replica, each with its remedy.</summary>
    internal ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>From a leader: owed work that is late, given up or paused, each with its remedy.</summary>
    internal ImmutableArray<string> BacklogNotices { get; init; } = [];

    internal DrainRule Drain { get; init; }

    /// <inheritdoc cref="NodeStatus.Evidence"/>
    internal ReplicaEvidence? Evidence { get; init; }

    /// <summary>The answers to the design points, in order; null unless they were asked for.</summary>
    internal IReadOnlyList<string>? Design { get; init; }

    /// <summary>The machine version in force; 0 when the node does not say, or the machine is not versioned.</summary>
    public int MachineVersion { get; init; }

    /// <summary>The highest machine version that this node supports; 0 when it does not say.</summary>
    public int SupportedMachineVersion { get; init; }

    /// <summary>Transactions that are not over in the group, as the node's own replica has applied them; the oldest hundred.</summary>
    public ImmutableArray<TransactionStatus> Transactions { get; init; } = [];

    /// <summary>Null while the replica does not run, and from older nodes.</summary>
    internal GroupActivity? Activity { get; init; }

    internal ReplicaFitness Fitness { get; init; }

    /// <summary>The group has never had a leader, and its node no longer waits for that. It is not sent to other nodes.</summary>
    internal bool AwaitsFounders { get; init; }
}

/// <summary>Trouble that the status of no replica shows.</summary>
internal sealed record NodeProblem(string Description, bool BlocksReadiness)
{
    public bool IsFoundingConflict { get; init; }

    public bool IsOfClock { get; init; }

    /// <summary><see cref="FitnessLevel.Fit"/> unless the problem is that the node is slow or stalled.</summary>
    public FitnessLevel Unfitness { get; init; }

    public bool IsOfArchive { get; init; }

    /// <summary>If a consumer or a projection has stalled: the start of the description, which has no data of entities. Otherwise empty.</summary>
    public string Stall { get; init; } = "";

    /// <summary>Whether the <see cref="Stall"/> is that of work which is set aside.</summary>
    public bool IsOfCrashes { get; init; }

    /// <summary>If the cause lies in the data or the code of entities: the description without their ids.</summary>
    public string OfEntities { get; init; } = "";

    /// <summary>As a viewer sees it who may not see entities.</summary>
    public NodeProblem WithoutData() => Stall + OfEntities is [_, ..] text ? this with { Description = text } : this;
}

/// <summary>A transaction that is not over.</summary>
/// <param name="Id">The part that the group has of it.</param>
/// <param name="State"><see cref="PartState.Prepared"/>: it holds keys here. <see cref="PartState.Committed"/>: its home is here, and some part may not have heard.</param>
/// <param name="Time">When it was prepared or committed, in log time.</param>
/// <param name="Parts">Where its parts are found, the home first.</param>
public sealed record TransactionStatus(TransactionPartId Id, PartState State, LogTime Time, ImmutableArray<PartAnchor> Parts);

/// <summary>What is known of one replica: its role and its frontiers E, D, A, C, T, S (seed §2.5).</summary>
/// <param name="IsLocal">Whether the node reports its own replica; others are reported as the leader last heard of them.</param>
/// <param name="LagEntries">How far <paramref name="Durable"/> lies behind the leader's append frontier.</param>
/// <param name="StateHash">The applied state's hash, when it was asked for.</param>
/// <param name="StoppedBecause">Why the supervisor stopped the replica, or why it is retired; empty while it takes part.</param>
public sealed record ReplicaStatus(
    ReplicaId Replica,
    NodeId Node,
    ReplicaRole Role,
    bool IsLocal,
    LogIndex Appended,
    LogIndex Durable,
    LogIndex Applied,
    LogIndex Committed,
    LogIndex TrimmedThrough,
    LogIndex StableRead,
    ulong LagEntries,
    AppliedStateHash? StateHash,
    string StoppedBecause)
{
    /// <summary>The epoch of the last entry of the node's own replica; <see cref="LeaderEpoch.None"/> of others, and while there is none.</summary>
    public LeaderEpoch TailEpoch { get; init; }
}

/// <summary>The hash of the state that applying the trunk through <paramref name="At"/> gives; equal on every replica that applied as far.</summary>
public readonly record struct AppliedStateHash(ulong Value, LogIndex At)
{
    public override string ToString() => $"{Value.ToString("x16", System.Globalization.CultureInfo.InvariantCulture)}@{At}";
}

/// <summary>What a replica is at the moment, as reported; numbers as in status.proto.</summary>
public enum ReplicaRole
{
    Unknown = 0,
    Starting = 1,
    Follower = 2,
    PreCandidate = 3,
    Candidate = 4,
    Leader = 5,
    Learner = 6,
    Witness = 7,
    Repairing = 8,
    Retired = 9,
    Stopped = 10,
}

internal static class StatusMapping
{
    public static Protos.NodeStatus ToMessage(NodeStatus status)
    {
        var message = new Protos.NodeStatus
        {
            Node = status.Node.Value,
            Cluster = status.Cluster.Value,
            ProcessRun = status.Run.Value,
            Software = status.Software,
            ConfigGroup = status.ConfigGroup.Value,
            DiskShortage = status.DiskShortage,
            CannotStore = status.CannotStore,
            ClusterSplit = status.ClusterSplit,
            Application = status.Application,
            Problems = { status.Problems.Select(ToMessage) },
            Foundings = { status.Foundings.Select(founding => founding.ToMessage()) },
            Leaderless = { status.Leaderless.Select(ToMessage) },
            SupportsAssignedAuthority = status.SupportsAssignedAuthority,
            GrowingSpaces = { status.GrowingSpaces },
            GrowsConfigGroup = status.GrowsConfigGroup,
            Archive = status.Archive?.ToMessage(),
            Evidence = status.Evidence?.ToMessage(),
            Waits = { status.Waits.Select(wait => new Protos.ControlWait { Subject = (uint)wait.Subject, Id = wait.Id, Change = wait.Change, Reason = wait.Reason }) },
            ConfiguredGroups = { status.ConfiguredGroups.Select(group => group.Value) },
            Unlinked = { status.Unlinked.Select(node => node.Value) },
            GroupsStarted = (uint)status.GroupsStarted,
            GroupsToStart = (uint)status.GroupsToStart,
            GroupsSilent = (uint)status.GroupsSilent,
        };
        message.Groups.AddRange(status.Groups.Select(ToMessage));
        message.Nodes.AddRange(status.Nodes.Select(node => new Protos.ClusterNode { Node = node.Node.Value, Name = node.Name, Address = node.Address }));
        return message;
    }

    public static NodeStatus FromMessage(Protos.NodeStatus message) => new(
        new NodeId(message.Node),
        new ClusterId(message.Cluster),
        new ProcessRun(message.ProcessRun),
        message.Software,
        [.. message.Groups.Select(FromMessage)])
    {
        Nodes = [.. message.Nodes.Select(node => new ClusterNodeStatus(new NodeId(node.Node), node.Name, node.Address))],
        ConfigGroup = new GroupId(message.ConfigGroup),
        DiskShortage = message.DiskShortage,
        CannotStore = message.CannotStore,
        ClusterSplit = message.ClusterSplit,
        Application = message.Application,
        Problems = message.Problems.Count == 0 ? [] : [.. message.Problems.Select(FromMessage)],
        Foundings = message.Foundings.Count == 0 ? [] : [.. message.Foundings.Select(FoundingStatus.FromMessage)],
        Leaderless = message.Leaderless.Count == 0 ? [] : [.. message.Leaderless.Select(FromMessage)],
        SupportsAssignedAuthority = message.SupportsAssignedAuthority,
        GrowingSpaces = message.GrowingSpaces.Count == 0 ? [] : [.. message.GrowingSpaces],
        GrowsConfigGroup = message.GrowsConfigGroup,
        Archive = ArchiveStatus.FromMessage(message.Archive),
        Evidence = NodeEvidence.FromMessage(message.Evidence),
        Waits = message.Waits.Count == 0 ? [] : [.. message.Waits.Select(wait => new ControlWait((WaitSubject)wait.Subject, wait.Id, wait.Change, wait.Reason))],
        ConfiguredGroups = message.ConfiguredGroups.Count == 0 ? [] : [.. message.ConfiguredGroups.Select(group => new GroupId(group))],
        Unlinked = message.Unlinked.Count == 0 ? [] : [.. message.Unlinked.Select(node => new NodeId(node))],
        GroupsStarted = (int)Math.Min(message.GroupsStarted, int.MaxValue),
        GroupsToStart = (int)Math.Min(message.GroupsToStart, int.MaxValue),
        GroupsSilent = (int)Math.Min(message.GroupsSilent, int.MaxValue),
    };

    private static Protos.NodeProblem ToMessage(NodeProblem problem) => new()
    {
        Description = problem.Description,
        BlocksReadiness = problem.BlocksReadiness,
        FoundingConflict = problem.IsFoundingConflict,
        Clock = problem.IsOfClock,
        Unfitness = (uint)problem.Unfitness,
        Archive = problem.IsOfArchive,
        Stall = problem.Stall,
        Crashes = problem.IsOfCrashes,
        OfEntities = problem.OfEntities,
    };

    private static NodeProblem FromMessage(Protos.NodeProblem message) =>
        new(message.Description, message.BlocksReadiness)
        {
            IsFoundingConflict = message.FoundingConflict,
            IsOfClock = message.Clock,
            Unfitness = (FitnessLevel)message.Unfitness,
            IsOfArchive = message.Archive,
            Stall = message.Stall,
            IsOfCrashes = message.Crashes,
            OfEntities = message.OfEntities,
        };

    private static Protos.GroupStatus ToMessage(GroupStatus status)
    {
        var message = new Protos.GroupStatus
        {
            Group = status.Group.Value,
            Incarnation = status.Incarnation.Value,
            Name = status.Name,
            ConfigEpoch = status.ConfigEpoch.Value,
            LeaderEpoch = status.LeaderEpoch.Value,
            LeaderReplica = status.LeaderReplica.Value,
            LeaderNode = status.LeaderNode.Value,
            LeaderAddress = status.LeaderAddress,
            Configuration = status.Configuration is { } configuration ? ConfigurationMapping.ToMessage(configuration) : null,
            ConfigurationCommitted = status.IsConfigurationCommitted,
            HighestReplicaHere = status.HighestReplicaHere.Value,
            Ownership = status.Ownership is { } ownership ? HandoffMapping.ToMessage(ownership) : null,
            SizeBytes = status.SizeBytes,
            StateBytes = status.StateBytes,
            QuotaReached = status.QuotaReached,
            Assignment = AssignmentMapping.ToMessage(status.Assignment),
            Obstacle = status.Obstacle,
            Activity = status.Activity?.ToMessage(),
            Fitness = (uint)status.Fitness,
            Divergence = status.Divergence,
            Warnings = { status.Warnings },
            BacklogNotices = { status.BacklogNotices },
            Drain = (uint)status.Drain,
            Evidence = status.Evidence?.ToMessage(),
            Design = { status.Design ?? [] },
            MachineVersion = status.MachineVersion,
            SupportedMachineVersion = status.SupportedMachineVersion,
        };
        message.Replicas.AddRange(status.Replicas.Select(ToMessage));
        message.Transactions.AddRange(status.Transactions.Select(TransactionMapping.ToMessage));
        return message;
    }

    private static GroupStatus FromMessage(Protos.GroupStatus message) => new(
        new GroupId(message.Group),
        new GroupIncarnation(message.Incarnation),
        message.Name,
        new ConfigEpoch(message.ConfigEpoch),
        new LeaderEpoch(message.LeaderEpoch),
        new ReplicaId(message.LeaderReplica),
        new NodeId(message.LeaderNode),
        message.LeaderAddress,
        [.. message.Replicas.Select(FromMessage)])
    {
        Configuration = ConfigurationMapping.TryFromMessage(message.Configuration, out GroupConfiguration? configuration, out _) ? configuration : null,
        IsConfigurationCommitted = message.ConfigurationCommitted,
        HighestReplicaHere = new ReplicaId(message.HighestReplicaHere),
        Ownership = HandoffMapping.TryFromMessage(message.Ownership, out KeyOwnership? ownership, out _) ? ownership : null,
        SizeBytes = message.SizeBytes,
        StateBytes = message.StateBytes,
        QuotaReached = message.QuotaReached,
        Assignment = AssignmentMapping.FromMessage(message.Assignment),
        Obstacle = message.Obstacle,
        Activity = GroupActivity.FromMessage(message.Activity),
        Fitness = (ReplicaFitness)message.Fitness,
        Divergence = message.Divergence,
        Warnings = message.Warnings.Count == 0 ? [] : [.. message.Warnings],
        BacklogNotices = message.BacklogNotices.Count == 0 ? [] : [.. message.BacklogNotices],
        Drain = (DrainRule)message.Drain,
        Evidence = ReplicaEvidence.FromMessage(message.Evidence),
        Design = message.Design.Count == 0 ? null : message.Design,
        MachineVersion = message.MachineVersion,
        SupportedMachineVersion = message.SupportedMachineVersion,
        Transactions = [.. message.Transactions.Select(TransactionMapping.FromMessage)],
    };

    private static Protos.ReplicaStatus ToMessage(ReplicaStatus status)
    {
        var message = new Protos.ReplicaStatus
        {
            Replica = status.Replica.Value,
            Node = status.Node.Value,
            Role = (Protos.ReplicaStatus.Types.Role)status.Role,
            Local = status.IsLocal,
            Appended = status.Appended.Value,
            Durable = status.Durable.Value,
            Applied = status.Applied.Value,
            Committed = status.Committed.Value,
            TrimmedThrough = status.TrimmedThrough.Value,
            StableRead = status.StableRead.Value,
            LagEntries = status.LagEntries,
            StoppedBecause = status.StoppedBecause,
            TailEpoch = status.TailEpoch.Value,
        };
        if (status.StateHash is { } hash)
        {
            message.StateHash = new Protos.ReplicaStatus.Types.StateHash { Value = hash.Value, AtIndex = hash.At.Value };
        }

        return message;
    }

    private static ReplicaStatus FromMessage(Protos.ReplicaStatus message) => new(
        new ReplicaId(message.Replica),
        new NodeId(message.Node),
        Enum.IsDefined((ReplicaRole)message.Role) ? (ReplicaRole)message.Role : ReplicaRole.Unknown,
        message.Local,
        new LogIndex(message.Appended),
        new LogIndex(message.Durable),
        new LogIndex(message.Applied),
        new LogIndex(message.Committed),
        new LogIndex(message.TrimmedThrough),
        new LogIndex(message.StableRead),
        message.LagEntries,
        message.StateHash is { } hash ? new AppliedStateHash(hash.Value, new LogIndex(hash.AtIndex)) : null,
        message.StoppedBecause)
    {
        TailEpoch = new LeaderEpoch(message.TailEpoch),
    };
}
