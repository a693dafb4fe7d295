using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Tests.Harness;

namespace ActorPhysics.Protocol.Tests.Line;

public sealed class RemovedLeaderTests
{
    [Fact]
    public void A_leader_takes_no_write_after_the_configuration_that_removes_it()
    {
        ReplicaUnderTest leader = ReplicaUnderTest.Leading(5, [], Groups.Majority(3));
        AcknowledgeAll(leader);
        var target = new MembershipTarget(leader.Configuration.Members[1..], new MajorityRule([new ReplicaId(2), new ReplicaId(3)]));
        leader.Step(new MembershipRequested(leader.Now, new RequestToken(5, 5), leader.Configuration.Epoch, target));
        Assert.Empty(leader.Write("joint").OfType<RefuseRequests>());
        AcknowledgeAll(leader);
        Assert.Equal((LineRole.Leader, 2), (leader.Line.RoleKind, leader.Line.Configurations.Newest.Members.Length));

        Assert.Single(leader.Write("removed").OfType<RefuseRequests>());

        Assert.Equal(leader.Line.Configurations.NewestFrom, leader.Line.Status.Tail.Index);
    }

    private static void AcknowledgeAll(ReplicaUnderTest leader)
    {
        LogIndex end = leader.Line.Status.Tail.Index;
        leader.Hear(new AppendAccepted(leader.From(2, 5), end));
        leader.Hear(new AppendAccepted(leader.From(3, 5), end));
    }
}
