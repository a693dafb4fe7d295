using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Protocol.Tests.Harness;
using static ActorPhysics.Protocol.Tests.Harness.ReplicaUnderTest;

namespace ActorPhysics.Protocol.Tests.Line;

/// <summary>Separate foundings stay apart, and a replica whose storage went back is found out.</summary>
public sealed class IdentityTests
{
    private static readonly Lineage Ours = new(11, LineageStage.Confirmed);
    private static readonly SenderStamp Peer = new(Nonce: 5, Recovered: default, new RecordNumber(40), Ours, new SettingsHash(1, 1));

    [Theory]
    [InlineData(12, (int)LineageStage.Confirmed, 1, 1, "founded separately")]
    [InlineData(12, (int)LineageStage.Founding, 1, 1, "founded separately")]
    [InlineData(11, (int)LineageStage.Confirmed, 2, 1, "state machine")]
    [InlineData(11, (int)LineageStage.Confirmed, 1, 2, "founding members")]
    public void A_leader_of_another_founding_changes_nothing_and_is_reported_once(ulong lineage, int stage, uint machine, uint founding, string reason)
    {
        ReplicaUnderTest replica = Start(Ours);
        SenderStamp stamp = Peer with { Lineage = new(lineage, (LineageStage)stage), Settings = new(machine, founding) };
        var append = new AppendEntries(replica.From(2, 9) with { Stamp = stamp }, default, [Entry(At(9, 1))], commit: null);

        Assert.Contains(reason, Assert.IsType<PeerRejected>(Assert.Single(replica.Hear(append))).Reason, StringComparison.Ordinal);
        Assert.Empty(replica.Hear(append));
        Assert.Equal(At(4, 1), replica.Line.Status.Tail);
    }

    [Fact]
    public void A_first_leader_of_an_earlier_epoch_is_ignored_and_is_reported_only_once_it_has_committed()
    {
        ReplicaUnderTest replica = Start(Ours);
        AppendEntries Append(LineageStage stage) =>
            new(replica.From(2, 1) with { Stamp = Peer with { Lineage = new(12, stage) } }, default, [Entry(At(1, 1))], commit: null);

        Assert.Empty(replica.Hear(Append(LineageStage.Founding)));
        Assert.IsType<PeerRejected>(Assert.Single(replica.Hear(Append(LineageStage.Confirmed))));
    }

    [Fact]
    public void A_leader_of_the_first_release_is_followed()
    {
        ReplicaUnderTest replica = Start(Ours);

        replica.Hear(replica.Append(2, 5, At(4, 1), [At(5, 2)]));

        Assert.Equal(Ours, Assert.IsType<AppendAccepted>(Assert.Single(replica.Gated)).Envelope.Stamp.Lineage);
    }

