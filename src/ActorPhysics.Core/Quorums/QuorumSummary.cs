namespace ActorPhysics.Core.Quorums;

/// <summary>A valid quorum rule in the terms that an operator asks about.</summary>
public static class QuorumSummary
{
    /// <summary>How many voters may fail, whichever they are, while the rest can elect and commit.</summary>
    public static int Tolerance(QuorumRule rule) => rule switch
    {
        MajorityRule majority => (majority.Voters.Length - 1) / 2,
        FlexibleRule flexible => flexible.Voters.Length - Math.Max(flexible.ElectionSize, flexible.CommitSize),
        WeightedRule weighted => Enumerable.Range(1, weighted.Voters.Length)
            .Count(failed => weighted.Voters.Select(voter => voter.Weight).OrderDescending().Skip(failed).Sum() >= Math.Max(weighted.ElectionWeight, weighted.CommitWeight)),
        FailureDomainRule zoned => zoned.Voters.CountBy(voter => voter.Domain).Select(zone => (zone.Value + 1) / 2).Order()
            .SkipLast(Math.Max(Zones(zoned, QuorumPhase.Election), Zones(zoned, QuorumPhase.Commit)) - 1).Sum() - 1,
        AssignedRule assigned => Math.Max(0, assigned.Voters.Length - assigned.MinInSync),
        JointRule joint => Math.Min(Tolerance(joint.Old), Tolerance(joint.New)),
        ByzantineRule byzantine => byzantine.Faults,
        _ => 0,
    };

    /// <summary>What a phase needs, such as "a majority (2 of 3 voters)".</summary>
    public static string Describe(QuorumRule rule, QuorumPhase phase) => rule switch
    {
        MajorityRule majority => $"a majority ({(majority.Voters.Length / 2) + 1} of {majority.Voters.Length} voters)",
        FlexibleRule flexible => $"a flexible quorum ({(phase == QuorumPhase.Election ? flexible.ElectionSize : flexible.CommitSize)} of {flexible.Voters.Length} voters)",
        WeightedRule weighted => $"a weighted quorum (weight {(phase == QuorumPhase.Election ? weighted.ElectionWeight : weighted.CommitWeight)} of {weighted.Voters.Sum(voter => voter.Weight)})",
        FailureDomainRule zoned => $"a majority in each of {Zones(zoned, phase)} zones",
        AssignedRule or JointRule { New: AssignedRule } => phase == QuorumPhase.Election ? "the config group" : "every member of the in-sync set",
        JointRule joint => $"{Describe(joint.Old, phase)} of the old members and {Describe(joint.New, phase)} of the new",
        _ => "a Byzantine quorum",
    };

    private static int Zones(FailureDomainRule rule, QuorumPhase phase) =>
        (phase == QuorumPhase.Election ? rule.ElectionDomains : rule.CommitDomains) ?? ((rule.Voters.DistinctBy(voter => voter.Domain).Count() / 2) + 1);
}
