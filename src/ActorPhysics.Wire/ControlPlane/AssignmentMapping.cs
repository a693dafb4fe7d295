using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Wire.Certificates;

namespace ActorPhysics.Wire.ControlPlane;

/// <summary>Assignments and claims between their types and their messages.</summary>
internal static class AssignmentMapping
{
    [return: NotNullIfNotNull(nameof(assignment))]
    public static Protos.Assignment? ToMessage(Assignment? assignment) => assignment is null ? null : new()
    {
        Group = assignment.Group.Value,
        Incarnation = assignment.Incarnation.Value,
        Version = assignment.Version,
        Epoch = assignment.Epoch.Value,
        Primary = assignment.Primary.Value,
        InSync = { assignment.InSync.Select(member => member.Value) },
        Floor = EvidenceMapping.ToMessage(assignment.Floor),
    };

    [return: NotNullIfNotNull(nameof(message))]
    public static Assignment? FromMessage(Protos.Assignment? message) => message is null ? null : new(
        new GroupId(message.Group), new GroupIncarnation(message.Incarnation), message.Version, new LeaderEpoch(message.Epoch), new ReplicaId(message.Primary),
        Replicas(message.InSync), EvidenceMapping.FromMessage(message.Floor));

    public static Protos.Config.ClaimPrimary ToMessage(ClaimPrimary claim) => new()
    {
        Group = claim.Group.Value,
        Incarnation = claim.Incarnation.Value,
        Epoch = claim.Epoch.Value,
        Claimant = claim.Claimant.Value,
        Tail = EvidenceMapping.ToMessage(claim.Tail),
        Voters = { claim.Voters.Select(voter => voter.Value) },
        Suspect = claim.Suspect.Value,
    };

    public static ClaimPrimary FromMessage(Protos.Config.ClaimPrimary message, ConfigReading reading) => new(
        reading.Group(message.Group), new GroupIncarnation(message.Incarnation), new LeaderEpoch(message.Epoch), new ReplicaId(message.Claimant),
        EvidenceMapping.FromMessage(message.Tail), Replicas(message.Voters), new ReplicaId(message.Suspect));

    private static ImmutableArray<ReplicaId> Replicas(IEnumerable<ulong> ids) => [.. ids.Distinct().Order().Select(id => new ReplicaId(id))];
}
