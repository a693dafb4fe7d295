using System.Collections.Immutable;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>A node cannot start as configured. The message is one sentence for the operator.</summary>
public sealed class NodeStartException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>What a group is in the protocol's terms. Every node derives the same from the same settings.</summary>
internal static class GroupPlan
{
    /// <summary>The cluster's number in handshakes, derived from its name.</summary>
    public static ClusterId ClusterOf(ClusterSettings cluster) => new(GroupFounding.NumberOf($"cluster:{cluster.Id}"));

    /// <summary>The founding configuration of a group: each member node holds the replica of its own number.</summary>
    /// <exception cref="NodeStartException">Its quorums do not intersect, or its parts contradict each other; the message has the counterexample.</exception>
    public static GroupConfiguration FoundingOf(NodeOptions options, GroupSettings group)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(group);
        ImmutableArray<NodeId> nodes = options.MembersOf(group);
        FailureModel model = (group with { Members = nodes }).ToFailureModel();
        QuorumRule rule = group.IsByzantine ? new ByzantineRule([.. nodes.Select(GroupFounding.ReplicaOn)], model.ByzantineFaults)
            : group.IsAssigned() ? new AssignedRule([.. nodes.Select(GroupFounding.ReplicaOn)], group.MinInSync) : group.Quorum.ToRule(nodes, GroupFounding.ReplicaOn);
        if (QuorumSystem.TryCreate(rule, model, out QuorumRefusal? refusal) is not { } quorums)
        {
            throw new NodeStartException(DesignPoint.CommitRules.Refusal($"group '{group.Name}' cannot have such quorums: {refusal!.Explanation}"));
        }

        return GroupFounding.TryFound(options.Cluster.Id, group.Id, group.Name, nodes, quorums, model, out string? complaint)
            ?? throw new NodeStartException(DesignPoint.Membership.Refusal($"group '{group.Name}' cannot be founded: {complaint}"));
    }

    internal static ReplicaSettings SettingsOf(NodeOptions options, string group, string machine, KeysAtBirth? keys, MachineCatalog machines, ReplicaId self)
    {
        StateMachineDefinition definition = machines.Find(machine, keys, out string? complaint)
            ?? throw new NodeStartException($"group '{group}' cannot be hosted: {complaint}");
        LineOptions line = LineOptionsOf(options) with { SeedsFromSnapshot = !definition.IsBuiltIn };
        return new ReplicaSettings(self, definition, SessionLimitsOf(options), line, IntakeOf(options), options.Snapshots.Keep, keys)
        {
            UnrecordedSessions = options.UnrecordedSessions,
            ResultCheck = ResultCheckOf(options, definition),
            SnapshotEveryApplyTime = options.Snapshots.EveryApplyTime,
            MaxHeldLogBytes = options.Archive.IsOn ? options.Archive.MaxHeldLogBytes : 0,
        };
    }

    internal static ResultCheckSettings? ResultCheckOf(NodeOptions options, StateMachineDefinition machine) =>
        machine.IsBuiltIn || options.ResultCheck.Mode == ResultCheckMode.Off ? null : new(Halts: options.ResultCheck.Mode == ResultCheckMode.Halt, options.ResultCheck.Delay);

    internal static SessionLimits SessionLimitsOf(NodeOptions options) => new()
    {
        MaxSessions = options.Protocol.Session.MaxSessions,
        WindowCommands = options.Protocol.Session.Window,
        IdleTimeoutMs = (ulong)options.Protocol.Session.Timeout.TotalMilliseconds,
        MaxRetainedBytesPerSession = options.Protocol.Session.MaxRetainedBytesPerSession,
        MaxRetainedBytes = options.Protocol.Session.MaxRetainedBytes,
        MaxResultBytes = options.Limits.MaxResultBytes,
    };

    internal static IntakeBounds IntakeOf(NodeOptions options) => new(options.Limits.MaxWaitingRequests, options.Protocol.MaxBatchBytes, options.Protocol.MaxBatchCommands);

    internal static LineOptions LineOptionsOf(NodeOptions options)
    {
        ProtocolSettings protocol = options.Protocol;
        var line = new LineOptions
        {
            HeartbeatInterval = protocol.HeartbeatInterval,
            ElectionTimeoutMinimum = protocol.ElectionTimeout.Min,
            ElectionTimeoutMaximum = protocol.ElectionTimeout.Max,
            LeaseDuration = protocol.Lease.Duration,
            LeaseReads = protocol.Lease.Enabled,
            ClockDrift = protocol.Lease.MaxClockDrift,
            AlignsHeartbeats = true,
            QuiesceAfter = protocol.Quiescence.Enabled ? protocol.Quiescence.After : null,
            WakeSpread = protocol.Quiescence.WakeSpreadPerGroup * options.Groups.Length,
            MaximumBatchBytes = Math.Min(protocol.MaxAppendBytes, options.Transport.MaxFrameBytes / 2),
            MaximumBatchEntries = protocol.MaxAppendEntries,
            MaximumInFlightBatches = protocol.MaxInflightAppends,
            MaximumInFlightBytes = protocol.MaxInflightBytes,
            MaximumUncommittedBytes = protocol.MaxUncommittedBytes,
            MaximumUncommittedCommands = protocol.MaxUncommittedCommands,
            MaximumApplyEntries = protocol.MaxApplyEntries,
            SnapshotEveryBytes = options.Snapshots.EveryLogBytes,
            SnapshotEveryEntries = options.Snapshots.EveryEntries ?? long.MaxValue,
            SnapshotChunkBytes = Math.Min(options.Snapshots.ChunkBytes, options.Transport.MaxFrameBytes / 2),
        };
        return line.Validate() is { } wrong ? throw new NodeStartException($"the protocol cannot run as configured: {wrong}") : line;
    }
}
