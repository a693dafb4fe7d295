using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>Two voters and a witness, of which replica 1 is to begin the group anew: its log ends at (2,5).</summary>
public sealed class QuorumProbeTests
{
    private static readonly GroupConfiguration Configuration = GroupConfiguration.Create(
        new GroupId(1),
        new GroupIncarnation(1),
        ConfigEpoch.Founding,
        [Member(1, MemberRole.Voter), Member(2, MemberRole.Voter), Member(3, MemberRole.Witness), Member(4, MemberRole.Learner)],
        QuorumSystem.Majority(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)),
        CrashRecovery.Instance);

    private static readonly LineStatus Survivor = new(
        Configuration.Group, Configuration.Incarnation, new ReplicaId(1), default, LineRole.PreCandidate, Configuration, new LeaderEpoch(3), ReplicaId.None,
        default, new LogPosition(new LeaderEpoch(2), new LogIndex(5)), RetainedBytes: 0, Damage: null, Peers: []);

    [Theory]
    [InlineData(2, ReplicaRole.Follower, 1, 9, true)]
    [InlineData(2, ReplicaRole.Candidate, 2, 6, true)]
    [InlineData(2, ReplicaRole.Starting, 0, 0, true)]
    [InlineData(2, ReplicaRole.Learner, 2, 4, true)]
    [InlineData(2, ReplicaRole.Repairing, 2, 5, false)]
    [InlineData(2, ReplicaRole.Stopped, 2, 5, false)]
    [InlineData(2, ReplicaRole.Retired, 2, 5, false)]
    [InlineData(3, ReplicaRole.Witness, 2, 5, true)]
    [InlineData(3, ReplicaRole.Witness, 2, 6, false)]
    [InlineData(4, ReplicaRole.Learner, 2, 5, false)]
    [InlineData(9, ReplicaRole.Leader, 4, 1, true)]
    public void A_group_goes_on_by_itself_when_somebody_leads_or_can_be_elected(ulong other, ReplicaRole role, ulong epoch, ulong index, bool goesOn)
    {
        Assert.Equal(goesOn, QuorumProbe.WhyItGoesOn(Survivor, [Answer(other, role, epoch, index)]) is not null);
        Assert.Null(QuorumProbe.WhyItGoesOn(Survivor, []));
    }

    [Fact]
    public void Who_can_be_elected_but_commit_nothing_does_not_save_the_group()
    {
        GroupConfiguration all = With(Flexible(election: 2, commit: 3), [Member(1, MemberRole.Voter), Member(2, MemberRole.Voter), Member(3, MemberRole.Voter)]);
        LineStatus survivor = Survivor with { Configuration = all };

        Assert.Null(QuorumProbe.WhyItGoesOn(survivor, [Answer(2, ReplicaRole.Follower, 2, 5)]));
        Assert.NotNull(QuorumProbe.WhyItGoesOn(survivor, [Answer(2, ReplicaRole.Follower, 2, 5), Answer(3, ReplicaRole.Follower, 2, 5)]));
    }

    [Fact]
    public void Others_may_elect_each_other_by_the_configuration_that_they_know()
    {
        GroupConfiguration next = With(
            QuorumSystem.Majority(new ReplicaId(1), new ReplicaId(5), new ReplicaId(6)), [Member(1, MemberRole.Voter), Member(5, MemberRole.Voter), Member(6, MemberRole.Voter)]);
        LineStatus survivor = Survivor with { Configuration = next };
        GroupStatus[] others = [Answer(2, ReplicaRole.Follower, 2, 4), Answer(3, ReplicaRole.Witness, 2, 4)];

        Assert.Null(QuorumProbe.WhyItGoesOn(survivor, [.. others.Select(other => other with { Configuration = next })]));
        Assert.NotNull(QuorumProbe.WhyItGoesOn(survivor, [.. others.Select(other => other with { Configuration = Configuration })]));
    }

    [Fact]
    public void An_empty_founder_that_is_a_quorum_by_itself_does_not_save_the_group()
    {
        GroupConfiguration founding = With(QuorumSystem.Majority(new ReplicaId(9)), [Member(9, MemberRole.Voter)]);

        Assert.Null(QuorumProbe.WhyItGoesOn(Survivor, [Answer(9, ReplicaRole.PreCandidate, 0, 0) with { Configuration = founding }]));
    }

    private static GroupStatus Answer(ulong replica, ReplicaRole role, ulong epoch, ulong index) => new(
        Configuration.Group, Configuration.Incarnation, "main", default, default, ReplicaId.None, default, "",
        [
            new ReplicaStatus(
                new ReplicaId(replica), new NodeId(replica), role, IsLocal: true, new LogIndex(index), default, default, default, default, default, LagEntries: 0, StateHash: null, StoppedBecause: "")
            {
                TailEpoch = new LeaderEpoch(epoch),
            },
        ]);

    private static GroupConfiguration With(QuorumSystem quorums, ImmutableArray<Member> members) => GroupConfiguration.Create(
        Configuration.Group, Configuration.Incarnation, ConfigEpoch.Founding, members, quorums, CrashRecovery.Instance);

    private static QuorumSystem Flexible(int election, int commit) =>
        QuorumSystem.Create(new FlexibleRule([new ReplicaId(1), new ReplicaId(2), new ReplicaId(3)], election, commit));

    private static Member Member(ulong replica, MemberRole role) => new(new ReplicaId(replica), new NodeId(replica), role);
}
