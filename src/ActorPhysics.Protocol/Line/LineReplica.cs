using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Fingerprints;
using ActorPhysics.Protocol.Identity;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.Replication;
using ActorPhysics.Protocol.Line.Roles;
using ActorPhysics.Protocol.Line.State;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Repair;
using ActorPhysics.Protocol.Retention;

namespace ActorPhysics.Protocol.Line;

/// <summary>
/// One replica of one consensus group, as a pure stepper: Raft's safety core (Ongaro and Ousterhout, 2014) over any quorum system, with
/// certificates for every move that cannot be taken back. It has one entry point, reads no clock, no chance and no storage, and does
/// nothing but append effects. A refused input changes nothing.
/// </summary>
internal sealed class LineReplica : IRoleSwitch
{
    private readonly ReplicaState _state;
    private readonly Applier _applier;
    private readonly Voter _voter;
    private readonly Gateway _gateway;
    private readonly Retainer _retainer;
    private readonly SnapshotReceiver _snapshots;
    private readonly RepairSeeker _repair;
    private readonly IReadOnlyList<HistoryEvent> _corrections;
    private LogReceiver? _receiver;
    private readonly ReplicaRun _previousRun;
    private readonly bool _isMetadataStored;
    private Role? _role;
    private RecordNumber _runRecord;
    private ReplicaId _announcedThrough;
    private bool _retired;

    /// <param name="recovered">The fold of the replica's journal, or <see cref="RecoveredReplica.Fresh"/>.</param>
    /// <param name="randomSeed">From the host's generator; it must differ between replicas, or they all time out together.</param>
    public LineReplica(ReplicaId self, LineOptions options, RecoveredReplica recovered, ulong randomSeed)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(recovered);
        if (options.Validate() is { } wrong)
        {
            throw new ArgumentException(wrong, nameof(options));
        }

        if (recovered.Configuration.FailureModel is Core.FailureModels.Byzantine)
        {
            throw new ArgumentException("the line protocol does not tolerate Byzantine faults; they need a protocol of their own", nameof(recovered));
        }

