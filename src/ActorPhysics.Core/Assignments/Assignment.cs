using System.Collections.Immutable;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Assignments;

/// <summary>What the config group has decided for one incarnation of a primary-backup group (docs/design/primary-backup.md).</summary>
/// <param name="Version">Rises with every change; 0 before the first primary.</param>
/// <param name="InSync">In ascending order, with the primary; empty once a forced recovery has ended the incarnation. Invariant: each of them durably holds every committed entry.</param>
/// <param name="Floor">Every in-sync member holds the log through here, so one with less has lost its data. It is never above what may be committed, and nothing commits until it is set.</param>
public sealed record Assignment(
    GroupId Group, GroupIncarnation Incarnation, ulong Version, LeaderEpoch Epoch, ReplicaId Primary, ImmutableArray<ReplicaId> InSync, LogPosition Floor)
{
    public bool Equals(Assignment? other) =>
        other is not null && Group == other.Group && Incarnation == other.Incarnation && Version == other.Version && Epoch == other.Epoch
        && Primary == other.Primary && Floor == other.Floor && Sequences.Equal(InSync, other.InSync);

    public override int GetHashCode() => Sequences.Hash(Group.Value, Version);

    public override string ToString() => $"epoch {Epoch.Value}, primary {Primary}, in-sync set {{{string.Join(", ", InSync)}}}";

    /// <summary>Whether a replica whose log ends there may become primary.</summary>
    internal bool IsEligible(ReplicaId replica, LogPosition tail) => Version == 0 || (InSync.Contains(replica) && tail >= Floor);

    internal bool Names(ReplicaId primary, LeaderEpoch epoch) => Primary == primary && Epoch == epoch;
}
