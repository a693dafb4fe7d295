using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Core.Assignments;

/// <summary>A replica that has durably promised an epoch asks to be its primary.</summary>
/// <param name="Voters">The in-sync set, if this is the group's first primary.</param>
/// <param name="Suspect">The former primary if it does not answer: it leaves the set.</param>
internal sealed record ClaimPrimary(
    GroupId Group, GroupIncarnation Incarnation, LeaderEpoch Epoch, ReplicaId Claimant, LogPosition Tail, ImmutableArray<ReplicaId> Voters, ReplicaId Suspect) : ConfigCommand;

/// <summary>The primary's compare-and-set: <paramref name="Next"/> replaces the version before it.</summary>
internal sealed record ChangeInSync(Assignment Next) : ConfigCommand;

internal sealed record AskAssignment(GroupId Group, GroupIncarnation Incarnation) : ConfigQuery;

internal sealed record AssignmentAnswer(Assignment Assignment) : ConfigAnswer;
