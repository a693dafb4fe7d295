using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;

namespace ActorPhysics.Nodes.Replicas.Founding;

/// <summary>
/// A founding configuration in the words of the settings, whatever order they list things in. Replicas compare hashes of this text, so it is part
/// of the wire format and must not be reworded.
/// </summary>
internal static class FoundingText
{
    public static string Of(GroupConfiguration founding) =>
        $"members = [{string.Join(", ", founding.Members.Select(member => member.Node.Value))}], quorum = {Of(founding.Quorums.Rule)}, "
        + $"failure-model = {founding.FailureModel}";

    private static string Of(QuorumRule rule) => rule switch
    {
        MajorityRule => "majority",
        AssignedRule assigned => $"in-sync set (authority = assigned, min-in-sync = {assigned.MinInSync})",
        FlexibleRule flexible => $"flexible ({Sizes(flexible.ElectionSize, flexible.CommitSize)})",
        WeightedRule weighted => $"weighted ({Sizes(weighted.ElectionWeight, weighted.CommitWeight)}, "
            + $"weights {string.Join(' ', weighted.Voters.OrderBy(voter => voter.Replica).Select(voter => voter.Weight))})",
        FailureDomainRule domains => $"domains ({Sizes(domains.ElectionDomains, domains.CommitDomains)}, zones {Zones(domains)})",
        _ => "other",
    };

    private static string Sizes(int? election, int? commit) => $"election {(object?)election ?? "majority"}, commit {(object?)commit ?? "majority"}";

    // Only who shares a zone matters, so a zone can be renamed.
    private static string Zones(FailureDomainRule rule) => string.Join(
        ' ', rule.Voters.OrderBy(voter => voter.Replica).GroupBy(voter => voter.Domain, voter => voter.Replica.Value).Select(zone => string.Join('+', zone)));
}