        _previousRun = recovered.Run;
        _isMetadataStored = recovered.Metadata == recovered.StoredMetadata;
        _corrections = recovered.Corrections;
        _state = new ReplicaState(self, options, recovered, randomSeed);
        _applier = new Applier(_state, ApplyHistory.Of(self, recovered));
        _voter = new Voter(_state, this);
        _gateway = new Gateway(_state);
        _retainer = new Retainer(_state, _applier);
        _snapshots = new SnapshotReceiver(_state, _applier);
        _repair = new RepairSeeker(_state);
    }

    /// <summary>What an operator sees.</summary>
    public LineStatus Status => LineStatus.Of(_state, RoleKind, (_role as LeaderRole)?.Peers ?? [], Assignment);

    public LineRole RoleKind => _retired ? LineRole.Retired : _role?.Kind ?? LineRole.Starting;
    public LeaderEpoch Epoch => _state.Epoch;

    /// <summary>The configurations of this replica's log; the newest is the one that it goes by.</summary>
    public ConfigurationTrail Configurations => _state.Configurations;
    public ReplicaId Leader => _state.Leader;

    /// <summary>Whether the group is silent, as far as this replica is concerned: it has no timer, and sends nothing until something happens.</summary>
    public bool IsQuiescent => _role is { IsAsleep: true };

    /// <summary>
    /// Whether leadership is on its way to or from this replica by order. Commands had better wait for the end of it, which comes within an election timeout: before that
    /// they are refused.
    /// </summary>
    public bool IsHandingOver => _role is { IsHandingOver: true };
    public BoundariesView Boundaries => _state.Boundaries.View;

    /// <summary>Whether the replica has forgotten what it promised, so that only a new member can take its place.</summary>
    internal bool IsLost => _state.Damage is { PromiseLost: true };

    /// <summary>Whether the journal has lost records that are not repaired yet.</summary>
    internal bool IsDamaged => _state.Damage is not null;

    /// <summary>0 until the group has confirmed it.</summary>
    internal ulong LineageId => _state.Metadata?.Lineage is { IsConfirmed: true } lineage ? lineage.Id : 0;

    /// <summary>The newest commit that this replica has heard of. Its log may end before it.</summary>
    internal CommitCertificate? LatestCommit => _state.LatestCommit;

    /// <inheritdoc cref="ReplicaState.IsConfigurationFinal"/>
    internal bool IsConfigurationFinal => _state.IsConfigurationFinal;

    internal ClockDriftBound ClockDrift => _state.Options.ClockDrift;

    /// <summary>On a leader: the members whose nodes are connected and who have not been heard for an election timeout.</summary>
    internal IEnumerable<ReplicaId> SilentPeers => _role is LeaderRole { IsAsleep: false } leader ? leader.SilentPeers : [];

    /// <summary>Whether the replica is halted at an entry that it has provably never applied, in this run or an earlier one.</summary>
    internal bool NeverAppliedNext => _applier.IsHalted && _state.NeverAppliedFrom == _state.Boundaries.Applied.Next;

    /// <summary>Sent with every message.</summary>
    internal HostReport Host { get => _state.Host; set => _state.Host = value; }

    /// <inheritdoc cref="Host"/>
    internal LogTime WallClock { get => _state.WallClock; set => _state.WallClock = value; }

    internal bool IsCapturing => _retainer.IsCapturing;

    /// <summary>The size of the newest snapshot; 0 before the first.</summary>
    internal long SnapshotBytes => (long)(_state.Snapshot?.Header.LengthBytes ?? 0);

    Applier IRoleSwitch.Applier => _applier;

    /// <summary>Whether a command that comes behind these would be refused, because too much is uncommitted: who asks first need not take it in.</summary>
    public bool IsOverloadedBehind(int waitingCommands, long waitingBytes) => _role?.IsOverloadedBehind(waitingCommands, waitingBytes) ?? false;

    /// <summary>Whether this run or an earlier one has admitted a message of the member.</summary>
    internal bool HasHeard(ReplicaId peer) => _gateway.HasHeard(peer);

    /// <summary>Asks what became of this replica. It is addressed to no other one, so whichever runs on the receiving node answers.</summary>
    internal MembershipInquiry InquiryForAnyMember() => new(_state.EnvelopeTo(_state.Self));

    /// <summary>Handles one input; what it asks of the world is appended to <paramref name="effects"/>, in order.</summary>
    /// <exception cref="InvariantViolationException">The replica must be stopped; its journal tells what happened.</exception>
    public void Step(LineInput input, List<LineEffect> effects)
    {
        ArgumentNullException.ThrowIfNull(input);
        _state.Effects = effects;
        _state.Now = MonotonicTime.Max(_state.Now, input.Now);
        Dispatch(input);
        if (!_retired && _role is not (null or LeaderRole) && _state.IsRemoved)
        {
            Retire($"removed from the group in {_state.Configuration.Epoch}");
        }

        _applier.Advance();
        _state.FlushRecords();
        _state.Boundaries.CheckLattice();
    }

    private void Dispatch(LineInput input)
    {
        switch (input)
        {
            case Started started:
                Start(started.Since);
                break;
            case MessageArrived arrived:
                OnMessage(arrived.Message);
                break;
            case TimerFired fired:
                _role?.OnTimer(fired.Timer);
                break;
            case LoadChanged load:
                _state.Allowance = load.Allowance;
                break;
            case CandidacyChanged candidacy:
                _state.StandsLast = candidacy.StandsLast;
                break;
            case StepDownRequested:
                StepDown();
                break;
            case FoundingAllowed:
                (_role as PreCandidateRole)?.OnFoundingAllowed();
                break;
            case RecordsDurable durable:
                OnDurable(durable.Through);
                break;
            case EntriesApplied applied:
                OnApplied(applied.Through);
                break;
            case ApplyHalted halted:
                _applier.Halt(halted.Through);
                OnApplied(halted.Through);
                break;
            case ApplyResumed:
                _applier.Resume();
                break;
            case StateWanted:
                _applier.WantState(true);
                break;
            case ReseedRequested reseed:
                (_role as LeaderRole)?.Reseed(reseed.Peer);
                break;
            case EntriesLoaded:
                (_role as LeaderRole)?.FeedAll();
                break;
            case WriteRequested write:
                OnWrite(write);
                break;
            case ReadRequested read:
                OnRead(read);
                break;
            case TransferRequested transfer when _role is { } role:
                role.OnTransfer(transfer);
                break;
            case TransferRequested transfer:
                RefuseWithoutRole([transfer.Request]);
                break;
            case MembershipRequested change when _role is { } role:
                role.OnMembership(change);
                break;
            case MembershipRequested change:
                RefuseWithoutRole([change.Request]);
                break;
            case ConfigGroupAnswered answer:
                _role?.OnConfigGroupAnswered(answer);
                break;
            case ReplacementHosted hosted:
                (_role as LeaderRole)?.OnReplacementHosted(hosted);
                break;
            case PeerConnected connected:
                _state.Lost = _state.Lost.Remove(connected.Peer);
                _role?.OnPeerConnected(connected.Peer);
                break;
            case PeerDisconnected disconnected:
                _state.Lost = _state.Lost.Add(disconnected.Peer);
                _role?.OnPeerDisconnected(disconnected.Peer);
                break;
            case SnapshotCaptured captured:
                _retainer.OnCaptured(captured, _role?.RetainsFrom);
                break;
            case SnapshotRequested request:
                _retainer.Request(request.IsUrgent);
                break;
            case SnapshotCaptureFailed:
                _retainer.OnCaptureFailed();
                break;
            case SnapshotChunkRead chunk:
                OnSnapshotChunkRead(chunk);
                break;
            case SnapshotChunkStored stored:
                _snapshots.OnStored(stored);
                break;
            case SnapshotPrepared prepared:
                OnSnapshotPrepared(prepared);
                break;
            default:
                throw new InvariantViolationException("ClosedInputs", $"no handler for {input.GetType().Name}");
        }
    }

    private void Start(MonotonicTime since)
    {
        Invariant.Require(_role is null && _runRecord == default, "StepOrder", "a replica is started once");
        Invariant.Require(since <= _state.Now, "StepOrder", (since, _state), static x => $"the former process ended at {x.since}, after {x._state.Now}");
        if (!_state.Configuration.FailureModel.Admits(_state.Run))
        {
            Retire($"{_state.Configuration.FailureModel}: it ran before ({_previousRun}) and may come back only as a new member");
            return;
        }

        foreach (HistoryEvent correction in _corrections)
        {
            _state.Record(correction);
        }

        if (_state.Damage is { PromiseLost: true } damage)
        {
            RetireAsLost(damage);
            return;
        }

        if (_state.IsRemoved)
        {
            Retire($"it was removed from the group in {_state.Configuration.Epoch}");
            return;
        }

        // Nobody knows which promises to leaders the former process made: it keeps quiet as long as the longest of them.
        _state.PromisedUntil = _previousRun == default ? _state.Now : since + (_state.Metadata?.Lease ?? _state.Options.LeaseDuration);
        _runRecord = _state.Record(_state.CurrentPromise());
        if (!_isMetadataStored && _state.Metadata is { } metadata)
        {
            _state.Store(metadata);
        }
    }

    /// <summary>The host lets the replica go: whoever waits for it is told, or he would wait until his patience ends. No input comes after this.</summary>
    public void Abandon(List<LineEffect> effects)
    {
        _state.Effects = effects;
        LeaveRole();
        _applier.Abandon();
    }

    private void RetireAsLost(JournalDamage damage) => Retire($"{damage.Reason}; nobody knows what it promised, so it may come back only as a new member");

    private void OnRollbackSuspected(RollbackSuspected suspicion)
    {
        if (_gateway.LossShownBy(suspicion) is { } loss)
        {
            _state.Damage = new JournalDamage($"its storage went back, as after a restore from a backup or on an empty disk: {loss}", PromiseLost: true);
            _state.Record(new RepairBegun(_state.Damage, logGivenUp: false));
            RetireAsLost(_state.Damage);
        }
    }

    private void OnMessage(LineMessage message)
    {
        if (_role is null || !_gateway.Admits(message))
        {
            return;
        }

        LineageRules.Learn(_state, message.Envelope.Stamp.Lineage, Gateway.IsOfLeader(message) && message.Envelope.Epoch >= _state.Epoch);
        switch (message)
        {
            case RollbackSuspected suspicion:
                OnRollbackSuspected(suspicion);
                return;
            case PreVoteRequest request:
                _voter.OnPreVote(request, leads: _role is LeaderRole, sleeps: _role.IsAsleep || _role is FollowerRole { ExpectsLateHeartbeat: true });
                _role.OnDisturbed();
                if (request.Tail < _state.Log.Tail)
                {
                    _role.OnOutdone(request.Envelope.From);
                }

                return;
            case VoteRequest request:
                _voter.OnVote(request);
                return;
            case MembershipInquiry inquiry:
                OnInquiry(inquiry);
                return;
            case MembershipEnded ended:
                OnMembershipEnded(ended);
                return;
            case PreVoteAnswer { Granted: true }:
                // It names the epoch that it is about; the voter's own may be lower than the candidate's.
                _role.OnPeerMessage(message);
                return;
            default:
                break;
        }

        LeaderEpoch theirs = message.Envelope.Epoch;
        bool fromLeader = Gateway.IsOfLeader(message);
        if (theirs < _state.Epoch)
        {
            _gateway.Fence(message);
            return;
        }

        if (message is VoteAnswer { Granted: true } && theirs == _state.Epoch.Next && _role is FollowerRole or PreCandidateRole && _state.MayStand)
        {
            // Nobody asked for this vote but the leader, who hands over. Its order comes another way, and too late.
            StandForElection(leadershipTransfer: true, $"{message.Envelope.From} votes for it by order of {_state.Leader}");
        }

        if (theirs > _state.Epoch)
        {
            ReplicaId leader = fromLeader ? message.Envelope.From : ReplicaId.None;
            Follow(theirs, leader, $"{message.Envelope.From} is in a later epoch");
        }
        else if (fromLeader && (_state.Leader != message.Envelope.From || _role is not FollowerRole))
        {
            Invariant.Require(_state.Leader.IsNone || _state.Leader == message.Envelope.From, "ElectionSafety", (message, _state),
                static x => $"{x.message.Envelope.From} and {x._state.Leader} both lead {x._state.Epoch}");
            Follow(theirs, message.Envelope.From, "the epoch's leader was heard");
        }

        if (fromLeader)
        {
            _role.OnLeaderMessage(message);
            AnnounceItself();
        }
        else
        {
            _role.OnPeerMessage(message);
        }
    }

    private void OnInquiry(MembershipInquiry inquiry)
    {
        if (_state.FarewellTo(inquiry.Envelope.From) is { } farewell)
        {
            _state.SendNow(farewell);
        }
        else
        {
            // Who asks hears no leader.
            _role?.OnDisturbed();
        }
    }

    private void OnMembershipEnded(MembershipEnded ended)
    {
        GroupConfiguration configuration = ended.Configuration;
        bool isNews = configuration.Group == _state.Configuration.Group
            && configuration.Incarnation == _state.Configuration.Incarnation
            && configuration.Epoch > _state.Configurations.InForceAt(_state.Boundaries.Committed).Epoch
            && configuration.HasRemoved(_state.Self);
        if (isNews && CommitCertificate.TryProve(ended.Commit, configuration) is not null)
        {
            Retire($"{ended.Envelope.From} proved that it was removed from the group by {configuration.Epoch}");
        }
    }

    private void OnDurable(RecordNumber through)
    {
        if (_state.Journal.MakeDurable(through) is { } end && end > _state.Boundaries.Durable)
        {
            _state.Boundaries.MakeDurable(end);
        }

        if (_role is null && !_retired && _state.Journal.Durable >= _runRecord && _runRecord != default)
        {
            Follow(_state.Epoch, ReplicaId.None, "the run is durable");
            ((FollowerRole)_role!).Begin();
            AnnounceItself();
        }

        _role?.OnDurable();
        _retainer.OnDurable();
    }

    /// <summary>
    /// Lets each member hear this run once. A silent leader must learn that it is waited for. And a member that this replica finds only later in its log may be
    /// the only one that can show it that its storage went back.
    /// </summary>
    private void AnnounceItself()
    {
        ReplicaId announced = _announcedThrough;
        if (_state.Configuration.HighestReplica == announced || _state.Options.QuiesceAfter is null || _retired)
        {
            return;
        }

        _announcedThrough = _state.Configuration.HighestReplica;
        foreach (Member member in _state.Configuration.Members)
        {
            if (member.Replica != _state.Self && member.Replica.CompareTo(announced) > 0)
            {
                _state.SendNow(new MembershipInquiry(_state.EnvelopeTo(member.Replica)));
            }
        }
    }

    private void OnWrite(WriteRequested write)
    {
        if (_role is { } role)
        {
            role.OnWrite(write);
        }
        else
        {
            RefuseWithoutRole(write.Requests);
        }
    }

    /// <summary>Who was removed knows who led then, and whom its clients may ask.</summary>
    private void RefuseWithoutRole(IReadOnlyList<RequestToken> requests)
    {
        ReplicaId leader = _retired && _state.Leader != _state.Self ? _state.Leader : ReplicaId.None;
        _state.Emit(new RefuseRequests(requests, leader.IsNone ? Refusal.Unavailable : Refusal.NotLeader, leader));
    }

    private void OnRead(ReadRequested read)
    {
        if (_role is null)
        {
            RefuseWithoutRole(read.Requests);
        }
        else if (_state.Damage is not null)
        {
            _state.Emit(new RefuseRequests(read.Requests, Refusal.Unavailable, _state.Leader));
        }
        else if (read.Level == LineReadLevel.Follower)
        {
            _state.Emit(new ServeReads(LineReadLevel.Follower, read.Requests, _state.Boundaries.Applied, certificate: null));
        }
        else
        {
            _role.OnRead(read);
        }
    }

    /// <summary>The journal can give back the records through this one.</summary>
    internal RecordNumber DurableRecord => _state.Journal.Durable;

    /// <summary>Adds the next entry that each reader needs. A reader waits at an evicted entry until the host has loaded it.</summary>
    internal void AddReadPositions(List<LogIndex> positions)
    {
        positions.Add(_state.Boundaries.Applied.Next);
        IReadOnlyList<PeerProgress> peers = (_role as LeaderRole)?.Peers ?? [];
        for (int i = 0; i < peers.Count; i++)
        {
            if (peers[i] is { Connected: true, Mode: not ReplicationMode.Snapshot } peer)
            {
                positions.Add(peer.Next);
            }
        }
    }

    private void OnApplied(LogIndex through)
    {
        LogIndex from = _state.Boundaries.Applied;
        _applier.OnApplied(through);
        _retainer.OnApplied(from, through);
    }

    /// <inheritdoc cref="Role.Assignment"/>
    internal Assignment? Assignment => _role?.Assignment;

    /// <summary>Whether it is a primary that waits for no change of its in-sync set.</summary>
    internal bool IsSettledPrimary => _role is LeaderRole { IsSettledPrimary: true };

    /// <inheritdoc cref="Role.Obstacle"/>
    internal string? Obstacle => _role?.Obstacle;

    /// <inheritdoc cref="CandidacyChanged"/>
    internal bool StandsLast => _state.StandsLast;

    private bool IsAssigned => _state.Configuration.Quorums.IsAssigned;

    /// <inheritdoc/>
    public void Follow(LeaderEpoch epoch, ReplicaId leader, string reason)
    {
        if (epoch > _state.Epoch)
        {
            _state.Promise(epoch, ReplicaId.None);
        }

        if (_state.Leader == _state.Self && leader.IsNone)
        {
            // A leader that stepped down in its own epoch: nobody leads it any more.
            _state.Leader = ReplicaId.None;
        }

        _state.Leader = leader.IsNone ? _state.Leader : leader;
        if (_receiver?.Epoch != _state.Epoch)
        {
            // Within an epoch what is known to match stays known, whatever the replica was in between.
            _receiver = new LogReceiver(_state, _state.Epoch);
        }

        Become(new FollowerRole(_state, this, _receiver, _snapshots, _repair), reason);
    }

    /// <inheritdoc/>
    public void StandForPreVote(string reason) => Become(
        IsAssigned ? new PreClaimantRole(_state, this) : new PreCandidateRole(_state, this, justLostLeader: _role is FollowerRole && _state.Lost.Contains(_state.Leader)), reason);

    /// <inheritdoc/>
    public void StandForElection(bool leadershipTransfer, string reason) =>
        Become(IsAssigned ? new ClaimantRole(_state, this, ReplicaId.None, _state.Now + _state.PeerTimeout) : new CandidateRole(_state, this, leadershipTransfer), reason);

    /// <inheritdoc/>
    void IRoleSwitch.Claim(ReplicaId suspect) => Become(new ClaimantRole(_state, this, suspect, handOverEnds: _state.Now), "it is in sync, and no member objects");

    /// <inheritdoc/>
    void IRoleSwitch.VoteFor(ReplicaId successor, uint nonce, LogPosition tail) => _voter.Vote(successor, nonce, _state.Epoch.Next, tail);

    /// <inheritdoc/>
    void IRoleSwitch.Lead(AuthorityCertificate authority, Assignment? assignment) =>
        Become(new LeaderRole(_state, this, authority, assignment), assignment is null ? $"elected: {authority}" : $"assigned: {assignment}");

    private void StepDown()
    {
        if (_role is LeaderRole leader)
        {
            // Followers that sleep would not miss it.
            leader.OnDisturbed();
            Follow(_state.Epoch, ReplicaId.None, "its node is stalled");
        }
    }

    private void Retire(string reason)
    {
        _retired = true;
        LeaveRole();
        _applier.RefuseReads();
        _state.Emit(new RoleChanged(LineRole.Retired, _state.Epoch, ReplicaId.None, reason));
    }

    private void LeaveRole()
    {
        _role?.Leave();
        _role = null;
        _state.EndHandOver();
    }

    private void Become(Role role, string reason)
    {
        _role?.Leave();
        _role = role;
        if (role is not FollowerRole || !_state.Leader.IsNone)
        {
            _state.EndHandOver();
        }

        role.Enter();
        if (ReferenceEquals(_role, role))
        {
            _state.Emit(new RoleChanged(role.Kind, _state.Epoch, _state.Leader, reason));
        }
    }

    /// <summary>Whether the replica is asking its leader for a state.</summary>
    internal bool WantsState => _applier.WantedState != LogIndex.Zero;

    private void OnSnapshotChunkRead(SnapshotChunkRead chunk)
    {
        if (chunk.Bytes.IsEmpty && chunk.OffsetBytes < chunk.Snapshot.Header.LengthBytes && chunk.Snapshot.IsSameAs(_state.Snapshot))
        {
            // The newest snapshot cannot be read: whoever is beyond the cliff would wait for the next one, perhaps for ever.
            _retainer.Recapture();
        }

        _role?.OnSnapshotChunkRead(chunk);
    }

    private void OnSnapshotPrepared(SnapshotPrepared prepared)
    {
        // Meanwhile the replica may have caught up by other means.
        LogPosition position = prepared.Snapshot.Position;
        if (_role is FollowerRole follower && _applier.Needs(position.Index) && !_applier.IsBusy)
        {
            bool wasWanted = WantsState;
            _state.InstallSnapshot(prepared.Proof, prepared.Snapshot);
            _state.Emit(new AdoptSnapshot(prepared.Snapshot));
            _applier.OnInstalled();
            _retainer.OnInstalled(prepared, wasWanted);
            follower.OnSnapshotInstalled(position);
        }
        else
        {
            _snapshots.Abandon();
        }
    }

    private LineReplica(LineReplica other)
    {
        _previousRun = other._previousRun;
        _isMetadataStored = other._isMetadataStored;
        _corrections = other._corrections;
        _state = other._state.Fork();
        _applier = other._applier.Fork(_state);
        _voter = new Voter(_state, this);
        _gateway = other._gateway.Fork(_state);
        _retainer = other._retainer.Fork(_state, _applier);
        _snapshots = other._snapshots.Fork(_state, _applier);
        _repair = other._repair.Fork(_state);
        _receiver = other._receiver?.Fork(_state);
        _role = other._role?.Fork(new RoleParts(_state, this, _receiver, _snapshots, _repair));
        _runRecord = other._runRecord;
        _announcedThrough = other._announcedThrough;
        _retired = other._retired;
    }

    /// <summary>An independent copy between two steps, so that a search can go both ways on from here.</summary>
    public LineReplica Fork() => new(this);

    /// <summary>
    /// Takes in everything that decides what this replica does from here on, given that no input comes before the digest's time. Replicas with
    /// equal fingerprints answer equal inputs with equal effects, up to the numbers of journal records, the random draws in deadlines and tokens,
    /// and which of several valid proofs an evidence names.
    /// </summary>
    public void DigestTo(FingerprintBuilder digest)
    {
        ArgumentNullException.ThrowIfNull(digest);
        _state.DigestTo(digest);
        _applier.DigestTo(digest);
        _gateway.DigestTo(digest);
        _retainer.DigestTo(digest);
        _snapshots.DigestTo(digest);
        _repair.DigestTo(digest);
        // The receiver of a former epoch is replaced before it is asked again.
        bool receives = _receiver?.Epoch == _state.Epoch;
        digest.Add(receives);
        if (receives)
        {
            _receiver!.DigestTo(digest);
        }

        digest.Add(_announcedThrough);
        digest.Add((ulong)RoleKind);
        _role?.DigestTo(digest);
        digest.Add(_state.Journal.Awaited(_runRecord));
    }
}
