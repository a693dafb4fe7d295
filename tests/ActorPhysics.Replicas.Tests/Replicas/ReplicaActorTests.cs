using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Replicas.Tests.Replicas;

public sealed class ReplicaActorTests
{
    [Fact]
    [Trait("Pitfall", "1")]
    public void A_vote_leaves_only_after_its_record_is_durable()
    {
        var world = new ReplicaWorld(voters: 3);
        world.MakeDurable();
        world.Receive(new VoteRequest(From(2, epoch: 5), default, leadershipTransfer: false));

        Assert.DoesNotContain(world.Sent, message => message is VoteAnswer);
        Assert.Contains(world.RecordsOf(world.Journal.Appends.Count - 1), record => record is EpochPromised { VotedFor.Value: 2 });

        world.MakeDurable();
        Assert.True(Assert.Single(world.Sent.OfType<VoteAnswer>()).Granted);
    }

    [Fact]
    [Trait("Pitfall", "M11")]
    public void A_lone_replica_acknowledges_nothing_before_its_own_write_is_durable()
    {
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        Assert.Equal(LineRole.Leader, world.Actor.Role);

        Assert.True(world.OfferPut(1, "k"));
        world.Loop.RunUntilIdle();
        Assert.Empty(world.AppliedRequests);

        world.MakeDurable();
        Assert.Equal((new RequestToken(1, 1), CommandStatus.Applied), Assert.Single(world.AppliedRequests));
    }

    [Fact]
    [Trait("Pitfall", "21")]
    public void Two_snapshots_that_are_prepared_in_one_batch_are_adopted_one_after_the_other()
    {
        var world = new ReplicaWorld(voters: 3);
        world.MakeDurable();
        world.Receive(new Heartbeat(From(2, epoch: 1), default, commit: null));

        world.Actor.Signal(Prepared(world, index: 13));
        world.Actor.Signal(Prepared(world, index: 38));
        world.Loop.RunUntilIdle();

        Assert.Empty(world.Supervisor.Failures);
        Assert.Equal(new LogIndex(38), world.Actor.Boundaries.Applied);
    }

    [Fact]
    public void While_leadership_is_handed_over_commands_wait_at_the_door_and_are_then_told_who_leads()
    {
        var world = new ReplicaWorld(voters: 3);
        world.Elect();
        world.Receive(new PreVoteAnswer(From(2, epoch: 0), new LeaderEpoch(1), granted: true));
        world.MakeDurable();
        world.Receive(new VoteAnswer(From(2, epoch: 1), granted: true));
        world.MakeDurable();
        world.Receive(new AppendAccepted(From(2, epoch: 1), new LogIndex(1)));
        Assert.Equal(LineRole.Leader, world.Actor.Role);

        Assert.True(world.Actor.TryTell(new TransferMail(new RequestToken(9, 1), new NodeId(2)), MailClass.Request));
        Assert.True(world.OfferPut(1, "k"));
        world.Loop.RunUntilIdle();
        world.MakeDurable();
        Assert.Equal(LineRole.Follower, world.Actor.Role);
        Assert.Empty(world.RefusedRequests);

        world.Receive(new Heartbeat(From(2, epoch: 2), default, commit: null));
        Assert.Equal((new RequestToken(1, 1), Refusal.NotLeader), Assert.Single(world.RefusedRequests));
    }

    [Fact]
    [Trait("Pitfall", "40")]
    public void A_replica_that_its_host_stops_tells_everybody_who_waits_for_it()
    {
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        Assert.True(world.OfferPut(1, "in the log and not durable"));
        world.Loop.RunUntilIdle();
        Assert.True(world.OfferPut(2, "at the door"));
        Assert.True(world.Actor.TryOfferRead(new RequestToken(1, 3), KvCommands.Get("k"), LineReadLevel.Strong, ConsistencyLevel.StrongRead));

        world.Actor.Stop();

        Assert.Equal(
            [(1UL, Refusal.OutcomeUnknown), (2UL, Refusal.Unavailable), (3UL, Refusal.Unavailable)],
            world.RefusedRequests.Select(refused => (refused.Request.Request, refused.Refusal)).Order());
        Assert.Empty(world.AppliedRequests);
        Assert.False(world.OfferPut(4, "too late"));
    }

    [Fact]
    public void Why_a_snapshot_failed_is_told_and_the_replica_goes_on()
    {
        var world = new ReplicaWorld(voters: 1, options: new LineOptions { SnapshotEveryEntries = 1 });
        world.Elect();
        Assert.True(world.OfferPut(1, "value"));
        world.Loop.RunUntilIdle();
        world.MakeDurable();

        Assert.Contains("the disk is full", world.SnapshotFaults);
        Assert.Single(world.AppliedRequests);
    }

