using ActorPhysics.Core.Assignments;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Tests.Harness;
using static ActorPhysics.Protocol.Tests.Harness.ReplicaUnderTest;

namespace ActorPhysics.Protocol.Tests.Line;

/// <summary>Replica 1 of two, with the real rules of the config group. At first replica 2 is the primary of epoch 1, and both hold one entry.</summary>
public sealed class AssignedTests
{
    private static readonly ReplicaId One = new(1);
    private static readonly ReplicaId Two = new(2);
    private static readonly ReplicaId Three = new(3);

    private ConfigState _config = ConfigState.Empty.With(new Assignment(Groups.Id, Groups.Incarnation, 2, new LeaderEpoch(1), Two, [One, Two], At(1, 1)));
    private ReplicaUnderTest _replica = Holding(epoch: 1, [At(1, 1)], Pair());

    private Assignment Decided => _config.AssignmentOf(Groups.Id, Groups.Incarnation);

    private MembershipStage Stage => _replica.Line.Configurations.Newest.Stage;

    private ulong Committed => _replica.Line.Boundaries.Committed.Value;

    [Fact]
    public void A_backup_claims_after_its_promise_is_durable_and_drops_the_silent_primary()
    {
        LookForPrimary();
        _replica.Fire(LineTimer.Election);
        Assert.Equal(LineRole.Candidate, _replica.Line.RoleKind);
        Assert.Empty(_replica.Effects.OfType<AskConfigGroup>());

        _replica.Persist();
        Answer();
        _replica.Persist();

        Assert.Equal("epoch 2, primary r1, in-sync set {r1}", Decided.ToString());
        Assert.Equal(2UL, Committed);
    }

    [Fact]
    public void A_backup_gives_way_to_a_member_that_refuses()
    {
        LookForPrimary();
        _replica.Hear(new PreVoteAnswer(_replica.From(2, 1), new LeaderEpoch(2), granted: false));
        _replica.Fire(LineTimer.Election);

        Assert.Equal(LineRole.PreCandidate, _replica.Line.RoleKind);
    }

    [Fact]
    public void A_restored_replica_below_the_floor_does_not_lead_by_the_grant_of_its_lost_run()
    {
        LookForPrimary();
        _config = _config.With(Decided with { Version = 3, Floor = At(1, 9) });
        Assert.Equal(ConfigOutcome.Done, Apply(Claim(One, epoch: 2, At(1, 9))));

        _replica.Fire(LineTimer.Election);
        _replica.Persist();
        Answer();

        Assert.Equal((LineRole.Follower, new LeaderEpoch(2)), (_replica.Line.RoleKind, _replica.Line.Epoch));
    }

    [Fact]
    public void A_replica_outside_the_set_waits_and_says_why()
    {
        _config = _config.With(Decided with { InSync = [Two] });
        LookForPrimary();
        _replica.Fire(LineTimer.Election);

        Assert.Equal(new LeaderEpoch(1), _replica.Line.Epoch);
        Assert.StartsWith("waiting for an in-sync member (n2)", _replica.Line.Obstacle, StringComparison.Ordinal);
        Assert.Equal(ConfigOutcome.Refused, Apply(Claim(One, epoch: 2, At(1, 9))));
    }

    [Fact]
    public void The_config_group_refuses_a_wiped_member_a_used_epoch_and_a_stale_change()
    {
        Assignment shrunk = Decided with { Version = 3, InSync = [Two] };

        Assert.Equal(ConfigOutcome.Refused, Apply(Claim(One, epoch: 2, tail: default)));
        Assert.Equal(ConfigOutcome.Refused, Apply(Claim(One, epoch: 1, At(1, 1))));
        Assert.Equal(ConfigOutcome.Done, Apply(new ChangeInSync(shrunk)));
        Assert.Equal(ConfigOutcome.Done, Apply(new ChangeInSync(shrunk with { Version = 4, InSync = [One, Two] })));
        Assert.Equal(ConfigOutcome.Refused, Apply(new ChangeInSync(shrunk)));
        Assert.Equal(Decided, ConfigState.TryRestore(_config.Parts, out _)!.AssignmentOf(Groups.Id, Groups.Incarnation));
    }

    [Fact]
    public void After_a_forced_recovery_the_old_incarnation_gets_no_primary()
    {
        Assert.Equal(ConfigOutcome.Done, Apply(Claim(One, epoch: 2, At(1, 1)) with { Incarnation = new GroupIncarnation(5) }));
        Assert.Equal(ConfigOutcome.Refused, Apply(Claim(Two, epoch: 3, At(1, 9))));
    }

