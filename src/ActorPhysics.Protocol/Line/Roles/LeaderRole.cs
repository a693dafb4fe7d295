using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.FailureModels;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Quorums;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.State;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Repair;

namespace ActorPhysics.Protocol.Line.Roles;

/// <summary>
/// Leads one epoch. When may it commit? When the quorum system says that a commit quorum holds an index, durably where the failure model asks
/// for it, and the entry there was appended in this very epoch (seed §4.3): <see cref="AdvanceCommit"/>.
/// </summary>
internal sealed class LeaderRole : Role
{
    // How many election timeouts the log waits for a peer that is being reseeded and takes nothing.
    private const int SnapshotPatience = 16;

    // And how many a member that leaves may stay silent before it is given up.
    private const int LeavingPatience = 4;

    private readonly AuthorityCertificate _authority;
    private readonly List<PeerProgress> _peers;
    private readonly Replicator _replicator;
    private readonly LeaderReads _reads;
    private readonly RepairDesk _repairs;
    private readonly MembershipDriver _membership;
    private readonly LeaderSilence _silence;
    private LogIndex[] _held;
    private LeadershipTransfer? _transfer;
    private LogTime _latestTime;
    private readonly WetCommands _wet;

    public LeaderRole(ReplicaState state, IRoleSwitch roles, AuthorityCertificate authority, Assignment? assignment)
        : base(state, roles)
    {
        _authority = authority;
        _replicator = new Replicator(state);
        _peers = [.. state.Configuration.Members
            .Where(member => member.Replica != state.Self)
            .Select(ProgressOf)];
        _inSync = assignment is null ? null : new InSyncSet(state, _peers, assignment);
        _reads = new LeaderReads(state, roles.Applier, _peers, _inSync);
        _repairs = new RepairDesk(state, _reads);
        _membership = new MembershipDriver(state);
        _silence = new LeaderSilence(state, roles.Applier, _peers, _reads, _repairs, _inSync);
        _wet = new WetCommands();
        _held = new LogIndex[state.Configuration.Quorums.Members.Length];
    }

    public override LineRole Kind => LineRole.Leader;

    public IReadOnlyList<PeerProgress> Peers => _peers;

    public override bool IsAsleep => _silence.IsAsleep;

    public override bool IsHandingOver => _transfer is not null;

    // A commit may end this leadership, in the middle of a step.
    private bool Leads => State.Leader == State.Self;

    public override LogIndex? RetainsFrom => _peers.LowestReseed(State.Now, State.PeerTimeout * SnapshotPatience);

    public override void Enter()
    {
        State.Leader = State.Self;
        LineageRules.Propose(State);
        State.Append([NewBarrier()]);
        SendRound();
        FeedAll();
        AdvanceCommit();
        State.Emit(new SetTimer(LineTimer.Heartbeat, State.NextHeartbeat));
    }

    public override void Leave()
    {
        State.InSyncThrough = default;
        _reads.RefuseAll(Refusal.Unavailable);
        Roles.Applier.AbandonWetWrites(State.Leader);
        if (_transfer is { } transfer)
        {
            State.Emit(new RefuseRequests([transfer.Request], Refusal.TransferFailed, State.Leader));
        }
    }

    public override void OnTimer(LineTimer timer)
    {
        if (timer != LineTimer.Heartbeat)
        {
            return;
        }

        if (IsAsleep)
        {
            if (_silence.MissesWord)
            {
                Stir(isWork: false);
            }

            return;
        }

        if (_inSync is not null && !StaysPrimary(_inSync))
        {
            return;
        }

        if (!HasQuorum())
        {
            Roles.Follow(State.Epoch, ReplicaId.None, "no commit quorum was heard for an election timeout");
            return;
        }

        if (_transfer is { } transfer && State.Now >= transfer.Deadline)
        {
            EndTransfer(transfer);
        }

        if (_transfer is not null || !_silence.TryOffer())
        {
            SendRound();
        }

        foreach (PeerProgress peer in _peers)
        {
            RetryIfStuck(peer);
        }

        _peers.RemoveAll(HasLeft);
        GoOnWithMembership();
        if (Leads && !IsAsleep)
        {
            State.Emit(new SetTimer(LineTimer.Heartbeat, State.NextHeartbeat));
        }
    }