    [Fact]
    public void A_timer_that_was_set_again_while_its_news_waited_did_not_fire()
    {
        var world = new ReplicaWorld(voters: 3);
        world.MakeDurable();
        world.Loop.Advance(TimeSpan.FromSeconds(1));
        world.Loop.RunUntilIdle();
        Assert.Equal(LineRole.PreCandidate, world.Actor.Role);

        // The pre-vote is won, and the next time-out begins; the old one is over as well, and its news lies in the mailbox by then.
        var envelope = new Envelope(world.Configuration.Group, world.Configuration.Incarnation, new ReplicaId(2), new ReplicaRun(1), world.Actor.Replica, LeaderEpoch.None);
        Assert.True(world.Actor.TryTell(new PeerMail(new PreVoteAnswer(envelope, new LeaderEpoch(1), granted: true), new NodeId(2)), MailClass.Peer));
        world.Loop.Advance(TimeSpan.FromSeconds(1));
        world.Loop.RunUntilIdle();

        Assert.Equal(LineRole.Candidate, world.Actor.Role);
    }

    [Fact]
    [Trait("Pitfall", "M14")]
    public void A_snapshot_that_meets_a_lost_part_of_the_state_stops_the_replica()
    {
        var world = new ReplicaWorld(voters: 1, options: new LineOptions { SnapshotEveryEntries = 1 }) { SnapshotFault = new InvariantViolationException("SnapshotReadable", "gone") };
        world.Elect();
        world.OfferPut(1, "x");
        world.Loop.RunUntilIdle();
        world.MakeDurable();
        world.MakeDurable();

        Assert.True(world.Actor.IsStopped);
        Assert.Contains("SnapshotReadable", Assert.Single(world.Failures.Failures).Fault.Message, StringComparison.Ordinal);
    }

    private static PreparedMail Prepared(ReplicaWorld world, ulong index)
    {
        var position = new LogPosition(new LeaderEpoch(1), new LogIndex(index));
        GroupConfiguration configuration = world.Configuration;
        var header = new StateSnapshotHeader(configuration.Group, configuration.Incarnation, configuration.Epoch, position, 8, new SnapshotChecksum(index, index));
        VerifiedStateSnapshot? proof = VerifiedStateSnapshot.TryProve(header, header.LengthBytes, header.Checksum, out _);
        Assert.True(StateMachineRegistry.WithBuiltIns().TryGet("kv", out StateMachineDefinition? kv));
        return new PreparedMail(proof!, new SnapshotDescription(header, configuration), new ReplicatedState(kv, configuration.Group, SessionLimits.Default));
    }

    [Fact]
    public void Commands_that_wait_together_become_one_entry_and_one_append()
    {
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        int before = world.Journal.Appends.Count;
        for (ulong request = 1; request <= 50; request++)
        {
            Assert.True(world.OfferPut(request, $"k{request}"));
        }

        world.Loop.RunUntilIdle();

        Assert.Equal(before + 1, world.Journal.Appends.Count);
        Assert.Single(world.RecordsOf(before).OfType<EntriesAppended>().Single().Entries);
        world.MakeDurable();
        Assert.Equal(50, world.AppliedRequests.Count);
    }

    [Fact]
    [Trait("Pitfall", "19")]
    public void An_overloaded_leader_refuses_commands_before_they_are_taken_in()
    {
        var world = new ReplicaWorld(voters: 1, options: new LineOptions { MaximumUncommittedBytes = 1 });
        world.Elect();
        Assert.True(world.OfferPut(1, "k"));
        Assert.False(world.OfferPut(2, "behind one that waits"));
        world.Loop.RunUntilIdle();

        Assert.False(world.OfferPut(3, "behind one that is not committed"));

        world.MakeDurable();
        Assert.True(world.OfferPut(4, "k"));
    }

    [Fact]
    [Trait("Pitfall", "32")]
    public void A_full_disk_refuses_new_commands_and_the_same_records_are_handed_over_again()
    {
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        Assert.True(world.OfferPut(1, "k"));
        world.Loop.RunUntilIdle();
        JournalSequence first = world.Journal.Appends[^1].First;
        world.Journal.FailAll(JournalFaultKind.DiskFull);
        world.Loop.RunUntilIdle();

        Assert.False(world.OfferPut(2, "k"));
        world.Loop.Advance(TimeSpan.FromSeconds(1));
        world.Loop.RunUntilIdle();

        Assert.Equal(first, world.Journal.Appends[^1].First);
        world.MakeDurable();
        Assert.Equal(new RequestToken(1, 1), Assert.Single(world.AppliedRequests).Request);
        Assert.True(world.OfferPut(3, "k"));
    }

