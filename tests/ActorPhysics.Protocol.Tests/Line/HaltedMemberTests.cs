using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Tests.Harness;

namespace ActorPhysics.Protocol.Tests.Line;

/// <summary>Replica 1 leads, and replica 2 halts.</summary>
public sealed class HaltedMemberTests
{
    private const ulong Epoch = 5;

    private readonly ReplicaUnderTest _leader = ReplicaUnderTest.Leading(Epoch, [], Groups.Majority(3));

    public HaltedMemberTests() => AcknowledgeAll();

    private MembershipStage Stage => _leader.Line.Configurations.Newest.Stage;

    private LogIndex End => _leader.Line.Status.Tail.Index;

    [Fact]
    public void A_change_that_would_leave_only_a_halted_voter_is_refused()
    {
        AnswerHeartbeat(isHalted: true);

        ChangeTo(2);

        Assert.Equal("every voter that would remain is halted, damaged or down", _leader.Single<RefuseRequests>().Detail);
        Assert.Equal(MembershipStage.Settled, Stage);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    [InlineData(1, 3)]
    public void A_change_that_keeps_a_working_voter_goes_through(ulong one, ulong other)
    {
        AnswerHeartbeat(isHalted: true);

        ChangeTo(one, other);
        _leader.Persist();
        AcknowledgeAll();

        Assert.Equal((MembershipStage.Settled, 2), (Stage, _leader.Line.Configurations.Newest.Members.Length));
    }

    [Fact]
    public void A_change_under_way_waits_until_its_only_voter_works_again()
    {
        ChangeTo(2);
        AnswerHeartbeat(isHalted: true, applied: End);
        AcknowledgeAll();
        Assert.Equal(MembershipStage.Joint, Stage);

        AnswerHeartbeat(isHalted: false, applied: End);
        _leader.Fire(LineTimer.Heartbeat);

        Assert.Equal(MembershipStage.Settled, Stage);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_change_waits_until_its_only_voter_has_applied_the_joint_entry(ulong appliedAtFirst)
    {
        ChangeTo(2);
        AnswerHeartbeat(isHalted: false, applied: new LogIndex(appliedAtFirst));
        AcknowledgeAll();
        Assert.Equal(MembershipStage.Joint, Stage);

        AnswerHeartbeat(isHalted: false, applied: End);
        _leader.Fire(LineTimer.Heartbeat);

        Assert.Equal(MembershipStage.Settled, Stage);
    }

    [Fact]
    public void A_halted_leader_does_not_wait_for_a_halted_voter()
    {
        _leader.Step(new ApplyHalted(_leader.Now, LogIndex.Zero));
        ChangeTo(2);

        AnswerHeartbeat(isHalted: true);
        AcknowledgeAll();

        Assert.Equal((MembershipStage.Settled, 1), (Stage, _leader.Line.Configurations.Newest.Members.Length));
    }

    private void ChangeTo(params ulong[] voters)
    {
        Member[] members = [.. _leader.Configuration.Members.Where(member => voters.Contains(member.Replica.Value))];
        var target = new MembershipTarget([.. members], new MajorityRule([.. members.Select(member => member.Replica)]));
        _leader.Step(new MembershipRequested(_leader.Now, new RequestToken(5, 5), _leader.Configuration.Epoch, target));
    }

    private void AnswerHeartbeat(bool isHalted, LogIndex applied = default)
    {
        _leader.Fire(LineTimer.Heartbeat);
        Heartbeat heartbeat = _leader.Sent.OfType<Heartbeat>().First();
        _leader.Hear(new HeartbeatAnswer(_leader.From(2, Epoch), heartbeat.Round) { IsHalted = isHalted, Applied = applied });
    }

    private void AcknowledgeAll()
    {
        LogIndex end = End;
        _leader.Hear(new AppendAccepted(_leader.From(2, Epoch), end));
        _leader.Hear(new AppendAccepted(_leader.From(3, Epoch), end));
    }
}
