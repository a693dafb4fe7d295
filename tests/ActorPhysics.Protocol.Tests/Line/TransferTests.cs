using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Tests.Harness;
using static ActorPhysics.Protocol.Tests.Harness.ReplicaUnderTest;

namespace ActorPhysics.Protocol.Tests.Line;

/// <summary>Leadership transfer and all its failures (Raft dissertation, section 3.10).</summary>
[Trait("Pitfall", "8")]
[Trait("Paper", "Raft dissertation 3.10")]
public sealed class TransferTests
{
    private static readonly RequestToken Request = new(3, 1);

    [Fact]
    public void The_order_to_stand_goes_only_to_a_target_that_holds_the_whole_log()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, []);

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));
        Assert.Empty(leader.Sent.OfType<TransferNow>());

        leader.Hear(new AppendAccepted(leader.From(2, 5), new LogIndex(1)));
        Assert.All(OrdersOf(leader), order => Assert.Equal((new ReplicaId(2), At(5, 1)), (order.Successor, order.Tail)));
    }

    [Fact]
    public void A_leader_that_steps_down_needs_no_write_for_it_and_takes_no_more_commands()
    {
        ReplicaUnderTest leader = Committed();

        leader.Step(new StepDownRequested(leader.Now));
        Assert.Empty(leader.Effects.OfType<Persist>());

        leader.Write("x");
        Assert.Equal(Refusal.NotLeader, leader.Single<RefuseRequests>().Refusal);
    }

    [Fact]
    public void While_its_target_catches_up_the_leader_takes_no_command_and_reads_by_its_lease()
    {
        ReplicaUnderTest leader = Committed();
        leader.Write("w");
        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));

        leader.Write("x");
        Assert.Equal(Refusal.NotLeader, leader.Single<RefuseRequests>().Refusal);
        leader.Step(new ReadRequested(leader.Now, LineReadLevel.Lease, [new(1, 1)]));
        Assert.Empty(leader.Effects.OfType<RefuseRequests>());
        Assert.Equal(new LogIndex(2), leader.Line.Boundaries.Appended);
    }

    [Fact]
    public void A_transfer_that_does_not_happen_in_time_is_refused_and_the_leader_goes_on()
    {
        ReplicaUnderTest leader = Committed();
        leader.Write("w");
        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));
        leader.Pass(leader.Options.ElectionTimeoutMaximum - leader.Options.HeartbeatInterval);
        leader.Hear(new AppendAccepted(leader.From(3, 5), new LogIndex(2)));
        leader.Pass(leader.Options.HeartbeatInterval);

        leader.Fire(LineTimer.Heartbeat);

        RefuseRequests refusal = leader.Single<RefuseRequests>();
        Assert.Equal((Refusal.TransferFailed, Request), (refusal.Refusal, refusal.Requests[0]));
        leader.Write("x");
        Assert.Empty(leader.Effects.OfType<RefuseRequests>());
    }

    [Fact]
    public void The_leader_votes_for_its_successor_and_the_transfer_is_done_when_that_is_heard()
    {
        ReplicaUnderTest leader = Committed();

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));

        Assert.All(OrdersOf(leader), order => Assert.Equal(new LeaderEpoch(5), order.Envelope.Epoch));
        VoteAnswer vote = Assert.IsType<VoteAnswer>(Assert.Single(leader.Gated));
        Assert.Equal((true, new ReplicaId(2), new LeaderEpoch(6)), (vote.Granted, vote.Envelope.To, vote.Envelope.Epoch));
        Assert.Empty(leader.Effects.OfType<TransferCompleted>());
        Assert.Equal((LineRole.Follower, true), (leader.Line.RoleKind, leader.Line.IsHandingOver));

        leader.Hear(new Heartbeat(leader.From(2, 6), new(1), commit: null));

        Assert.Equal((Request, new ReplicaId(2)), (leader.Single<TransferCompleted>().Request, leader.Single<TransferCompleted>().Leader));
        Assert.False(leader.Line.IsHandingOver);
    }

    [Fact]
    public void A_transfer_whose_successor_is_never_heard_has_failed_when_the_former_leader_looks_for_another()
    {
        ReplicaUnderTest leader = Committed();
        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));
        leader.Pass(leader.Options.ElectionTimeoutMaximum + leader.Options.LeaseDuration);

        leader.Fire(LineTimer.Election);

        Assert.Equal((Refusal.TransferFailed, Request), (leader.Single<RefuseRequests>().Refusal, leader.Single<RefuseRequests>().Requests[0]));
        Assert.Equal((LineRole.PreCandidate, false), (leader.Line.RoleKind, leader.Line.IsHandingOver));
    }

    [Fact]
    public void A_transfer_that_was_never_ordered_has_failed_when_the_leader_is_deposed()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, []);
        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));

        leader.Hear(new EpochFenced(leader.From(3, 6)));

        Assert.Equal(Refusal.TransferFailed, leader.Single<RefuseRequests>().Refusal);
    }

    [Theory]
    [InlineData(3, "a witness")]
    [InlineData(4, "a learner")]
    [InlineData(9, "a stranger")]
    public void A_transfer_to_somebody_who_may_not_lead_fails_at_once(ulong target, string why)
    {
        GroupConfiguration configuration = Groups.Of(
            new MajorityRule(Groups.Replicas(3)), null, new Member(new(3), new(3), MemberRole.Witness), new Member(new(4), new(4), MemberRole.Learner));
        ReplicaUnderTest leader = Leading(epoch: 5, [], configuration);

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(target)));

        Assert.True(leader.Single<RefuseRequests>().Refusal == Refusal.TransferFailed, why);
        leader.Write("x");
        Assert.Empty(leader.Effects.OfType<RefuseRequests>());
    }

    [Theory]
    [InlineData("disconnected")]
    [InlineData("silent")]
    [InlineData("not storing")]
    public void A_transfer_to_a_member_that_does_not_answer_fails_at_once_and_holds_up_no_write(string fault)
    {
        ReplicaUnderTest leader = Committed();
        if (fault == "disconnected")
        {
            leader.Step(new PeerDisconnected(leader.Now, new ReplicaId(2)));
        }
        else if (fault == "silent")
        {
            leader.Pass(leader.Options.ElectionTimeoutMaximum);
        }
        else
        {
            leader.Write("w");
            leader.Pass(leader.Options.ElectionTimeoutMaximum);
            leader.Hear(new HeartbeatAnswer(leader.From(2, 5), new(1)));
        }

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));

        Assert.Equal((Refusal.TransferFailed, Request), (leader.Single<RefuseRequests>().Refusal, leader.Single<RefuseRequests>().Requests[0]));
        leader.Write("x");
        Assert.Empty(leader.Effects.OfType<RefuseRequests>());
    }

    [Fact]
    public void A_new_leader_hands_over_to_a_member_that_it_has_not_heard_yet()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, []);

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(3)));
        Assert.Empty(leader.Effects.OfType<RefuseRequests>());

        leader.Hear(new AppendAccepted(leader.From(3, 5), new LogIndex(1)));
        Assert.All(OrdersOf(leader), order => Assert.Equal(new ReplicaId(3), order.Successor));
    }

    [Fact]
    public void A_transfer_to_the_leader_itself_is_done_already()
    {
        ReplicaUnderTest leader = Committed();

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(1)));

        Assert.Equal((Request, new ReplicaId(1)), (leader.Single<TransferCompleted>().Request, leader.Single<TransferCompleted>().Leader));
        leader.Write("x");
        Assert.Empty(leader.Effects.OfType<RefuseRequests>());
    }

    [Fact]
    public void Nobody_in_particular_means_the_most_advanced_connected_voter()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, [At(1, 1), At(1, 2)]);
        leader.Hear(new AppendAccepted(leader.From(2, 5), new LogIndex(3)));
        leader.Step(new PeerDisconnected(leader.Now, new ReplicaId(2)));
        leader.Hear(new AppendAccepted(leader.From(3, 5), new LogIndex(3)));

        leader.Step(new TransferRequested(leader.Now, Request, ReplicaId.None));

        Assert.All(OrdersOf(leader), order => Assert.Equal(new ReplicaId(3), order.Successor));
    }

    [Fact]
    public void The_target_stands_at_once_without_a_pre_vote_and_says_why()
    {
        ReplicaUnderTest target = Holding(epoch: 5, [At(5, 1)]);
        target.Hear(new Heartbeat(target.From(2, 5), new(1), commit: null));

        target.Hear(new TransferNow(target.From(2, 5), new ReplicaId(1), At(5, 1)));

        Assert.Equal((LineRole.Candidate, true), (target.Line.RoleKind, target.Line.IsHandingOver));
        Assert.All(target.Gated, message => Assert.True(Assert.IsType<VoteRequest>(message).LeadershipTransfer));
    }

    [Fact]
    public void With_the_vote_of_the_former_leader_the_target_leads_without_asking_anybody()
    {
        ReplicaUnderTest target = Holding(epoch: 5, [At(5, 1)]);
        target.Hear(new Heartbeat(target.From(2, 5), new(1), commit: null));
        target.Hear(new TransferNow(target.From(2, 5), new ReplicaId(1), At(5, 1)));

        target.Hear(new VoteAnswer(target.From(2, 6), granted: true));
        Assert.Equal(LineRole.Candidate, target.Line.RoleKind);
        target.Persist();

        Assert.Equal((LineRole.Leader, new LeaderEpoch(6)), (target.Line.RoleKind, target.Line.Epoch));
    }

    [Fact]
    public void An_order_of_an_earlier_epoch_makes_nobody_stand()
    {
        ReplicaUnderTest target = Holding(epoch: 5, [At(5, 1)]);

        target.Hear(new TransferNow(target.From(2, 4), new ReplicaId(1), At(5, 1)));

        Assert.Equal((LineRole.Follower, new LeaderEpoch(5)), (target.Line.RoleKind, target.Line.Epoch));
    }

    [Fact]
    public void A_follower_says_who_leads()
    {
        ReplicaUnderTest follower = Holding(epoch: 5, []);
        follower.Hear(new Heartbeat(follower.From(2, 5), new(1), commit: null));

        follower.Step(new TransferRequested(follower.Now, Request, new ReplicaId(3)));
        Assert.Equal((Refusal.NotLeader, new ReplicaId(2)), (follower.Single<RefuseRequests>().Refusal, follower.Single<RefuseRequests>().LeaderHint));
        follower.Write("x");
        Assert.Equal((Refusal.NotLeader, new ReplicaId(2)), (follower.Single<RefuseRequests>().Refusal, follower.Single<RefuseRequests>().LeaderHint));
    }

    [Fact]
    public void A_target_that_came_back_is_ordered_when_it_takes_appends_again()
    {
        ReplicaUnderTest leader = Committed();
        leader.Step(new PeerDisconnected(leader.Now, new ReplicaId(2)));
        leader.Step(new PeerConnected(leader.Now, new ReplicaId(2)));

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));
        Assert.Equal(LineRole.Leader, leader.Line.RoleKind);

        leader.Hear(new AppendAccepted(leader.From(2, 5), new LogIndex(1)));
        Assert.Equal(LineRole.Follower, leader.Line.RoleKind);
        OrdersOf(leader);
    }

    [Fact]
    public void A_target_that_has_been_silent_for_two_heartbeats_is_ordered_when_it_is_heard()
    {
        ReplicaUnderTest leader = Committed();
        leader.Pass(leader.Options.HeartbeatInterval * 3);

        leader.Step(new TransferRequested(leader.Now, Request, new ReplicaId(2)));
        Assert.Equal(LineRole.Leader, leader.Line.RoleKind);

        leader.Hear(new HeartbeatAnswer(leader.From(2, 5), new(1)));
        Assert.Equal(LineRole.Follower, leader.Line.RoleKind);
    }

    [Fact]
    public void Everybody_else_votes_for_the_successor_unasked()
    {
        ReplicaUnderTest voter = Holding(epoch: 5, [At(5, 1)]);
        voter.Hear(new Heartbeat(voter.From(2, 5), new(1), commit: null));

        voter.Hear(new TransferNow(voter.From(2, 5), new ReplicaId(3), At(5, 1)));

        VoteAnswer vote = Assert.IsType<VoteAnswer>(Assert.Single(voter.Gated));
        Assert.Equal((true, new ReplicaId(3), new LeaderEpoch(6)), (vote.Granted, vote.Envelope.To, vote.Envelope.Epoch));
    }

    [Fact]
    public void A_vote_that_nobody_asked_for_makes_the_successor_stand_when_the_order_is_late()
    {
        ReplicaUnderTest target = Holding(epoch: 5, [At(5, 1)]);
        target.Hear(new Heartbeat(target.From(2, 5), new(1), commit: null));

        target.Hear(new VoteAnswer(target.From(3, 6), granted: true));
        Assert.Equal((LineRole.Candidate, new LeaderEpoch(6)), (target.Line.RoleKind, target.Line.Epoch));
        target.Persist();
        Assert.Equal(LineRole.Leader, target.Line.RoleKind);

        target.Hear(new TransferNow(target.From(2, 5), new ReplicaId(1), At(5, 1)));
        Assert.Equal((LineRole.Leader, new LeaderEpoch(6)), (target.Line.RoleKind, target.Line.Epoch));
    }

    /// <summary>One for each of the others.</summary>
    private static IReadOnlyList<TransferNow> OrdersOf(ReplicaUnderTest leader)
    {
        TransferNow[] orders = [.. leader.Sent.OfType<TransferNow>()];
        Assert.Equal([new ReplicaId(2), new ReplicaId(3)], orders.Select(order => order.Envelope.To));
        return orders;
    }

    private static ReplicaUnderTest Committed()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, []);
        leader.Hear(new AppendAccepted(leader.From(2, 5), new LogIndex(1)));
        leader.Hear(new HeartbeatAnswer(leader.From(2, 5), new(1)));
        return leader;
    }
}