    [Fact]
    public void An_unconfirmed_lineage_gives_way_to_the_leaders_before_its_entries_are_stored()
    {
        ReplicaUnderTest replica = Start(new Lineage(12, LineageStage.Founding));

        replica.Hear(new AppendEntries(replica.From(2, 5) with { Stamp = Peer }, default, [Entry(At(5, 1))], commit: null));

        Assert.Equal(Ours, replica.Recorded.TakeWhile(record => record is not EntriesAppended).OfType<EpochPromised>().Last(promise => promise.Metadata is not null).Metadata!.Lineage);
        Assert.Equal(At(5, 1), replica.Line.Status.Tail);
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 3)]
    public void A_new_group_confirms_its_lineage_with_a_quorum_and_an_adopted_one_with_all(bool isNew, ulong lastNeeded)
    {
        ReplicaUnderTest leader = Start(default, isEmpty: isNew);
        leader.Campaign();
        leader.Hear(new VoteAnswer(leader.From(2, 5), granted: true));
        Lineage proposed = Stored(leader)!.Lineage, confirmed = proposed with { Stage = LineageStage.Confirmed };
        Assert.NotEqual(confirmed, proposed);
        leader.Persist();

        for (ulong peer = 2; peer <= 3; peer++)
        {
            leader.Hear(new AppendAccepted(leader.From(peer, 5) with { Stamp = Peer with { Lineage = proposed } }, leader.Line.Status.Tail.Index));

            // The first record notes the peer's first run, with the lineage as it was.
            Lineage[] expected = peer < lastNeeded ? [proposed] : peer == lastNeeded ? [proposed, confirmed] : [confirmed];
            Assert.Equal(expected, leader.Recorded.OfType<EpochPromised>().Select(promise => promise.Metadata!.Lineage));
        }
    }

    [Fact]
    public void An_empty_replica_that_heard_of_the_group_does_not_found_it_again()
    {
        ReplicaUnderTest replica = Start(default, isEmpty: true);

        replica.Hear(new MembershipInquiry(replica.From(2, 4) with { Stamp = Peer }));
        replica.Campaign();

        Assert.Equal(LineRole.Follower, replica.Line.RoleKind);
    }

    [Theory]
    [InlineData(2, 7, 0, false)] // an older copy, or an empty disk
    [InlineData(3, 7, 30, false)] // a copy from just before the run that was heard
    [InlineData(4, 7, 39, false)] // a copy taken during that run
    [InlineData(4, 7, 40, true)] // an ordinary restart
    [InlineData(5, 7, 12, true)] // a repair in between reused record numbers
    public void A_vote_counts_only_if_the_voters_journal_did_not_go_back(ulong run, uint nonce, ulong recovered, bool counts)
    {
        ReplicaUnderTest replica = Start(Ours);
        replica.Hear(new MembershipInquiry(replica.From(2, 4, run: 3) with { Stamp = Peer }));
        replica.Campaign();

        replica.Hear(new VoteAnswer(replica.From(2, 5, run) with { Stamp = Peer with { Nonce = nonce, Recovered = new(recovered) } }, granted: true));

        Assert.Equal(counts ? LineRole.Leader : LineRole.Candidate, replica.Line.RoleKind);
        Assert.Equal(!counts, replica.Sent.Any(message => message is RollbackSuspected));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void A_vote_counts_only_in_the_run_that_it_is_for(bool isCandidate, bool isForThisRun)
    {
        ReplicaUnderTest replica = Start(Ours);
        replica.Hear(new PreVoteRequest(replica.From(3, 4), new LeaderEpoch(5), At(4, 1)));
        uint own = Assert.Single(replica.Sent).Envelope.Stamp.Nonce;
        if (isCandidate)
        {
            replica.Campaign();
        }

        replica.Hear(new VoteAnswer(replica.From(2, 5), granted: true) { CandidateNonce = isForThisRun ? own : own + 2 });
        replica.Persist();

        Assert.Equal(isForThisRun ? LineRole.Leader : isCandidate ? LineRole.Candidate : LineRole.Follower, replica.Line.RoleKind);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_the_run_that_the_leader_knows_takes_over(bool isForThisRun)
    {
        ReplicaUnderTest replica = Start(Ours);
        replica.Hear(new PreVoteRequest(replica.From(3, 4), new LeaderEpoch(5), At(4, 1)));
        uint own = Assert.Single(replica.Sent).Envelope.Stamp.Nonce;

        replica.Hear(new TransferNow(replica.From(2, 4), new ReplicaId(1), At(4, 1)) { SuccessorNonce = isForThisRun ? own : own + 2 });

        Assert.Equal(isForThisRun ? LineRole.Candidate : LineRole.Follower, replica.Line.RoleKind);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_vote_names_the_run_whose_log_was_compared(bool isOrdered)
    {
        ReplicaUnderTest voter = Start(Ours);

        voter.Hear(isOrdered
            ? new TransferNow(voter.From(2, 4), new ReplicaId(3), At(4, 1)) { SuccessorNonce = Peer.Nonce }
            : new VoteRequest(voter.From(3, 5) with { Stamp = Peer }, At(4, 1), leadershipTransfer: true));

        VoteAnswer vote = Assert.IsType<VoteAnswer>(Assert.Single(voter.Gated));
        Assert.Equal((true, Peer.Nonce), (vote.Granted, vote.CandidateNonce));
    }

    [Fact]
    public void A_leader_hands_over_to_the_run_that_acknowledged_its_log()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, [At(4, 1)]);
        leader.Hear(new AppendAccepted(leader.From(2, 5) with { Stamp = Peer }, new LogIndex(2)));

        leader.Step(new TransferRequested(leader.Now, new RequestToken(1, 1), new ReplicaId(2)));

        Assert.Equal([Peer.Nonce, Peer.Nonce], leader.Sent.OfType<TransferNow>().Select(order => order.SuccessorNonce));
        Assert.Equal(Peer.Nonce, Assert.IsType<VoteAnswer>(Assert.Single(leader.Gated)).CandidateNonce);
    }

    [Theory]
    [InlineData(3, 0, 0, true)]
    [InlineData(1, 3, 0, true)]
    [InlineData(0, 0, 2, true)]
    [InlineData(1, 2, 0, false)]
    [InlineData(0, 0, 1, false)]
    public void A_replica_retires_durably_only_if_it_lacks_what_a_peer_saw(ulong run, ulong record, ulong acknowledged, bool retires)
    {
        ReplicaUnderTest replica = Start(Ours);

        replica.Hear(new RollbackSuspected(replica.From(2, 4), new JournalMark(new(run), 5, new(record)), At(4, acknowledged)));

        Assert.Equal(retires ? LineRole.Retired : LineRole.Follower, replica.Line.RoleKind);
        Assert.Equal(retires, replica.Recorded is [RepairBegun { Damage.PromiseLost: true }]);
    }

    [Fact]
    public void A_leader_tells_a_follower_that_denies_what_it_acknowledged()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, [At(4, 1)]);
        leader.Hear(new AppendAccepted(leader.From(2, 5), new LogIndex(2)));

        leader.Hear(new AppendConflict(leader.From(2, 5, run: 2) with { Stamp = Peer }, At(5, 2), At(4, 1)));

        Assert.Equal(At(5, 2), Assert.Single(leader.Sent.OfType<RollbackSuspected>()).Acknowledged);
    }

    [Fact]
    public void A_replacement_learns_first_and_inherits_the_node_and_the_weight()
    {
        GroupConfiguration group = Groups.Of(new WeightedRule([new(new(1), 2), new(new(2), 3), new(new(3), 2)], 4, 4));
        ReplicaUnderTest leader = Leading(epoch: 5, [], group);
        leader.Hear(new AppendAccepted(leader.From(3, 5), new LogIndex(1)));

        leader.Step(new ReplacementHosted(leader.Now, new ReplicaId(2), new ReplicaId(6)));

        GroupConfiguration next = leader.Single<ConfigurationChanged>().Configuration;
        Assert.Equal(new Member(new(6), new(2), MemberRole.Learner), next.Find(new(6)));
        Assert.Equal(group.Quorums.Rule, next.Quorums.Rule);
        Assert.Equal(new WeightedRule([new(new(1), 2), new(new(6), 3), new(new(3), 2)], 4, 4), next.Target!.Quorums);

        // The right disk is back before the replacement has caught up.
        leader.Persist();
        leader.Hear(new AppendAccepted(leader.From(3, 5), new LogIndex(2)));
        leader.Step(new ReplacementHosted(leader.Now, new ReplicaId(6), new ReplicaId(2)));

        Assert.Equal<Member>(group.Members, leader.Single<ConfigurationChanged>().Configuration.Members);
    }

    [Fact]
    public void A_leader_proves_its_removal_to_a_former_member_that_is_offered_as_a_replacement()
    {
        ReplicaUnderTest leader = LeadingWithoutReplica2();

        leader.Step(new ReplacementHosted(leader.Now, new ReplicaId(4), new ReplicaId(2)));

        Assert.Equal(new ReplicaId(2), Assert.Single(leader.Sent.OfType<MembershipEnded>()).Envelope.To);
        Assert.Empty(leader.Recorded);
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public void A_member_that_asks_a_predecessor_is_shown_that_its_storage_went_back(ulong run, bool isShown)
    {
        ReplicaUnderTest replica = Start(Ours);
        replica.Hear(new MembershipInquiry(replica.From(2, 4, run: 3) with { Stamp = Peer }));

        replica.Hear(new MembershipInquiry(replica.From(2, 0, run) with { To = new ReplicaId(8), Stamp = Peer }));

        Assert.Equal(isShown ? 1 : 0, replica.Sent.OfType<RollbackSuspected>().Count(suspicion => suspicion.Envelope.To == new ReplicaId(2)));
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    [InlineData(9, false)]
    public void A_vote_request_for_a_predecessor_gets_no_vote_and_a_former_member_gets_the_proof(ulong sender, bool isRemoved)
    {
        ReplicaUnderTest leader = LeadingWithoutReplica2();

        leader.Hear(new VoteRequest(leader.From(sender, 9) with { To = new ReplicaId(8) }, At(8, 100), leadershipTransfer: true));

        Assert.Equal(isRemoved ? 1 : 0, leader.Sent.OfType<MembershipEnded>().Count());
        Assert.Empty(leader.Recorded);
        Assert.Equal(LineRole.Leader, leader.Line.RoleKind);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_voter_keeps_the_leaders_longer_lease(bool restarts)
    {
        ReplicaUnderTest replica = Start(Ours);
        replica.Hear(new Heartbeat(replica.From(2, 4), new ReadRound(1), commit: null) { Lease = TimeSpan.FromSeconds(5) });
        Assert.IsType<HeartbeatAnswer>(Assert.Single(replica.Gated));
        replica = restarts ? Start(Ours, lease: Stored(replica)!.Lease) : replica;
        replica.Persist();

        foreach (bool hasExpired in (bool[])[false, true])
        {
            replica.Pass(TimeSpan.FromSeconds(3));
            replica.Hear(new PreVoteRequest(replica.From(3, 4), new LeaderEpoch(5), At(4, 1)));
            Assert.Equal(hasExpired, Assert.IsType<PreVoteAnswer>(Assert.Single(replica.Sent)).Granted);
        }
    }

    private static ReplicaUnderTest LeadingWithoutReplica2()
    {
        ReplicaUnderTest leader = Leading(epoch: 5, [], Groups.Of(new MajorityRule([new(1), new(3), new(4)])));
        leader.Hear(new AppendAccepted(leader.From(3, 5), new LogIndex(1)));
        return leader;
    }

    private static ReplicaMetadata? Stored(ReplicaUnderTest replica) => replica.Recorded.OfType<EpochPromised>().LastOrDefault()?.Metadata;

    /// <summary>A follower in epoch 4 and its second run, recovered from two records.</summary>
    private static ReplicaUnderTest Start(Lineage lineage, bool isEmpty = false, TimeSpan? lease = null)
    {
        GroupConfiguration group = Groups.Majority(3);
        HistoryEvent[] records = [new EpochPromised(new(4), default, new(1)), new EntriesAppended(isEmpty ? [] : [Entry(At(4, 1))])];
        var recovered = RecoveredReplica.Fold(group, new(1), records, new(2), guarded: null, damage: null);
        recovered.Metadata = new ReplicaMetadata(group, "kv", SessionLimits.Default, lease ?? new LineOptions().LeaseDuration, lineage);
        recovered.SettingsHash = Peer.Settings;
        var replica = new ReplicaUnderTest(recovered);
        replica.Persist();
        return replica;
    }
}
