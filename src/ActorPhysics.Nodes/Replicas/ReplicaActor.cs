using System.Runtime.ExceptionServices;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client.Overload;
using ActorPhysics.Core;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Ownership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Locks;
using ActorPhysics.Nodes.Replicas.Paging;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Prefetching;
using ActorPhysics.Nodes.Replicas.Reads;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Nodes.Replicas.Stores;
using ActorPhysics.Protocol.Assignments;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.State;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Protocol.Ownership;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>What the host lends a replica that lives on an event loop.</summary>
/// <param name="Journal">Shared by all replicas of the node.</param>
/// <param name="Snapshots">Shared by all replicas of the node.</param>
/// <param name="Worker">Where blocking snapshot work runs.</param>
internal sealed record ReplicaHost(
    IJournal Journal,
    ISnapshotStore Snapshots,
    IBackgroundWorker Worker,
    ITransport<LineMessage> Transport,
    IRequestReplies Replies,
    IReplicaObserver Observer,
    IReplicaClock Clock)
{
    /// <summary>Times each append until it is durable.</summary>
    internal JournalLatency? Latency { get; init; }

    internal WaitMeter? Waits { get; init; }

    /// <summary>For a <see cref="MemberSearch"/>; null for none. Called on the replica's loop.</summary>
    internal Func<IEnumerable<NodeId>>? KnownNodes { get; init; }

    internal PausePoints? Pauses { get; init; }

    internal JobPace? Jobs { get; init; }
}

/// <summary>
/// A replica as an actor: its mailbox is drained in batches, each message becomes an input of the stepper, and the effects of a batch are
/// interpreted once. A broken invariant stops it alone; its journal is kept and it is never resumed blindly.
/// </summary>
internal sealed class ReplicaActor : Actor<ReplicaMail>, ILoopWork
{
    private readonly ReplicaEngine _engine;
    private readonly JournalRecordLog _log;
    private readonly LoopTimers _timers;
    private readonly WakeTimer _lockTimer;
    private readonly Compactor? _compactor;
    private readonly MachineTimer? _machineTimer;
    private readonly TimeRewinder _rewinder;
    private readonly HaltHandler _halts;
    private readonly LeaderDigests? _digests;
    private readonly CheckedSnapshots? _checkedSnapshots;
    private readonly QuarantineRequests _quarantines;
    private readonly CatchUpWatch _catchUp;
    private readonly PausePoints? _pauses;
    private readonly IReplicaClock _clock;
    private readonly ReplicaLoad? _load;
    private readonly ITransport<LineMessage> _transport;
    private readonly PeerLinks _links;
    private readonly Prefetcher? _prefetcher;
    private readonly ApplyScheduler _applying;
    private FinalSnapshot? _final;
    private ChangeWaiters? _waiters;
    private bool _doorOpen;

    // Whether the batch held more than replication, which leaves the state's size as it is.
    private bool _mayNeedCompaction;

