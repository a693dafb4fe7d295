using ActorPhysics.Checking.Diagnosis;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Nodes.Monitoring;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;
using MemberEvidence = ActorPhysics.Wire.Protos.Bft.MemberEvidence;

namespace ActorPhysics.Nodes.Diagnostics;

/// <summary>Trouble in Byzantine groups. A report may be a lie, so a member is accused only by its own signatures.</summary>
internal static class BftRules
{
    public static bool AppliesTo(GroupView group) => group.Replicas.Any(replica => replica.Group.Configuration?.FailureModel is Byzantine);

    public static string Describe(Equivocation proof)
    {
        Statement first = proof.First.Statement;
        return $"{proof.First.Author} signed two conflicting {first.Kind.ToString().ToLowerInvariant()} votes for index {first.Index} in view {first.View}: "
            + $"for block {first.Digest} and for block {proof.Second.Statement.Digest}";
    }

    public static IEnumerable<Suspicion> Check(GroupView group)
    {
        (LocalReplica Replica, MemberEvidence Evidence)[] members =
        [
            .. group.Replicas.DistinctBy(replica => replica.Node.Node)
                .SelectMany(replica => (replica.Node.Evidence?.Byzantine ?? []).Where(each => each.Group == group.Id.Value).Take(1).Select(each => (replica, each))),
        ];
        return Equivocations(group, [.. members.Select(member => member.Evidence)]).Concat(members.SelectMany(member => Check(member.Replica, member.Evidence)));
    }

    private static IEnumerable<Suspicion> Equivocations(GroupView group, MemberEvidence[] reports)
    {
        KeyValuePair<string, int>[] told = [.. reports.CountBy(report => report.PublicKeys, StringComparer.Ordinal).OrderByDescending(keys => keys.Value)];
        if (told.Length > 1)
        {
            yield return new Finding("Keys differ", group.Id, "the members report different public keys", "Give all the same public-keys file. 'actorphysics describe' shows each one's fingerprint.").AtOnce();
        }

        if (told is not [var most, ..] || !reports.Any(report => report.Equivocations.Count > 0) || GroupKeys.TryParse(most.Key)?.Rules is not { } rules || most.Value < rules.WeakQuorumSize)
        {
            yield break;
        }

        rules = rules.With(reports.SelectMany(report => report.KeyChanges).Select(change => BftCodec.DecodeEntry(change.Span)).OfType<CommittedBlock>());
        IEnumerable<Equivocation> proofs = reports.SelectMany(report => report.Equivocations.Take(rules.Members.Length)).Select(BftCodec.FromMessage).OfType<Equivocation>();
        foreach (Equivocation proof in proofs.Where(rules.Accuses).DistinctBy(proof => proof.First.Author))
        {
            yield return new Finding("Equivocation", group.Id, Describe(proof),
                $"That member is compromised, runs twice, or ran from an old copy of its data. The group tolerates {rules.Faults} faulty member(s). Stop it, and use 'actorphysics keys replace'.").AtOnce();
        }
    }

    private static IEnumerable<Suspicion> Check(LocalReplica replica, MemberEvidence evidence)
    {
        var (group, node) = (replica.Group.Group, replica.Node.Node);
        if (evidence.Barred)
        {
            yield return new Finding("Member needs a new key", group, $"{node} does not vote, so the group tolerates one fault less",
                $"Make a key with 'actorphysics keys new', run 'actorphysics keys replace --member {node.Value}', "
                    + $"and restart {node} with that key. See docs/engine/byzantine.md.").AtOnce();
        }

        if (replica.Group.Divergence.Length > 0)
        {
            yield return Finding.Of(Symptom.StatesDiverged, group, replica.Group.Divergence).AtOnce();
        }
        else if (evidence.UncertifiedCheckpoints >= CheckpointVotes.MaxPending)
        {
            yield return new Finding("Checkpoints not certified", group, $"no quorum has signed the last snapshots of {node}, so its log grows",
                "Members need the same snapshot settings and machine version, and a Capture that writes equal states as equal bytes.").IfLasting(node, replica.Status.TrimmedThrough);
        }

        if (evidence.WaitingRequests > 0)
        {
            yield return new Finding("Requests wait", group, $"{node} holds requests, and commits nothing after index {replica.Status.Committed}",
                "Check that a quorum runs, that the members' clocks agree, and that all list the same clients.").IfLasting(node, replica.Status.Committed);
        }

        if (replica.Group.Activity is { } activity && activity.EffectsOwed > 0)
        {
            yield return new Finding("Effects not delivered", group, $"the machine has emitted effects, and {BftRefusals.Effects}",
                "Commands are refused once the outbox is full. Let a client act on the signed results instead.").AtOnce();
        }
    }
}