    public override void OnPeerMessage(LineMessage message)
    {
        if (_peers.Of(message.Envelope.From) is not { } peer)
        {
            return;
        }

        peer.LastHeard = State.Now;
        peer.Nonce = message.Envelope.Stamp.Nonce;
        NoteRun(peer, message.Envelope.FromRun);
        NoteLineage(peer, message.Envelope.Stamp.Lineage);
        switch (message)
        {
            case AppendAccepted accepted:
                _replicator.OnAccepted(peer, accepted);
                OnProgressOf(peer.Peer);
                AdvanceCommit();
                if (Leads)
                {
                    _replicator.Feed(peer);
                }

                OrderTransfer();
                break;
            case AppendConflict conflict when _inSync?.Withholds(peer, conflict) == true:
                ReviewInSync();
                break;
            case AppendConflict conflict:
                _replicator.OnConflict(peer, conflict);
                break;
            case HeartbeatAnswer answer:
                OnConfirmation(peer, answer);
                OrderTransfer();
                break;
            case SnapshotProgress progress:
                _replicator.OnSnapshotProgress(peer, progress);
                break;
            case SnapshotInstalled installed:
                _replicator.OnSnapshotInstalled(peer, installed);
                break;
            case QuiesceAccepted accepted:
                _silence.OnAccepted(peer, accepted);
                break;
            case WakeUp:
                Stir(isWork: false);
                break;
            case ReadIndexRequest request:
                Stir();
                _reads.OnQuestion(peer, request.Token);
                SendRoundIfWanted();
                break;
            case RepairRequest request:
                Stir();
                peer.Zero(State.Log.End.Next);
                _repairs.Await(peer.Peer, request.Token);
                SendRoundIfWanted();
                _replicator.Feed(peer);
                break;
            default:
                break;
        }
    }

    public override void OnDurable()
    {
        OnProgressOf(State.Self);
        AdvanceCommit();
        OrderTransfer();
    }

    public override void OnDisturbed() => Stir(isWork: false);

    public override bool IsOverloadedBehind(int waitingCommands, long waitingBytes) =>
        _wet.Bytes + waitingBytes > State.Options.MaximumUncommittedBytes
        || _wet.Commands + waitingCommands > State.Options.MaximumUncommittedCommands
        || _wet.ExpectedWait(State.Now, waitingBytes, State.Options.MaximumBatchBytes) > State.Options.MaximumWait;

    public override void OnWrite(WriteRequested write)
    {
        Stir();
        if (_transfer is not null || IsRemoved)
        {
            State.Emit(new RefuseRequests(write.Requests, Refusal.NotLeader, State.Self));
            return;
        }

        if (_inSync?.Shortage is { } shortage)
        {
            State.Emit(new RefuseRequests(write.Requests, Refusal.Unavailable, State.Self, shortage));
            return;
        }

        if (IsOverloadedBehind(waitingCommands: 0, waitingBytes: 0))
        {
            State.Emit(new RefuseRequests(write.Requests, Refusal.Overloaded, State.Self));
            return;
        }

        _latestTime = write.SetsTimeBack ? write.Time : LogTime.Max(_latestTime, write.Time);
        var entry = new CommandEntry(new LogPosition(State.Epoch, State.Log.End.Next), write.Commands, write.Requests.Count, _latestTime);
        State.Append([entry]);
        Roles.Applier.AwaitWrite(entry.Position.Index, write.Requests);
        _wet.Add(entry, State.Now);
        FeedAll();
        AdvanceCommit();
    }

    public override void OnRead(ReadRequested read)
    {
        Stir();
        if (_inSync?.ReadObstacle is { } obstacle)
        {
            State.Emit(new RefuseRequests(read.Requests, Refusal.Unavailable, State.Self, obstacle));
            return;
        }

        if (read.Level == LineReadLevel.Lease)
        {
            _reads.ServeByLease(read.Requests);
            SendRoundIfWanted(renewsLease: true);
            return;
        }

        _reads.Await(read.Requests);
        SendRoundIfWanted();
    }

