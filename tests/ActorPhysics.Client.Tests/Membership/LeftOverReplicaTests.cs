using ActorPhysics.Client.Membership;
using ActorPhysics.Client.Tests.Fakes;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client.Tests.Membership;

/// <summary>A change whose entry was pruned with its leader leaves a replica that still believes in it.</summary>
[Trait("Seed", "5.1")]
public sealed class LeftOverReplicaTests
{
    private static readonly GroupId Group = new(7);
    private static readonly NodeId Fourth = new(4);
    private static readonly GroupConfiguration Settled = Groups.FoundedOnThreeNodes(Group);

    [Fact]
    public void The_leader_of_the_newest_epoch_says_what_the_configuration_is()
    {
        MembershipView view = AfterTheLoss();

        Assert.Equal(Settled, view.Configuration);
        Assert.True(view.IsSettled);
    }

    [Fact]
    public void The_next_change_on_its_node_takes_it_in()
    {
        MembershipPlan plan = MembershipPlanner.Add(Fourth, MemberRole.Voter).Plan(AfterTheLoss()).Plan!;
        Assert.Equal(new ReplicaId(4), Assert.Single(plan.Joining).Replica);

        MembershipPlan elsewhere = MembershipPlanner.Add(new NodeId(5), MemberRole.Voter).Plan(AfterTheLoss()).Plan!;
        Assert.Equal(new ReplicaId(5), Assert.Single(elsewhere.Joining).Replica);
    }

    /// <summary>Node 1 led epoch 2 and began to take node 4 in; node 2 leads epoch 3 and never heard of it.</summary>
    private static MembershipView AfterTheLoss()
    {
        var target = new MembershipTarget(Settled.Members.Add(new Member(new ReplicaId(4), Fourth, MemberRole.Voter)), new MajorityRule([new(1), new(2), new(3), new(4)]));
        GroupConfiguration lost = Reconfiguration.TryBegin(Settled, target, out _)!;
        return MembershipView.Of(
            Group,
            [Report(2, Settled, epoch: 3, leader: 2, ReplicaRole.Leader), Report(3, Settled, epoch: 3, leader: 2, ReplicaRole.Follower), Report(4, lost, epoch: 2, leader: 1, ReplicaRole.Learner)])!;
    }

    private static NodeReport Report(ulong node, GroupConfiguration configuration, ulong epoch, ulong leader, ReplicaRole role)
    {
        var own = new ReplicaStatus(new ReplicaId(node), new NodeId(node), role, IsLocal: true, default, default, default, default, default, default, 0, StateHash: null, "");
        var group = new GroupStatus(
            Group, configuration.Incarnation, "accounts", configuration.Epoch, new LeaderEpoch(epoch), new ReplicaId(leader), new NodeId(leader), $"n{leader}:1", [own])
        {
            Configuration = configuration,
            IsConfigurationCommitted = configuration.Stage == MembershipStage.Settled,
            HighestReplicaHere = new ReplicaId(node),
        };
        return new NodeReport(new NodeAddress($"n{node}", 1), new NodeStatus(new NodeId(node), new ClusterId(1), new ProcessRun(1), "test", [group]), "");
    }
}