    [Fact]
    public void A_new_group_commits_only_after_its_floor_is_recorded()
    {
        (_config, _replica) = (ConfigState.Empty, Holding(epoch: 1, [], Pair()));
        BecomePrimary();
        Acknowledge(1);
        Assert.Equal(0UL, Committed);

        Answer();

        Assert.Equal((1UL, At(2, 1)), (Committed, Decided.Floor));
    }

    [Fact]
    public void Commits_and_reads_wait_for_a_lost_backup_until_the_smaller_set_is_known_to_be_committed()
    {
        BecomePrimary();
        Acknowledge(2);
        Write();
        _replica.Step(new ReadRequested(_replica.Now, LineReadLevel.Strong, [new RequestToken(2, 1)]));
        _replica.Step(new EntriesApplied(_replica.Now, new LogIndex(2)));
        Assert.Empty(_replica.Effects.OfType<ServeReads>());

        _replica.Step(new PeerDisconnected(_replica.Now, Two));
        Answer(isLost: true);
        _replica.Fire(LineTimer.Heartbeat);
        Assert.Equal(2UL, Committed);

        Answer();
        Assert.Equal(3UL, Committed);
        Assert.Single(_replica.Effects.OfType<ServeReads>());
    }

    [Fact]
    public void A_backup_is_proposed_when_it_holds_the_trunk_and_stays_required_while_the_outcome_is_unknown()
    {
        _config = _config.With(Decided with { Primary = One, InSync = [One] });
        BecomePrimary();
        Write();
        Acknowledge(2);
        Assert.Empty(_replica.Effects.OfType<AskConfigGroup>());

        Acknowledge(3);
        Answer(isLost: true);
        _replica.Step(new PeerDisconnected(_replica.Now, Two));
        Write();

        Assert.Equal(2, Decided.InSync.Length);
        Assert.Equal(3UL, Committed);
    }

    [Fact]
    public void Silence_is_not_offered_to_a_connected_backup_outside_the_set()
    {
        _replica = Holding(epoch: 1, [At(1, 1)], Pair(), _replica.Options with { QuiesceAfter = TimeSpan.FromMilliseconds(1) });
        BecomePrimary();
        Acknowledge(2);
        _replica.Step(new EntriesApplied(_replica.Now, new LogIndex(2)));
        _replica.Fire(LineTimer.Heartbeat);
        _replica.Hear(new HeartbeatAnswer(_replica.From(2, 2), _replica.Sent.OfType<Heartbeat>().Single().Round));
        _replica.Fire(LineTimer.Heartbeat);
        Assert.Single(_replica.Sent.OfType<Quiesce>());

        _replica.Pass(_replica.Options.ElectionTimeoutMaximum);
        _replica.Fire(LineTimer.Heartbeat);
        Answer();
        Assert.Equal([One], Decided.InSync.ToArray());

        for (int beat = 0; beat < 3; beat++)
        {
            _replica.Pass(_replica.Options.HeartbeatInterval);
            _replica.Fire(LineTimer.Heartbeat);
            Assert.IsType<Heartbeat>(Assert.Single(_replica.Sent));
        }
    }

    [Fact]
    public void A_primary_whose_change_is_refused_steps_down()
    {
        BecomePrimary();
        Apply(Claim(Two, epoch: 3, At(1, 1)));
        _replica.Step(new PeerDisconnected(_replica.Now, Two));
        Answer();

        Assert.Equal((LineRole.Follower, new LeaderEpoch(3), 0UL), (_replica.Line.RoleKind, _replica.Line.Epoch, Committed));
    }

