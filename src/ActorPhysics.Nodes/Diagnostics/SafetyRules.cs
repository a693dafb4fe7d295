using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Finds contradictions among a group's replicas. Each rule holds between reports from different moments, so elections and load cannot trigger it.</summary>
internal static class SafetyRules
{
    // A replica may also stop for its machine or its disk, which fits no failure class.
    private static readonly string[] ProtocolInvariants =
    [
        InvariantNames.ElectionSafety, InvariantNames.LogMatching, InvariantNames.LeaderCompleteness, InvariantNames.TrunkMonotonicity, InvariantNames.BoundaryLattice,
        InvariantNames.CertificateValidity, InvariantNames.TrimSafety, InvariantNames.QuorumIntersection, InvariantNames.MembershipSafety,
        InvariantNames.ExternalizationOnce, InvariantNames.EpochFencing, InvariantNames.ReadFreshness, "ReadFrontier", "JournalOrder", "LogContiguity",
    ];

    public static IEnumerable<Suspicion> Check(GroupView group)
    {
        (LocalReplica One, LocalReplica Other)[] pairs =
        [
            .. from one in @group.Replicas from other in @group.Replicas where one.Group.Incarnation == other.Group.Incarnation select (one, other),
        ];
        List<Evidence> evidence =
        [
            .. group.Replicas.SelectMany(SkippedJoints),
            .. pairs.SelectMany(pair => RivalLeaders(pair.One, pair.Other)),
            .. pairs.SelectMany(pair => Contradictions(pair.One, pair.Other)),
            .. group.Replicas.SelectMany(BrokenInvariants),
        ];

        // The nodes know since when.
        if ((group.Replicas.Select(replica => replica.Group.Divergence).FirstOrDefault(text => text.Length > 0) ?? StateDifference.In(group)?.ToString()) is { } divergence)
        {
            evidence.Add(Seen(Symptom.StatesDiverged, divergence));
        }

        if (Diagnosis.Of(evidence) is { } diagnosis)
        {
            yield return Finding.Of(diagnosis, group.Id).AtOnce();
        }

        if (group.Leaders.DistinctBy(leader => leader.Group.Incarnation).ToArray() is [var first, var second, ..])
        {
            yield return Finding.Of(Symptom.QuorumsApart, group.Id, $"{first.Status.Node} and {second.Status.Node} each lead an incarnation of the group with a quorum of its own").IfLasting();
        }
    }

    private static IEnumerable<Evidence> RivalLeaders(LocalReplica one, LocalReplica other) =>
        from mine in one.Evidence.Leaders
        from theirs in other.Evidence.Leaders
        where mine.Epoch == theirs.Epoch && mine.Leader != theirs.Leader
        select Seen(Symptom.TwoLeadersInOneEpoch, $"epoch {mine.Epoch.Value} had two leaders: {one.Status.Node} knew {mine.Leader}, and {other.Status.Node} knew {theirs.Leader}");

    private static IEnumerable<Evidence> Contradictions(LocalReplica one, LocalReplica other)
    {
        (ReplicaStatus a, ReplicaStatus b) = (one.Status, other.Status);
        bool mustHoldTrunk = a.Role == ReplicaRole.Leader && one.Group.LeaderEpoch > other.Group.LeaderEpoch;
        LogIndex? fork = null;

        // Two logs can begin to differ, or to agree again, only where an epoch begins.
        foreach (LogIndex index in one.Evidence.Runs.Runs.Concat(other.Evidence.Runs.Runs).Select(run => run.First).Where(index => index <= a.Appended && index <= b.Appended).Order())
        {
            if (one.Evidence.Runs.EpochAt(index) is not { } mine || other.Evidence.Runs.EpochAt(index) is not { } theirs)
            {
                continue;
            }

            if (mine == theirs && fork is not null)
            {
                yield return Seen(Symptom.LogsDisagree, $"the logs of {a.Node} and {b.Node} share entry {new LogPosition(mine, index)} and differ before it, at index {fork}");
            }
            else if (mine != theirs && index <= b.Committed && (index <= a.Committed || mustHoldTrunk))
            {
                yield return Seen(Symptom.TrunkRewritten, $"{b.Node} committed index {index} with an entry of epoch {theirs.Value}, and the trunk of {a.Node} has one of epoch {mine.Value} there");
            }

            fork ??= mine == theirs ? null : index;
        }

        if (mustHoldTrunk && a.Appended < b.Committed)
        {
            yield return Seen(Symptom.CommittedNotDurable, $"{b.Node} committed through index {b.Committed}, and the log of the later leader {a.Node} ends at {a.Appended}");
        }
    }

    private static IEnumerable<Evidence> SkippedJoints(LocalReplica replica) => replica.Evidence.Configurations.Zip(replica.Evidence.Configurations.Skip(1))
        .Where(step => SkipsJoint(step.First, step.Second))
        .Select(step => Seen(Symptom.QuorumsApart,
            $"the log of {replica.Status.Node} goes from {step.First.Quorums} to {step.Second.Quorums} in configuration {step.Second.Epoch.Value}, without a joint configuration"));

    private static bool SkipsJoint(GroupConfiguration before, GroupConfiguration after) =>
        before.Incarnation == after.Incarnation && before.Epoch.Next == after.Epoch
        && before.Quorums.Rule is not JointRule && after.Quorums.Rule is not JointRule && !before.Quorums.Members.Order().SequenceEqual(after.Quorums.Members.Order());

    private static IEnumerable<Evidence> BrokenInvariants(LocalReplica replica) => replica.Outage is null ? [] : ProtocolInvariants
        .Where(name => replica.Status.StoppedBecause.Contains($"Invariant {name} is broken", StringComparison.Ordinal))
        .Select(name => new Evidence(Symptom.InvariantThrown, name, $"the replica on {replica.Status.Node} {replica.Outage}", default));

    private static Evidence Seen(Symptom symptom, string detail) => new(symptom, "", detail, default);
}