    public override void OnTransfer(TransferRequested transfer)
    {
        if (transfer.Target == State.Self)
        {
            State.Emit(new TransferCompleted(transfer.Request, State.Self));
            return;
        }

        ReplicaId target = transfer.Target.IsNone ? _peers.MostAdvanced(State)?.Peer ?? ReplicaId.None : transfer.Target;
        PeerProgress? peer = _peers.Find(candidate => candidate.Peer == target);
        if (_transfer is not null || peer is null || !State.Configuration.MayLead(target))
        {
            State.Emit(new RefuseRequests([transfer.Request], Refusal.TransferFailed, State.Self));
            return;
        }

        // A transfer holds writes up until it ends, so none begins that cannot succeed.
        Stir();
        string? obstacle = _inSync?.Contains(target) == false ? "is not in the in-sync set" : peer.Connected && peer.IsLive(State.Now, State.PeerTimeout) ? null : "does not answer";
        if (obstacle is not null)
        {
            State.Emit(new RefuseRequests([transfer.Request], Refusal.TransferFailed, State.Self, $"{target} {obstacle}"));
            return;
        }

        _transfer = new LeadershipTransfer(transfer.Request, target, State.Now + State.PeerTimeout);
        _inSync?.Review(always: true);
        _replicator.Feed(peer);
        OrderTransfer();
    }

    public override void OnMembership(MembershipRequested change)
    {
        Stir();
        if (_membership.Begin(change, isHandingOver: _transfer is not null, _peers) is { } configuration)
        {
            Configure(configuration, [change.Request]);
        }
    }

    public override void OnSnapshotChunkRead(SnapshotChunkRead chunk)
    {
        if (_peers.Find(candidate => candidate.Peer == chunk.Peer) is { } peer)
        {
            _replicator.OnChunkRead(peer, chunk);
        }
    }

    /// <summary>A peer gets no entries while it takes a snapshot. So those that have the log take turns, and the others go on committing.</summary>
    public void Reseed(ReplicaId replica)
    {
        if (_peers.Of(replica) is { Connected: true, Mode: not ReplicationMode.Snapshot } peer
            && !_peers.Exists(other => other is { Connected: true, Snapshot: not null } && other.IsLive(State.Now, State.PeerTimeout)))
        {
            _replicator.Reseed(peer);
        }
    }

    private void OnConfirmation(PeerProgress peer, HeartbeatAnswer answer)
    {
        if (answer.Round > peer.ConfirmedRound && answer.Round <= _reads.Sent)
        {
            peer.ConfirmedRound = answer.Round;
            _membership.NoteService(peer, answer, Roles.Applier.IsHalted);
            if (answer.Round >= peer.CommitInRound.Round)
            {
                peer.CommitHeard = peer.CommitInRound.Frontier;
            }

            _reads.Confirm();
            _repairs.Confirm();
            SendRoundIfWanted();
        }
    }

    /// <summary>
    /// Moves C to the highest index that a commit quorum holds, if the entry there is of this epoch; what lies below is then trunk with it. An
    /// entry of an earlier epoch is never committed by counting: another leader could still replace it (Raft Figure 8).
    /// </summary>
    private void AdvanceCommit()
    {
        if (State.IsVoter)
        {
            _held[State.Position] = State.Configuration.FailureModel.Acknowledgement == AcknowledgementMeaning.Durable
                ? State.Boundaries.Durable
                : State.Boundaries.Appended;
        }

        foreach (PeerProgress peer in _peers)
        {
            if (peer.Position >= 0)
            {
                _held[peer.Position] = peer.Match;
            }
        }

        LogIndex frontier = State.Configuration.Quorums.CommitFrontier(_held);
        LogPosition inSyncBefore = State.InSyncThrough;
        frontier = _inSync?.Advance() ?? frontier;
        if (frontier <= State.Boundaries.Committed || State.Log.EpochAt(frontier) != State.Epoch)
        {
            if (State.InSyncThrough != inSyncBefore)
            {
                GoOnWithoutCommit();
            }

            return;
        }

        CommitEvidence evidence = CommitEvidence.Gather(State.Configuration, new LogPosition(State.Epoch, frontier), State.Self, _held);
        evidence = _inSync is null ? evidence : evidence with { InSync = _inSync.Required };
        CommitCertificate certificate = CommitCertificate.TryProve(evidence, State.Configuration, out CertificateRefusal? refusal)
            ?? throw new InvariantViolationException("CertificateValidity", $"{frontier} is held by a commit quorum but proves no commit: {refusal}");
        State.Commit(certificate, LogMatch.OfLeader(_authority, State.Log.End));
        _wet.CommitThrough(frontier);
        LineageRules.Confirm(State, _peers);
        _reads.Confirm();
        _repairs.Confirm();
        GoOnWithMembership();
    }

    public void FeedAll()
    {
        foreach (PeerProgress peer in _peers)
        {
            _replicator.Feed(peer);
        }
    }