    [Fact]
    public void A_wiped_member_gets_no_entries_until_it_has_left_the_set()
    {
        BecomePrimary();
        var empty = new AppendConflict(_replica.From(2, 2), At(1, 1), hint: default);

        _replica.Hear(empty);
        Assert.Empty(_replica.Sent);
        Answer();
        _replica.Hear(empty);

        Assert.Equal(One, Assert.Single(Decided.InSync));
        Assert.IsType<AppendEntries>(Assert.Single(_replica.Sent));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_primary_may_leave_only_while_a_member_that_stays_is_alive(bool isBackupAlive)
    {
        BecomePrimary();
        Acknowledge(2);
        if (!isBackupAlive)
        {
            _replica.Step(new PeerDisconnected(_replica.Now, Two));
            Answer();
        }

        var target = new MembershipTarget(_replica.Configuration.Members[1..], new AssignedRule([Two], 1));
        _replica.Step(new MembershipRequested(_replica.Now, new RequestToken(5, 5), _replica.Configuration.Epoch, target));

        Assert.Equal(isBackupAlive ? MembershipStage.Joint : MembershipStage.Settled, _replica.Line.Configurations.Newest.Stage);
        Assert.Equal(isBackupAlive ? [] : [Refusal.Unavailable], _replica.Effects.OfType<RefuseRequests>().Select(refused => refused.Refusal));
    }

    [Fact]
    public void Below_min_in_sync_open_writes_end_as_unknown_and_new_ones_are_refused()
    {
        _replica = Holding(epoch: 1, [At(1, 1)], Pair(minInSync: 2));
        BecomePrimary();
        Write();
        _replica.Step(new PeerDisconnected(_replica.Now, Two));
        Answer();
        Assert.Equal(Refusal.OutcomeUnknown, _replica.Single<RefuseRequests>().Refusal);

        _replica.Write("y");

        Assert.Contains("min-in-sync is 2", _replica.Single<RefuseRequests>().Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Below_min_in_sync_a_command_commits_only_when_its_second_copy_is_back_and_reads_go_on_without_it()
    {
        LoseBackupDuringWrite();
        _replica.Step(new EntriesApplied(_replica.Now, new LogIndex(2)));
        Read();
        Assert.Equal(2UL, Committed);
        Assert.Single(_replica.Effects.OfType<ServeReads>());

        _replica.Step(new PeerConnected(_replica.Now, Two));
        Acknowledge(3);

        Assert.Equal(3UL, Committed);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 3)]
    public void A_new_primary_below_min_in_sync_serves_strong_reads_only_if_its_commands_are_known_to_be_committed(ulong floor, ulong committed)
    {
        _config = _config.With(Decided with { Primary = One, InSync = [One], Floor = At(1, floor) });
        _replica = Holding(epoch: 1, [At(1, 1), At(1, 2)], Pair(minInSync: 2));
        BecomePrimary();
        Read();

        Assert.Equal(committed, Committed);
        Assert.Equal(committed == 0, _replica.Effects.OfType<RefuseRequests>().Any(refused => refused.Detail!.Contains("so are strong reads", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_read_that_was_confirmed_before_the_first_commit_waits_for_a_backup_that_has_joined_since()
    {
        _config = _config.With(Decided with { Primary = One, InSync = [One] });
        _replica = Holding(epoch: 1, [At(1, 1), At(1, 2)], Pair(minInSync: 2));
        WinClaim();
        Read();
        _replica.Persist();

        Acknowledge(3);
        _replica.Step(new EntriesApplied(_replica.Now, new LogIndex(3)));
        Assert.Empty(_replica.Effects.OfType<ServeReads>());

        _replica.Fire(LineTimer.Heartbeat);
        _replica.Hear(new HeartbeatAnswer(_replica.From(2, 2), _replica.Sent.OfType<Heartbeat>().Single().Round));
        Assert.Single(_replica.Effects.OfType<ServeReads>());
    }

    [Fact]
    public void The_first_floor_does_not_cover_a_command_that_has_one_copy()
    {
        (_config, _replica) = (ConfigState.Empty, Holding(epoch: 1, [], Pair(minInSync: 2)));
        BecomePrimary();
        Write();
        _replica.Step(new PeerDisconnected(_replica.Now, Two));
        Answer();
        Answer();

        Assert.Equal((1UL, At(2, 1)), (Committed, Decided.Floor));
    }

    [Fact]
    public void A_lost_backup_is_replaced_although_a_command_holds_back_every_commit()
    {
        LoseBackupDuringWrite();
        ChangeMembers(One, Three);
        Acknowledge(4, Three);
        Assert.Equal((MembershipStage.Learning, 2UL), (Stage, Committed));

        _replica.Fire(LineTimer.Heartbeat);

        Assert.Equal((MembershipStage.Joint, 4UL), (Stage, Committed));
    }

    [Fact]
    public void A_backup_leaves_only_when_its_successor_holds_every_committed_command()
    {
        _replica = Holding(epoch: 1, [At(1, 1)], Pair(minInSync: 2));
        BecomePrimary();
        Acknowledge(2);
        ChangeMembers(One, Three);
        Write();
        Acknowledge(4);
        Acknowledge(3, Three);
        _replica.Fire(LineTimer.Heartbeat);
        Assert.Equal((MembershipStage.Learning, 4UL), (Stage, Committed));

        // Commits wait for the learner now, or it would never draw level under load.
        Write();
        Acknowledge(5);
        Assert.Equal(4UL, Committed);

        Acknowledge(5, Three);
        Write();
        Acknowledge(7);

        Assert.Equal((MembershipStage.Joint, 6UL), (Stage, Committed));
    }

    [Fact]
    public void A_commit_certificate_needs_every_member_of_the_set_that_it_names()
    {
        BecomePrimary();
        Acknowledge(2);
        CommitEvidence evidence = _replica.Line.LatestCommit!.Evidence;

        Assert.Equal(2, evidence.InSync.Count);
        Assert.Null(CommitCertificate.TryProve(evidence with { Acknowledgements = evidence.Acknowledgements.RemoveAt(1) }, Pair()));
        Assert.Null(CommitCertificate.TryProve(evidence with { InSync = default }, Pair()));
    }

    [Fact]
    public void A_membership_change_keeps_the_authority_and_enough_voters()
    {
        GroupConfiguration pair = Pair(minInSync: 2);

        Assert.Null(Reconfiguration.TryBegin(pair, new MembershipTarget(pair.Members, new MajorityRule([One, Two])), out string? elected));
        Assert.Null(Reconfiguration.TryBegin(pair, new MembershipTarget([pair.Members[0]], new AssignedRule([One], 2)), out string? tooFew));
        Assert.Contains("between elected and assigned", elected, StringComparison.Ordinal);
        Assert.Contains("min-in-sync", tooFew, StringComparison.Ordinal);
    }

    private static GroupConfiguration Pair(int minInSync = 1) => Groups.Of(new AssignedRule([One, Two], minInSync));

    private static ClaimPrimary Claim(ReplicaId claimant, ulong epoch, LogPosition tail) =>
        new(Groups.Id, Groups.Incarnation, new LeaderEpoch(epoch), claimant, tail, [One, Two], ReplicaId.None);

    private ConfigOutcome Apply(ConfigCommand command)
    {
        (_config, ConfigResult result) = _config.Apply(command, default);
        return result.Outcome;
    }

    private void Answer(bool isLost = false)
    {
        AskConfigGroup request = _replica.Single<AskConfigGroup>();
        if (request.Command is not null)
        {
            Apply(request.Command);
        }

        _replica.Step(new ConfigGroupAnswered(_replica.Now, request, isLost ? null : Decided));
    }

    private void LookForPrimary()
    {
        _replica.Pass(_replica.Options.ElectionTimeoutMaximum);
        _replica.Fire(LineTimer.Election);
        Answer();
    }

    private void WinClaim()
    {
        LookForPrimary();
        _replica.Hear(new PreVoteAnswer(_replica.From(2, 1), new LeaderEpoch(2), granted: true));
        _replica.Persist();
        Answer();
    }

    private void BecomePrimary()
    {
        WinClaim();
        _replica.Persist();
    }

    private void Write()
    {
        _replica.Write("x");
        _replica.Persist();
    }

    private void Read() => _replica.Step(new ReadRequested(_replica.Now, LineReadLevel.Strong, [new RequestToken(2, 1)]));

    private void LoseBackupDuringWrite()
    {
        _replica = Holding(epoch: 1, [At(1, 1)], Pair(minInSync: 2));
        BecomePrimary();
        Acknowledge(2);
        Write();
        _replica.Step(new PeerDisconnected(_replica.Now, Two));
        Answer();
    }

    private void ChangeMembers(params ReplicaId[] voters)
    {
        var target = new MembershipTarget([.. voters.Select(voter => new Member(voter, new NodeId(voter.Value), MemberRole.Voter))], new AssignedRule([.. voters], 2));
        _replica.Step(new MembershipRequested(_replica.Now, new RequestToken(5, 5), _replica.Configuration.Epoch, target));
        _replica.Persist();
    }

    private void Acknowledge(ulong index, ReplicaId? from = null) => _replica.Hear(new AppendAccepted(_replica.From((from ?? Two).Value, 2), new LogIndex(index)));
}
