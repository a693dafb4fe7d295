using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Sessions;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>What a replica is, as configured.</summary>
/// <param name="KeptSnapshots">How many state snapshots stay on disk; at least 2, because the log is trimmed to the one before the newest.</param>
/// <param name="Keys">The keys that the group was born with, as its charter says; null for a group outside of any space.</param>
internal sealed record ReplicaSettings(
    ReplicaId Self,
    StateMachineDefinition Machine,
    SessionLimits Sessions,
    LineOptions Options,
    IntakeBounds Intake,
    int KeptSnapshots,
    KeysAtBirth? Keys = null)
{
    /// <summary>The limits under which release 0.1.0, which did not store them, wrote its log; null if they are <see cref="Sessions"/>.</summary>
    internal SessionLimits? UnrecordedSessions { get; init; }

    /// <summary>Null: no quotas and no early compaction.</summary>
    internal INodeCapacity? Capacity { get; init; }

    /// <summary>Null: the replica neither logs nor checks digests of results.</summary>
    internal Results.ResultCheckSettings? ResultCheck { get; init; }

    /// <summary>Null: the whole log stays in memory.</summary>
    internal LogCache? LogCache { get; init; }

    /// <summary>A state on disk gets a checkpoint when applying has taken this long since the last one; null for no such limit.</summary>
    internal TimeSpan? SnapshotEveryApplyTime { get; init; }

    /// <summary>The size up to which the log keeps entries that the archive lacks; 0 without an archive.</summary>
    internal long MaxHeldLogBytes { get; init; }
}