    private void SendRound()
    {
        ReadRound round = _reads.Sent.Next;
        foreach (PeerProgress peer in _peers)
        {
            if (peer.Connected)
            {
                State.SendNow(new Heartbeat(State.EnvelopeTo(peer.Peer), round, _replicator.UnheardCommit(peer, round), withoutLease: !State.Options.LeaseReads) { Lease = State.Options.LeaseDuration });
            }
        }

        _reads.OnRoundSent(round);
        _repairs.Confirm();
    }

    private void SendRoundIfWanted(bool renewsLease = false)
    {
        if (renewsLease ? _reads.IsLeaseRenewalDue : _reads.WantsRound)
        {
            SendRound();
        }
    }

    /// <summary>Check-quorum: authority that cannot be exercised is given up, so that clients do not wait for it.</summary>
    private bool HasQuorum()
    {
        MemberSet live = State.IsVoter ? MemberSet.Of(State.Position) : MemberSet.Empty;
        foreach (PeerProgress peer in _peers)
        {
            if (peer.Position >= 0 && peer.IsLive(State.Now, State.PeerTimeout))
            {
                live = live.With(peer.Position);
            }
        }

        return State.Configuration.Quorums.IsCommitQuorum(live);
    }

    private void RetryIfStuck(PeerProgress peer)
    {
        bool appendLost = peer.InFlightSince is { } since && State.Now.Since(since) >= State.Options.ElectionTimeoutMinimum + State.Allowance.Silence;
        bool chunkLost = peer.Mode == ReplicationMode.Snapshot && State.Now.Since(peer.SnapshotAskedAt) >= State.PeerTimeout;
        bool idleProbe = peer.Mode == ReplicationMode.Probe && peer.InFlightBatches == 0;
        if (peer.Connected && (appendLost || chunkLost || idleProbe))
        {
            _replicator.Retry(peer);
        }
    }

    private void EndTransfer(LeadershipTransfer transfer)
    {
        _transfer = null;
        State.Emit(new RefuseRequests([transfer.Request], Refusal.TransferFailed, State.Self));
    }

    private void OrderTransfer()
    {
        if (Leads && _transfer is { } transfer && _inSync?.MaySucceed(transfer.Target) != false)
        {
            OrderTransfer(transfer);
        }
    }

    /// <summary>Hands over when nothing is open any more: the target stands for election, and this replica votes for it like everybody else.</summary>
    private void OrderTransfer(LeadershipTransfer transfer)
    {
        if (!State.Configuration.MayLead(transfer.Target))
        {
            // The group's members have changed since.
            EndTransfer(transfer);
            return;
        }

        bool isOpen = State.Boundaries.Committed < State.Log.End;
        if (isOpen || _peers.Find(peer => peer.Peer == transfer.Target) is not { } target || target.Match != State.Log.End || !target.IsReady(State))
        {
            return;
        }

        _transfer = null;
        State.HandedOver = new LeadershipTransfer(transfer.Request, transfer.Target, State.Now + State.PeerTimeout);
        foreach (Member member in State.Configuration.Members)
        {
            if (member.Votes && member.Replica != State.Self)
            {
                State.SendNow(new TransferNow(State.EnvelopeTo(member.Replica), transfer.Target, State.Log.Tail) { SuccessorNonce = target.Nonce });
            }
        }

        Roles.VoteFor(transfer.Target, target.Nonce, State.Log.Tail);
    }

    // Null for an elected leader.
    private readonly InSyncSet? _inSync;

    public override Assignment? Assignment => _inSync?.Current;

    public bool IsSettledPrimary => _inSync is { IsSettled: true };

    public override string? Obstacle => _inSync?.Obstacle;

    public override void OnConfigGroupAnswered(ConfigGroupAnswered answer)
    {
        if (_inSync is null)
        {
            return;
        }

        if (!_inSync.OnAnswer(answer))
        {
            Roles.Follow(answer.Assignment!.Epoch, ReplicaId.None, $"the config group has assigned {answer.Assignment}");
            return;
        }

        if (_inSync.Shortage is not null)
        {
            // They commit when enough copies are back, which may take longer than any client waits.
            Roles.Applier.AbandonWetWrites(State.Self);
        }

        ReviewInSync();
        UseSmallerSet();
        OrderTransfer();
    }