    [Fact]
    [Trait("Pitfall", "32")]
    public void Nothing_is_handed_over_again_while_an_earlier_attempt_is_unanswered()
    {
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        Assert.True(world.OfferPut(1, "k"));
        world.Loop.RunUntilIdle();
        Assert.True(world.OfferPut(2, "k"));
        world.Loop.RunUntilIdle();
        int appends = world.Journal.Appends.Count;
        world.Journal.FailOldest(JournalFaultKind.DiskFull);
        world.Loop.RunUntilIdle();
        world.Loop.Advance(TimeSpan.FromSeconds(1));
        world.Loop.RunUntilIdle();
        Assert.Equal(appends, world.Journal.Appends.Count);

        world.Journal.FailOldest(JournalFaultKind.DiskFull);
        world.Loop.RunUntilIdle();
        world.Loop.Advance(TimeSpan.FromSeconds(1));
        world.Loop.RunUntilIdle();
        Assert.Equal(appends + 2, world.Journal.Appends.Count);
        world.MakeDurable();
        Assert.Equal(2, world.AppliedRequests.Count);
    }

    [Fact]
    public void A_stopped_replica_writes_nothing_more_when_the_disk_has_room_again()
    {
        var world = new ReplicaWorld(voters: 3);
        world.MakeDurable();
        world.Receive(new Heartbeat(From(2, epoch: 5), default, commit: null));
        world.Journal.FailAll(JournalFaultKind.DiskFull);
        world.Loop.RunUntilIdle();
        int appends = world.Journal.Appends.Count;
        world.Receive(new Heartbeat(From(3, epoch: 5), default, commit: null));
        Assert.True(world.Actor.IsStopped);

        world.Loop.Advance(TimeSpan.FromSeconds(1));
        world.Loop.RunUntilIdle();
        Assert.Equal(appends, world.Journal.Appends.Count);
    }

    [Fact]
    [Trait("Pitfall", "27")]
    public void A_journal_that_failed_for_good_stops_the_replica_and_is_not_asked_again()
    {
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        Assert.True(world.OfferPut(1, "k"));
        world.Loop.RunUntilIdle();
        int appends = world.Journal.Appends.Count;
        world.Journal.FailAll(JournalFaultKind.Poisoned);
        world.Loop.RunUntilIdle();
        world.Loop.Advance(TimeSpan.FromSeconds(5));
        world.Loop.RunUntilIdle();

        Assert.True(world.Actor.IsStopped);
        Assert.IsType<JournalFaultException>(Assert.Single(world.Failures.Failures).Fault);
        Assert.Equal(appends, world.Journal.Appends.Count);
        Assert.Empty(world.AppliedRequests);
        Assert.False(world.OfferPut(2, "k"));
    }

    [Fact]
    [Trait("Pitfall", "5")]
    public void A_pause_between_the_lease_check_and_the_answer_refuses_the_read()
    {
        var world = new ReplicaWorld(voters: 1);
        world.Elect();
        byte[] query = KvQueries.Get("k");
        Assert.True(world.Actor.TryOfferRead(new RequestToken(1, 1), query, LineReadLevel.Lease, ConsistencyLevel.LeaseRead));
        world.Loop.RunUntilIdle();
        Assert.Single(world.ServedReads);

        Assert.True(world.Actor.TryOfferRead(new RequestToken(1, 2), query, LineReadLevel.Lease, ConsistencyLevel.LeaseRead));
        world.PauseAfterFirstReading = TimeSpan.FromSeconds(10);
        world.Loop.RunUntilIdle();

        Assert.Single(world.ServedReads);
        Assert.Equal((new RequestToken(1, 2), Refusal.NoLease), Assert.Single(world.RefusedRequests));
    }

    [Fact]
    public void A_broken_invariant_stops_the_replica_and_is_named()
    {
        var world = new ReplicaWorld(voters: 3);
        world.MakeDurable();
        world.Receive(new Heartbeat(From(2, epoch: 5), default, commit: null));
        world.MakeDurable();

        world.Receive(new Heartbeat(From(3, epoch: 5), default, commit: null));

        Assert.True(world.Actor.IsStopped);
        Assert.Equal("ElectionSafety", Assert.Single(world.Failures.Failures).Invariant);
    }

    private static Envelope From(ulong replica, ulong epoch) => new(
        new GroupId(1), new GroupIncarnation(7), new ReplicaId(replica), new ReplicaRun(1), new ReplicaId(1), new LeaderEpoch(epoch));
}
