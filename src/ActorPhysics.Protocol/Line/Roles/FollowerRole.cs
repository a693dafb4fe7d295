using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.State;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Repair;
using ActorPhysics.Protocol.Retention;

namespace ActorPhysics.Protocol.Line.Roles;

/// <summary>Follows the leader of the current epoch, or waits for one.</summary>
internal sealed class FollowerRole(ReplicaState state, IRoleSwitch roles, LogReceiver receiver, SnapshotReceiver snapshots, RepairSeeker repair)
    : Role(state, roles)
{
    private readonly ForwardedReads _reads = new(state, roles);
    private MonotonicTime _electionDue;

    // The leader fell silent with this replica's consent: no timer is set.
    private bool _asleep;

    // The leader's node is gone, nobody asked for anything, and the election is due in this group's turn.
    private bool _waitsInTurn;

    // The replica has just started, or has lost its leader's connection: no message is on its way that load could delay.
    private bool _expectsNoLeader;

    /// <summary>Whether load explains why the leader has not been heard since the last promise to it ended.</summary>
    public bool ExpectsLateHeartbeat => !_expectsNoLeader && !State.Leader.IsNone && State.Now < State.BoundUntil + State.Allowance.Silence;

    public override LineRole Kind => LineRole.Follower;

    public override bool IsAsleep => _asleep;

    public override bool IsHandingOver => State.HandedOver is { } transfer && State.Now < transfer.Deadline;

    /// <summary>As leader it would answer nobody until it has applied its backlog, or its node is unfit.</summary>
    private bool WouldLeadBadly => State.StandsLast || (!State.Leader.IsNone && Roles.Applier.HasBacklog);

    /// <summary>The wait is bounded, since no other replica may be able to win.</summary>
    private bool LetsOthersStandFirst => WouldLeadBadly && State.Now < _electionDue + State.Options.ElectionTimeoutMaximum;

    public override void Enter()
    {
        AwaitLeader(State.Now);
        repair.Seek();
    }

    /// <summary>
    /// The replica's life begins, or begins again. If the others live, they refuse: they hear a leader, or give the one that fell silent time to answer. If they have just
    /// begun as well, there is no leader to wait for.
    /// </summary>
    public void Begin()
    {
        _expectsNoLeader = true;
        TimeSpan turn = State.Options.ElectionTimeoutMinimum / 3;
        _electionDue = MonotonicTime.Max(State.Now, State.BoundUntil) + State.Random.Between(turn / 5, turn);
        State.Emit(new SetTimer(LineTimer.Election, _electionDue));
    }

    public override void Leave() => _reads.RefuseAll(Refusal.Unavailable);

    public override void OnTimer(LineTimer timer)
    {
        if (timer != LineTimer.Election || _asleep)
        {
            return;
        }

        if (!IsHandingOver)
        {
            State.EndHandOver();
        }

        MonotonicTime giveUpBefore = State.Now - State.PeerTimeout;
        _reads.OnTick(giveUpBefore);
        Roles.Applier.RefuseReadsOlderThan(giveUpBefore);
        repair.Seek();
        if (State.Now < _electionDue)
        {
            // The leader was heard since the timer was set; it is re-armed only here, not at each heartbeat.
            State.Emit(new SetTimer(LineTimer.Election, _electionDue));
        }
        else if (PostponeElection(_electionDue, roundTrips: _expectsNoLeader ? 0 : 2, TurnAfterLeader()?.Place))
        {
            return;
        }
        else if (State.MayStand && LetsOthersStandFirst)
        {
            State.Emit(new SetTimer(LineTimer.Election, State.Now + (State.Options.ElectionTimeoutMinimum / 6)));
        }
        else if (State.MayStand && State.Now >= State.BoundUntil)
        {
            Roles.StandForPreVote($"{Describe(State.Leader)} was silent for an election timeout");
        }
        else if (State.MayStand)
        {
            AwaitLeader(State.BoundUntil);
        }
        else
        {
            AskForMembership();
            AwaitLeader(State.Now);
        }
    }

    public override void OnLeaderMessage(LineMessage message)
    {
        _expectsNoLeader = false;
        _electionDue = State.Now + Patience();
        if (message is Quiesce quiesce)
        {
            OnQuiesce(quiesce);
            return;
        }

        if (_asleep || _waitsInTurn)
        {
            EndWait();
            State.Emit(new SetTimer(LineTimer.Election, _electionDue));
        }

        switch (message)
        {
            case AppendEntries append:
                receiver.OnAppend(append);
                break;
            case Heartbeat heartbeat:
                OnHeartbeat(heartbeat);
                break;
            case SnapshotChunk chunk:
                snapshots.OnChunk(chunk);
                break;
            case ReadIndexAnswer answer:
                _reads.OnAnswer(answer, receiver);
                break;
            case RepairAnswer answer:
                repair.OnAnswer(answer);
                break;
            case TransferNow order when order.Successor != State.Self && !order.Successor.IsNone:
                Roles.VoteFor(order.Successor, order.SuccessorNonce, order.Tail);
                return;
            case TransferNow when State.MayStand:
                Roles.StandForElection(leadershipTransfer: true, $"{message.Envelope.From} handed over");
                return;
            default:
                break;
        }

        repair.OnProgress(receiver.Matched);
    }

    public override void OnDurable() => repair.OnProgress(receiver.Matched);

    public override void OnDisturbed()
    {
        if (_asleep)
        {
            Rouse();
        }
    }

    public override void OnWrite(WriteRequested write)
    {
        Attend();
        base.OnWrite(write);
    }

    public override void OnTransfer(TransferRequested transfer)
    {
        Attend();
        base.OnTransfer(transfer);
    }

    public override void OnMembership(MembershipRequested change)
    {
        Attend();
        base.OnMembership(change);
    }

    public override void OnRead(ReadRequested read)
    {
        Attend();
        if (read.Level == LineReadLevel.Strong && !State.Leader.IsNone)
        {
            _reads.Forward(read.Requests);
        }
        else
        {
            base.OnRead(read);
        }
    }

    public override void OnPeerConnected(ReplicaId peer)
    {
        if (peer != State.Leader)
        {
            return;
        }

        _reads.Resend();
        if (State.Options.QuiesceAfter is not null)
        {
            // The leader may have slept through it, while this replica was woken by the loss.
            State.SendNow(new WakeUp(State.EnvelopeTo(peer)));
        }
    }

    public override void OnPeerDisconnected(ReplicaId peer)
    {
        if (peer != State.Leader)
        {
            return;
        }

        // Nobody votes before the promises expire, so the pre-vote comes just after. Without leases that is at once.
        State.HeardUntil = State.Now;
        StandSoon();
        if (_asleep && State.Options.WakeSpread > TimeSpan.Zero)
        {
            _waitsInTurn = true;
            _electionDue += State.Random.Between(TimeSpan.Zero, State.Options.WakeSpread);
        }

        _asleep = false;
        State.Emit(new SetTimer(LineTimer.Election, _electionDue));
    }

    /// <summary>
    /// All followers hear of the loss at the same moment: they stand one after the other, so that the votes are not split. The first leaves the others a moment
    /// to hear of it, and their promises to end; a little chance is for those who disagree about whose turn it is.
    /// </summary>
    private void StandSoon()
    {
        _expectsNoLeader = true;
        TimeSpan turn = State.Options.ElectionTimeoutMinimum / 3;
        TimeSpan moment = State.Random.Between(turn / 10, turn / 5);
        _electionDue = MonotonicTime.Max(State.Now, State.BoundUntil) + (turn * (TurnAfterLeader()?.Place ?? 1)) + moment;
    }

    /// <summary>
    /// How long the leader may be silent. Each of its followers has a part of the time between the shortest and the longest election timeout: whose turn comes first
    /// stands early, and no two stand at once.
    /// </summary>
    private TimeSpan Patience()
    {
        (int place, int heirs) = TurnAfterLeader() ?? (0, 1);
        TimeSpan part = (State.Options.ElectionTimeoutMaximum - State.Options.ElectionTimeoutMinimum) / heirs;
        return State.Options.ElectionTimeoutMinimum + (part * place) + State.Random.Between(TimeSpan.Zero, part);
    }

    /// <summary>This replica's place among those who may follow the leader; null if it has none. It differs from group to group, or one node would inherit all of another's.</summary>
    private (int Place, int Heirs)? TurnAfterLeader()
    {
        int voters = State.Configuration.Quorums.Members.Length;
        int leader = State.Configuration.Quorums.PositionOf(State.Leader);
        if (voters < 2 || leader < 0 || State.Position < 0)
        {
            return null;
        }

        // Witnesses vote but never stand: nobody waits for their turn.
        int heirs = 0;
        int place = 0;
        for (int behind = 1; behind < voters; behind++)
        {
            ReplicaId next = State.Configuration.Quorums.Members[(leader + behind) % voters];
            place = next == State.Self ? heirs : place;
            heirs += State.Configuration.MayLead(next) ? 1 : 0;
        }

        return heirs == 0 ? null : ((int)(((ulong)place + State.Configuration.Group.Value) % (ulong)heirs), heirs);
    }

    /// <summary>
    /// Falls silent with the leader, if this replica has all that the leader has, knows that it is trunk, and waits for nothing. Its promise to the
    /// leader ends when it would have ended anyway.
    /// </summary>
    private void OnQuiesce(Quiesce quiesce)
    {
        bool hasEverything = quiesce.End == State.Log.Tail && receiver.Matched == quiesce.End.Index && State.IsLevel;
        bool waitsForNothing = State.Damage is null && !_reads.IsAwaited && !Roles.Applier.IsAwaited;
        if (hasEverything && waitsForNothing && !State.Lost.Contains(State.Leader))
        {
            EndWait();
            _asleep = true;
            State.SendNow(new QuiesceAccepted(State.EnvelopeTo(State.Leader), quiesce.Round));
        }
    }

    /// <summary>A client needs the leader: whether there is one must be known soon.</summary>
    private void Attend()
    {
        if (_asleep)
        {
            Rouse();
        }
        else if (_waitsInTurn)
        {
            EndWait();
            StandSoon();
            State.Emit(new SetTimer(LineTimer.Election, _electionDue));
        }
    }

    /// <summary>
    /// Waits for signs of life again, and asks for one: the leader may be silent because that was agreed, or because it is no more. It gets the time to answer
    /// before this replica helps to depose it.
    /// </summary>
    private void Rouse()
    {
        EndWait();
        State.HeardUntil = MonotonicTime.Max(State.HeardUntil, State.Now + State.Options.LeaseDuration);
        AwaitLeader(State.Now);
        State.SendNow(new WakeUp(State.EnvelopeTo(State.Leader)));
    }

    private void EndWait()
    {
        _asleep = false;
        _waitsInTurn = false;
    }

    /// <summary>The applied state became a snapshot's: the log matches the leader's through it.</summary>
    public void OnSnapshotInstalled(LogPosition position)
    {
        receiver.OnInstalled(position);
        snapshots.OnInstalled(position);
    }

    private void OnHeartbeat(Heartbeat heartbeat)
    {
        // While an edit of the lease is rolled out, the leader may count on a longer promise than this node's settings make.
        TimeSpan lease = heartbeat.Lease > State.Options.LeaseDuration ? heartbeat.Lease : State.Options.LeaseDuration;
        MonotonicTime until = State.Now + lease;
        if (State.Metadata is { } metadata && metadata.Lease != lease && State.PromisedUntil <= until)
        {
            State.Store(metadata with { Lease = lease });
        }

        if (heartbeat.WithoutLease)
        {
            State.HeardUntil = until;
        }
        else
        {
            State.PromisedUntil = MonotonicTime.Max(State.PromisedUntil, until);
        }

        receiver.Learn(heartbeat.Commit);
        State.SendNow(new HeartbeatAnswer(State.EnvelopeTo(heartbeat.Envelope.From), heartbeat.Round)
        {
            IsHalted = Roles.Applier.IsHalted || State.Damage is not null,
            WantedState = Roles.Applier.WantedState,
            Applied = State.Boundaries.Applied,
        });
    }

    /// <summary>Nobody feeds a replica that was removed while it was away, and it may not stand: so it asks.</summary>
    private void AskForMembership()
    {
        foreach (Member member in State.Configuration.Members)
        {
            if (member.Replica != State.Self)
            {
                State.SendNow(new MembershipInquiry(State.EnvelopeTo(member.Replica)));
            }
        }
    }

    private void AwaitLeader(MonotonicTime from)
    {
        _electionDue = MonotonicTime.Max(from, State.Now) + State.Random.Between(State.Options.ElectionTimeoutMinimum, State.Options.ElectionTimeoutMaximum);
        State.Emit(new SetTimer(LineTimer.Election, _electionDue));
    }

    private static string Describe(ReplicaId leader) => leader.IsNone ? "every leader" : $"leader {leader}";

    public override Role Fork(in RoleParts parts)
    {
        var fork = new FollowerRole(parts.State, parts.Roles, parts.Receiver!, parts.Snapshots, parts.Repair)
        {
            _electionDue = _electionDue,
            _asleep = _asleep,
            _waitsInTurn = _waitsInTurn,
            _expectsNoLeader = _expectsNoLeader,
        };
        fork._reads.CopyFrom(_reads);
        return fork;
    }

    public override void DigestTo(FingerprintBuilder digest)
    {
        _reads.DigestTo(digest);
        digest.AddRemaining(_electionDue);
        digest.Add(_asleep);
        digest.Add(_waitsInTurn);
    }
}