    /// <summary>The primary's work at each heartbeat. False if it has stepped down.</summary>
    private bool StaysPrimary(InSyncSet inSync)
    {
        if (inSync.CheckStall() is { } reason)
        {
            Roles.Follow(State.Epoch, ReplicaId.None, reason);
            return false;
        }

        inSync.Resend();
        ReviewInSync();
        UseSmallerSet();
        return Leads;
    }

    private void OnProgressOf(ReplicaId replica)
    {
        if (_inSync is not null && (_inSync.Current.Floor == default || !_inSync.Contains(replica)))
        {
            ReviewInSync();
        }
    }

    private void ReviewInSync()
    {
        if (!IsAsleep)
        {
            _inSync?.Review();
        }
    }

    /// <summary>Finishes the reads and commits that waited only for members that are no longer required.</summary>
    private void UseSmallerSet()
    {
        _reads.Confirm();
        SendRoundIfWanted();
        AdvanceCommit();
        if (_inSync!.ReadObstacle is not null)
        {
            _reads.RefuseAll(Refusal.Unavailable);
        }
    }

    /// <summary>Commands wait for copies. Repairs and changes of members bring those, so they must not wait for a commit.</summary>
    private void GoOnWithoutCommit()
    {
        _repairs.Confirm();
        GoOnWithMembership();
    }

    public override void OnPeerConnected(ReplicaId peer)
    {
        if (_peers.Find(candidate => candidate.Peer == peer) is { } progress)
        {
            progress.Connected = true;
            if (IsAsleep)
            {
                // What it missed while it was away is looked for when the group wakes.
                _silence.AwaitWord();
                progress.ForgetCommit();
                if (progress.Mode == ReplicationMode.Replicate)
                {
                    progress.Probe(progress.Match.Next);
                }
            }
            else
            {
                StartOver(progress);
                Stir(isWork: false);
            }
        }
    }

    public override void OnPeerDisconnected(ReplicaId peer)
    {
        if (_peers.Find(candidate => candidate.Peer == peer) is { } progress)
        {
            progress.Connected = false;
        }

        if (IsAsleep && !_silence.ReachesQuorum)
        {
            // Check-quorum takes its course again.
            Stir(isWork: false);
        }

        ReviewInSync();
    }

    /// <summary>A peer may restart so quickly that no connection is seen to break; its new process is known by its run.</summary>
    private void NoteRun(PeerProgress peer, ReplicaRun run)
    {
        bool restarted = peer.Run != default && run != peer.Run;
        peer.Run = run;
        if (restarted)
        {
            StartOver(peer);
            Stir(isWork: false);
        }
    }

    /// <summary>What was in flight died with the old connection or process (Pitfall 18), and so did what that process knew of the trunk.</summary>
    private void StartOver(PeerProgress peer)
    {
        peer.ForgetCommit();
        _replicator.Retry(peer);
    }

    /// <inheritdoc cref="LineReplica.SilentPeers"/>
    public IEnumerable<ReplicaId> SilentPeers =>
        _peers.Where(peer => peer.Connected && State.Now.Since(peer.LastHeard) >= State.PeerTimeout).Select(peer => peer.Peer);

    /// <summary>A removed leader takes no writes: a quarantine asks only members whether they acknowledged an entry. See docs/design/bad-commands.md.</summary>
    private bool IsRemoved => State.Configuration.Find(State.Self) is null;

    /// <summary>If the change cannot begin now, the member stays silent and the host reports it again.</summary>
    public void OnReplacementHosted(ReplacementHosted hosted)
    {
        Stir();
        if (State.FarewellTo(hosted.Replacement) is { } farewell)
        {
            // The node has started a former member from an empty or old disk. It hosts a new replica once that one has retired.
            State.SendNow(farewell);
        }
        else if (_transfer is null && _membership.Replace(hosted.Lost, hosted.Replacement, _peers) is { } configuration)
        {
            Configure(configuration, []);
        }
    }

    private BarrierEntry NewBarrier() => new(new LogPosition(State.Epoch, State.Log.End.Next), _authority.Evidence)
    {
        Sessions = State.Log.End == LogIndex.Zero ? State.Metadata?.Sessions : null,
    };

    private void NoteLineage(PeerProgress peer, Lineage lineage)
    {
        peer.LineageId = lineage.Id;
        LineageRules.Confirm(State, _peers);
    }