    public ReplicaActor(ActorSettings settings, ReplicaSettings replica, RecoveredState recovered, ReplicaHost host, ulong randomSeed)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(replica);
        ArgumentNullException.ThrowIfNull(recovered);
        ArgumentNullException.ThrowIfNull(host);
        host = host with { Snapshots = replica.Machine.SnapshotsIn(host.Snapshots) };
        _clock = host.Clock;
        _transport = host.Transport;
        _pauses = host.Pauses;
        Replica = replica.Self;
        Group = recovered.Replica.Configuration.Group;
        var stream = new JournalStreamId(Group, Replica);
        _log = new JournalRecordLog(this, host.Journal, stream, settings.Loop, host.Latency);
        _timers = new LoopTimers(this, settings.Loop);
        _lockTimer = new WakeTimer(this, settings.Loop);
        Snapshots = new SnapshotDesk(this, host.Snapshots, host.Worker, settings.Loop, replica.Machine, stream, replica.KeptSnapshots, host.Observer);
        _checkedSnapshots = replica.ResultCheck is { Halts: true } ? new CheckedSnapshots(this, Snapshots, new WakeTimer(this, settings.Loop)) : null;
        ITransport<LineMessage> transport = host.KnownNodes is { } known ? new MemberSearch(host.Transport, known, () => Configurations.Newest) : host.Transport;
        var ports = new ReplicaPorts(_log, (IReplicaSnapshots?)_checkedSnapshots ?? Snapshots, transport, _timers, host.Replies, host.Observer, host.Clock)
        {
            Capacity = replica.Capacity,
            ReadBudget = new ReadBudget(this, settings.Loop, host.Waits),
            ResultCheck = replica.ResultCheck,
        };
        _load = host.Transport is ILoadAwareTransport aware ? new ReplicaLoad(aware.Load, replica.Options, ports) : null;
        _engine = new ReplicaEngine(replica.Self, replica.Options, recovered.Replica, recovered.State, replica.Intake, _load?.Ports ?? ports, randomSeed);
        _links = new PeerLinks(_engine, Replica, settings.Loop);
        Pager = replica.LogCache is { } cache && recovered.PageReader is { } reader ? new LogPager(this, settings.Loop, cache, reader) : null;
        _prefetcher = Prefetcher.For(this, settings.Loop);
        _applying = new ApplyScheduler(this, settings.Loop);
        _halts = new HaltHandler(this, _engine, replica, host, settings.Loop);
        _catchUp = new CatchUpWatch(_engine);
        ArchiveHold = replica.MaxHeldLogBytes > 0 ? new ArchiveHold(_engine, replica) : null;
        _digests = _engine.Results is null ? null : new LeaderDigests(_engine, replica.Options, new WakeTimer(this, settings.Loop), new WakeTimer(this, settings.Loop));
        _quarantines = new QuarantineRequests(Replica, _engine, host);
        _machineTimer = recovered.State.Machine is ITimedMachine
            ? new MachineTimer(_engine, host.Clock, new WakeTimer(this, settings.Loop), host.Jobs)
            : null;
        _rewinder = new TimeRewinder(_engine, new WakeTimer(this, settings.Loop));
        _compactor = replica.Capacity is { } capacity ? new Compactor(_engine, capacity, replica, new WakeTimer(this, settings.Loop)) : null;
    }

    public GroupId Group { get; }
    public ReplicaId Replica { get; }
    public LineStatus Status => _engine.Status;
    public LineRole Role => IsStopped || IsHalted ? LineRole.Retired : _engine.Role;
    public LeaderEpoch Epoch => _engine.Epoch;
    public BoundariesView Boundaries => _engine.Boundaries;

    /// <summary>The role in elections and replication. Unlike <see cref="Role"/>, a halt does not change it.</summary>
    internal LineRole ConsensusRole => IsStopped ? LineRole.Retired : _engine.Role;

    /// <summary>Whether the replica still votes and replicates, but applies nothing. To clients and to the leader's duties it looks stopped.</summary>
    internal bool IsHalted => !IsStopped && _engine.Halt is not null && _engine.Role != LineRole.Retired;

    /// <summary>For reports and digests, on the replica's loop.</summary>
    internal ReplicaEngine Engine => _engine;

    /// <summary>Null if the whole log stays in memory.</summary>
    internal LogPager? Pager { get; }

    /// <summary>Null unless reads of the state wait for the disk at present.</summary>
    internal Prefetcher? Prefetcher => _prefetcher is { IsNeeded: true } ? _prefetcher : null;

    internal SnapshotDesk Snapshots { get; }

    /// <summary>Null without continuous backup.</summary>
    internal ArchiveHold? ArchiveHold { get; }

    internal ChangeWaiters Waiters => _waiters ??= new ChangeWaiters(this, Loop);

    internal ReplicaWaits Waits => field ??= new ReplicaWaits(_engine, _log, _prefetcher);

    internal bool HasCaughtUp => _catchUp.HasCaughtUp;

    internal bool IsDiskFull => !IsStopped && _log.IsDiskFull;

    /// <inheritdoc cref="HaltHandler.Reason"/>
    internal string? HaltReason => _halts.Reason;

    /// <summary>Whether a command failed half way, so that the state must not be read.</summary>
    internal bool IsStateBroken => _engine.Halt?.Fault is not null;

    /// <summary>How far the state has been built, and what the commands and results on the way amount to: equal on every replica at the same place.</summary>
    public (Coordinate Applied, StateDigest Digest) Progress => (_engine.State.Applied, _engine.State.Digest);

    /// <summary>The node of the leader, as far as this replica knows; <c>default</c> when it does not.</summary>
    public NodeId LeaderNode => _engine.NodeOf(_engine.Leader);

    /// <summary>The configurations of the replica's log; the newest is the one that it goes by.</summary>
    public ConfigurationTrail Configurations => _engine.Configurations;

    /// <summary>The node of a replica of this group, as far as this one has heard; <c>default</c> when it has not.</summary>
    public NodeId NodeOf(ReplicaId replica) => _engine.NodeOf(replica);

    /// <summary>
    /// Why a message is not for this replica, or not from whom it says; null when it may be handed in. Whoever was removed, or was ordered twice, may speak
    /// under an id that lives elsewhere, or to one that lives here no more: nobody's fault. A question of a present or former member to such a one is handed in.
    /// </summary>
    /// <param name="message">As it was decoded.</param>
    /// <param name="from">The node that was proved to have sent it.</param>
    public string? ObjectionTo(LineMessage message, NodeId from)
    {
        ArgumentNullException.ThrowIfNull(message);
        Envelope envelope = message.Envelope;
        if (envelope.To != Replica && !(Gateway.SeeksMembers(message) && (Configurations.Newest.HasRemoved(envelope.From) || Configurations.Newest.Find(envelope.From) is not null)))
        {
            return $"{envelope.To} of {envelope.Group} does not live here";
        }

        NodeId home = NodeOf(envelope.From);
        return home != default && home != from ? $"{envelope.From} of {envelope.Group} lives on {home}, not on {from}" : null;
    }

    /// <summary>Which keys the group owns, as far as this replica has applied its log; null for a group outside of any space.</summary>
    public KeyOwnership? Ownership => _engine.State.Ownership;

    /// <summary>What the group owes to the outside world, as far as this replica has applied its log.</summary>
    public OutboxState Outbox => _engine.State.Outbox;

    /// <summary>The certificate under which this replica applied entries last; null before the first one of this run.</summary>
    public CommitCertificate? LastCommit => _engine.LastCommit;

    /// <summary>What the group knows of transactions, as far as this replica has applied its log; to be looked at on the loop. Null when it never took part in one.</summary>
    public TransactionTable? Transactions => _engine.State.Transactions;

    /// <summary>Whether the machine can divide its state by keys.</summary>
    public bool DividesByKeys => _engine.State.Machine is IPartitionedStateMachine;

    /// <summary>The machine as it has been built so far, to be looked at on the replica's own loop.</summary>
    internal TMachine Machine<TMachine>()
        where TMachine : IReplicatedStateMachine => (TMachine)_engine.State.Machine;

    /// <summary>Whether the group's state is materialized here; it is not at a witness.</summary>
    public bool KeepsState => !_engine.State.IsLogOnly;

    /// <summary>Where the group's range may be divided; see <see cref="ReplicatedState.Middle"/>. In an ordered space this walks half of the keys.</summary>
    public KeyPoint? MiddleOfKeys => this.ReadState(static state => state.Middle);

    /// <summary>
    /// A piece of the parcel that the group keeps for the taker of a handoff; see <see cref="ReplicatedState.TryReadParcel"/>. Any replica that has applied
    /// the giver's entry has the same. On the replica's loop.
    /// </summary>
    public bool TryReadParcel(HandoffId handoff, long offsetBytes, int maxBytes, out ReadOnlyMemory<byte> piece)
    {
        (bool isKept, piece) = this.ReadState(state => (state.TryReadParcel(handoff, offsetBytes, maxBytes, out ReadOnlyMemory<byte> read), read));
        return isKept;
    }

    /// <summary>A picture of the applied state, to be hashed or compared elsewhere.</summary>
    public ReplicatedStateCapture CaptureState() => _engine.State.CaptureStrict(default);

    /// <summary>While it leads, the replica appends no commands until each call is matched by <see cref="ResumeCommands"/>. Reads go on.</summary>
    internal void PauseCommands() => _engine.Pauses++;

    internal void ResumeCommands()
    {
        _engine.Pauses--;
        OpenDoor();
    }

    /// <summary>Stops the replica as a broken invariant of its own does: somebody else has met one in its state. On the replica's loop.</summary>
    public void Break(InvariantViolationException fault) => Signal(new BrokenMail(fault));

    /// <summary>
    /// Whether it was ordered and then not made a member, as far as it has heard: it has promised nothing and holds nothing, so another may take its place.
    /// </summary>
    public bool NeverBegan => !Configurations.Knows(Replica) && Epoch == LeaderEpoch.None && Boundaries.Appended == LogIndex.Zero;

    /// <inheritdoc cref="LineReplica.IsLost"/>
    internal bool IsLost => _engine.Stepper.IsLost;

    /// <inheritdoc cref="LineReplica.SilentPeers"/>
    internal IEnumerable<ReplicaId> SilentPeers => _engine.Stepper.SilentPeers;

    /// <summary>An encoded <see cref="ReplicaHistory"/>.</summary>
    internal byte[] EncodeHistory(LogIndex entry) => ReplicaHistory.Encode(_engine.Stepper, _engine.Log, entry);

    /// <summary>Whether another replica of the group may take its place on this node.</summary>
    public bool MayBeReplaced => ConsensusRole == LineRole.Retired || NeverBegan;

    /// <summary>Whether the replica takes part in its group's silence: it has no timer, and does nothing until it is asked or told something.</summary>
    public bool IsQuiescent => !IsStopped && _engine.IsQuiescent;

    /// <summary>Begins the replica's life. Whose node is not connected is told at once; of every later change the host tells.</summary>
    /// <param name="since">When no former process of the replica ran any more, by the loop's clock; null: now.</param>
    public void Start(MonotonicTime? since = null)
    {
        MonotonicTime now = Loop.Now;
        _engine.Step(new Started(now, since ?? now));
        Signal(DoorMail.Instance);
        foreach (Member member in _engine.Configurations.Newest.Members)
        {
            if (member.Replica != Replica && !_transport.IsConnected(member.Node))
            {
                Signal(new PeerLinkMail(member.Node, connected: false));
            }
        }
    }

    /// <summary>Takes a client's command in, by copying it; false when overloaded or stopped, and then nothing was taken.</summary>
    public bool TryOfferCommand(RequestToken request, ReadOnlySpan<byte> encodedCommand) =>
        !IsStopped && _engine.TryOfferCommand(request, encodedCommand) && OpenDoor();

    /// <summary>Takes a client's command in if the group can apply it; otherwise <paramref name="rejection"/> says why it cannot.</summary>
    internal bool TryOfferCommand(RequestToken request, in CommandView command, out Rejection? rejection)
    {
        rejection = null;
        bool isTaken = false;
        try
        {
            isTaken = !IsStopped && _engine.TryOfferCommand(request, command, out rejection);
        }
        catch (InvariantViolationException fault) when (fault.Invariant == Stores.StateDatabase.Usable)
        {
            // The command is not at fault, and the next leader can take it.
            Break(fault);
        }

        if (isTaken || rejection is not null)
        {
            // A rejection may have woken the group.
            OpenDoor();
        }

        return isTaken;
    }

    /// <summary>Adds the replica's size, quota and machine version to a status.</summary>
    internal GroupStatus Describe(GroupStatus status) => IsStopped ? status : status with
    {
        StateBytes = (ulong)Math.Max(0, _engine.StateBytes),
        QuotaReached = _engine.Admission.QuotaReached ?? "",
        Assignment = _engine.Stepper.Assignment,
        Obstacle = _engine.Stepper.Obstacle ?? "",
        MachineVersion = KeepsState && _engine.State.IsVersioned ? _engine.State.MachineVersion : 0,
        SupportedMachineVersion = _engine.State.Definition.Version,
    };

    /// <summary>Takes a client's read in, by copying its query; false when overloaded or stopped, and then nothing was taken.</summary>
    /// <param name="scope">For a query without a key: what the asker believes the group to own.</param>
    public bool TryOfferRead(RequestToken request, ReadOnlySpan<byte> query, LineReadLevel level,
        ConsistencyLevel asked, KeyRange? scope = null, LogTime? moment = null) =>
        !IsStopped && _engine.TryOfferRead(request, query, level, asked, scope, moment) && OpenDoor();

    protected override void Receive(ReplicaMail message)
    {
        _load?.Observe(message, _engine);
        _mayNeedCompaction |= message is not (PeerMail or JournalMail);
        switch (message)
        {
            case PeerMail peer when _pauses?.Holds(peer.Message) == true:
                break;
            case PeerMail peer:
                // A fresh reading, taken after the bytes were read: a lease promise that began before its heartbeat was sent would end too early.
                _engine.OnMessage(new MessageArrived(_clock.Now, peer.Message), peer.From);
                _halts.OnMessage(peer.Message);
                _catchUp.OnMessage(peer.Message);
                _digests?.OnMessage(peer.Message);
                break;
            case QuarantineMail quarantine:
                _quarantines.Answer(quarantine);
                break;
            case RebuiltMail rebuilt:
                _halts.OnRebuilt(rebuilt);
                break;
            case StopMail stop:
                _final = new FinalSnapshot(this, _log, Loop, stop);
                break;
            case DoorMail:
                _doorOpen = false;
                break;
            case ApplyMail:
                MonotonicTime began = _clock.Now;
                _applying.OnTurn();
                TimeSpan taken = _clock.Now.Since(began);
                _compactor?.Checkpoints?.OnApplied(taken);
                _machineTimer?.OnApplied(taken);
                break;
            case JournalMail journal:
                _log.OnNews(journal, _engine);
                break;
            case TimerMail timer:
                // What came before in this batch may have set it anew.
                _engine.Dispatch();
                if (_timers.TakeFired(timer.Timer))
                {
                    _engine.Step(new TimerFired(Loop.Now, timer.Timer));
                }

                break;
            case PeerLinkMail link:
                _links.OnLink(link);
                break;
            case TransferMail transfer when _digests is not null:
                _digests.Transfer(transfer.Request, _links.ReplicasOn(transfer.Target).LastOrDefault());
                break;
            case TransferMail transfer:
                _engine.Step(new TransferRequested(Loop.Now, transfer.Request, _links.ReplicasOn(transfer.Target).LastOrDefault()));
                break;
            case MembershipMail change:
                _engine.Step(new MembershipRequested(Loop.Now, change.Request, change.Expected, change.Target));
                break;
            case AssignmentMail answer:
                _engine.Step(new ConfigGroupAnswered(Loop.Now, answer.Request, answer.Assignment));
                break;
            case ReplacementMail hosted:
                _engine.OnReplacementHosted(new ReplacementHosted(Loop.Now, hosted.Lost, hosted.Replacement));
                break;
            case SnapshotMail { Input: SnapshotCaptured captured }:
                SnapshotCaptured held = ArchiveHold?.AddTo(captured) ?? captured;
                _engine.Step(_compactor?.Checkpoints?.AddHoldTo(held) ?? held);
                break;
            case FoundingAllowedMail:
                _engine.Step(new FoundingAllowed(Loop.Now));
                break;
            case CandidacyMail candidacy:
                _engine.Step(new CandidacyChanged(Loop.Now, candidacy.StandsLast));
                break;
            case StepDownMail:
                _engine.Step(new StepDownRequested(Loop.Now));
                break;
            case GroupFoundMail found:
                _transport.TrySend(found.Holder, _engine.Stepper.InquiryForAnyMember());
                break;
            case SnapshotMail snapshot:
                _engine.Step(snapshot.Input);
                break;
            case BrokenMail broken:
                ExceptionDispatchInfo.Throw(broken.Fault);
                break;
            case PreparedMail prepared:
                _engine.OnSnapshotPrepared(prepared.Proof, prepared.Snapshot, prepared.State);
                break;
            default:
                throw new Core.InvariantViolationException("ClosedInputs", $"no handler for {message.GetType().Name}");
        }
    }

    protected override void EndOfBatch()
    {
        _rewinder.Review();
        _machineTimer?.Review();
        if (_mayNeedCompaction)
        {
            _mayNeedCompaction = false;
            _compactor?.Review(Loop.Now);
        }

        _engine.Dispatch();
        if (_digests is not null)
        {
            _digests.Review();
            _checkedSnapshots?.Review();
            _engine.Dispatch();
        }

        _links.Review();
        _halts.Review();
        _catchUp.Review();
        _final?.Review();
        Pager?.Review();
        _engine.LocalReads?.Retry();
        _waiters?.Review();
        _load?.SetActive(!IsQuiescent && ConsensusRole is not (LineRole.Starting or LineRole.Retired));
        if (_engine.Locks.HasWaiters || !_engine.BlockedReads.IsEmpty)
        {
            _lockTimer.Start(LockQueue.Tick);
        }

        _applying.Review();
    }

    void ILoopWork.RunOnLoop() => Signal(ApplyMail.Instance);

    protected override void OnStopped(Exception? fault)
    {
        _load?.SetActive(false);
        _final?.OnStopped();
        _timers.CancelAll();
        _compactor?.Stop();
        Pager?.Stop();
        _checkedSnapshots?.Drop();
        _waiters?.ReleaseAll();
        _prefetcher?.OnStopped();
        if (fault is null)
        {
            // After a fault nobody knows what the stepper's own books are worth; who waits then finds out by himself.
            _digests?.HandOver();
            _engine.Abandon();
        }
        else if (fault is InvariantViolationException { Invariant: Stores.StateDatabase.Usable })
        {
            // The replica is reopened in this process, and writes to the same files.
            Snapshots.Close();
        }

        _engine.State.Close();
    }

    /// <summary>Gives the replica a batch, even an empty one.</summary>
    internal void Wake() => OpenDoor();

    private bool OpenDoor()
    {
        if (!_doorOpen)
        {
            _doorOpen = true;
            Signal(DoorMail.Instance);
        }

        return true;
    }
}
