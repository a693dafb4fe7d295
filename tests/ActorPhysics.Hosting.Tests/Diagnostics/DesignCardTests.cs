using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Quorums;

namespace ActorPhysics.Hosting.Tests.Diagnostics;

public sealed class DesignCardTests
{
    [Fact]
    public void The_tolerance_is_one_less_than_the_fewest_failures_that_break_a_quorum()
    {
        ReplicaId[] ids = [.. Enumerable.Range(1, 8).Select(id => new ReplicaId((ulong)id))];
        QuorumRule[] rules =
        [
            new MajorityRule([.. ids]),
            new FlexibleRule([.. ids], 7, 2),
            new WeightedRule([.. ids.Select(id => new WeightedVoter(id, (int)id.Value))], 21, 16),
            new FailureDomainRule([.. ids.Select(id => new PlacedVoter(id, new(id.Value % 3)))]),
            new JointRule(new MajorityRule([.. ids[..3]]), new MajorityRule([.. ids[3..]])),
        ];
        Assert.All(rules, rule =>
        {
            var quorums = QuorumSystem.Create(rule);
            int mostStuck = Enumerable.Range(0, 1 << ids.Length).Select(bits => new MemberSet((ulong)bits))
                .Where(alive => !quorums.IsElectionQuorum(alive) || !quorums.IsCommitQuorum(alive)).Max(alive => alive.Count);
            Assert.Equal(ids.Length - mostStuck - 1, QuorumSummary.Tolerance(rule));
        });
    }
}
