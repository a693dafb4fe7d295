using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Nodes.Monitoring;

namespace ActorPhysics.Hosting.Tests.Monitoring;

public sealed class CopyCountTests
{
    [Fact]
    public void A_new_voter_counts_once_the_joint_stage_has_ended()
    {
        Member[] members = [.. new ulong[] { 1, 2, 3 }.Select(id => new Member(new(id), new(id), MemberRole.Voter))];
        GroupConfiguration two = GroupConfiguration.Create(
            new(1), new(1), new(1), [members[0], members[1]], QuorumSystem.Majority([new(1), new(2)]), CrashRecovery.Instance);
        var target = new MembershipTarget([.. members], new MajorityRule([new(1), new(2), new(3)]));

        GroupConfiguration learning = Reconfiguration.TryBegin(two, target, out _)!;
        GroupConfiguration joint = Reconfiguration.EnterJoint(learning);
        GroupConfiguration three = Reconfiguration.LeaveJoint(joint);

        Assert.Equal([2, 2, 2, 3], new[] { two, learning, joint, three }.Select(CopyCount.CopiesIn));
    }
}