    private void GoOnWithMembership()
    {
        if (_inSync is { DelaysMembership: true })
        {
            if (_inSync.Successor is { } backup)
            {
                HandOver(backup);
            }

            return;
        }

        if (_membership.NextStep(_peers) is { } next)
        {
            Configure(next, []);
        }
        else if (_peers.MostAdvanced(State) is var successor && _membership.IsDone(successor))
        {
            HandOver(successor!);
        }
    }

    /// <summary>The configuration counts from its entry on: first the positions and the peers, then whoever is new is fed.</summary>
    private void Configure(GroupConfiguration configuration, IReadOnlyList<RequestToken> requests)
    {
        var entry = new ConfigurationEntry(new LogPosition(State.Epoch, State.Log.End.Next), configuration);
        State.Append([entry]);
        Roles.Applier.AwaitWrite(entry.Position.Index, requests);
        _held = new LogIndex[configuration.Quorums.Members.Length];
        foreach (PeerProgress peer in _peers)
        {
            peer.Position = configuration.Quorums.PositionOf(peer.Peer);
        }

        _peers.AddRange(configuration.Members
            .Where(member => member.Replica != State.Self && _peers.TrueForAll(peer => peer.Peer != member.Replica))
            .Select(ProgressOf)
            .ToArray());
        FeedAll();
        AdvanceCommit();
    }

    private PeerProgress ProgressOf(Member member) =>
        new(member.Replica, State.Configuration.Quorums.PositionOf(member.Replica), State.Log.End.Next)
        {
            LastHeard = State.Now,
            Connected = !State.Lost.Contains(member.Replica),
        };

    /// <summary>Who leaves is fed until it knows that it has left, or cannot be reached.</summary>
    private bool HasLeft(PeerProgress peer) =>
        State.IsConfigurationCommitted
        && State.Configuration.Find(peer.Peer) is null
        && (peer.CommitHeard >= State.Configurations.NewestFrom || !peer.Connected || !peer.IsLive(State.Now, State.PeerTimeout * LeavingPatience));

    /// <summary>
    /// The change has made this leader a non-voter, and the trunk says so: it tells everybody where the trunk ends, asks the most advanced voter to
    /// stand at once, and stops leading.
    /// </summary>
    private void HandOver(PeerProgress successor)
    {
        SendRound();
        State.SendNow(new TransferNow(State.EnvelopeTo(successor.Peer), successor.Peer, State.Log.Tail) { SuccessorNonce = successor.Nonce });
        Roles.Follow(State.Epoch, ReplicaId.None, $"no voter any more in {State.Configuration.Epoch}");
    }

    /// <summary>Ends the group's silence, if there is one: everybody hears from the leader at once, and may count on that again.</summary>
    private void Stir(bool isWork = true)
    {
        if (_silence.Stir(isWork))
        {
            SendRound();
            State.Emit(new SetTimer(LineTimer.Heartbeat, State.NextHeartbeat));
        }
    }

    private LeaderRole(LeaderRole other, in RoleParts parts)
        : base(parts.State, parts.Roles)
    {
        _authority = other._authority;
        _replicator = new Replicator(parts.State);
        _peers = other._peers.ConvertAll(static peer => peer.Fork());
        _inSync = other._inSync?.Fork(parts.State, _peers);
        _reads = other._reads.Fork(parts.State, parts.Roles.Applier, _peers, _inSync);
        _repairs = other._repairs.Fork(parts.State, _reads);
        _membership = new MembershipDriver(parts.State);
        _silence = other._silence.Fork(parts.State, parts.Roles.Applier, _peers, _reads, _repairs, _inSync);
        _held = [.. other._held];
        _transfer = other._transfer;
        _latestTime = other._latestTime;
        _wet = other._wet.Fork();
    }

    public override Role Fork(in RoleParts parts) => new LeaderRole(this, in parts);

    public override void DigestTo(FingerprintBuilder digest)
    {
        TimeSpan limit = State.Options.ElectionTimeoutMaximum;
        digest.Add(_authority.LeaderEpoch);
        if (digest.IsMoot(MootPoints.Office))
        {
            return;
        }

        digest.AddUnordered(_peers, (each, peer) => peer.DigestTo(each, limit * LeavingPatience, limit * SnapshotPatience));
        _reads.DigestTo(digest);
        _repairs.DigestTo(digest);
        _silence.DigestTo(digest);
        digest.Add(_transfer is not null);
        _transfer?.DigestTo(digest);
        digest.Add(_latestTime.UnixMilliseconds);
        _wet.DigestTo(digest);
        _inSync?.DigestTo(digest);
    }
}
