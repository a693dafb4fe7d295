using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Nodes.Replicas.Halting;
using ActorPhysics.Nodes.Replicas.Levels;
using ActorPhysics.Nodes.Replicas.Locks;
using ActorPhysics.Nodes.Replicas.Reads;
using ActorPhysics.Nodes.Replicas.Results;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Log;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Line.State;
using ActorPhysics.Protocol.Reads;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>
/// A replica between its stepper and its world, the same under every host: it steps each input, collects the effects, and has them
/// interpreted once at the end of a batch. One thread of control at a time.
/// </summary>
internal sealed class ReplicaEngine
{
    private readonly LineReplica _replica;
    private readonly ReplicaPorts _ports;
    private readonly RequestIntake _intake;
    private readonly EffectInterpreter _interpreter;
    private readonly List<LineInput> _drained = [];
    private List<LineEffect> _effects = [];
    private List<LineEffect> _interpreting = [];
    private string? _handOutLoss;

    /// <param name="state">Restored as <paramref name="recovered"/> says.</param>
    public ReplicaEngine(ReplicaId self, LineOptions options, RecoveredReplica recovered, ReplicatedState state, IntakeBounds intake, ReplicaPorts ports, ulong randomSeed)
    {
        ArgumentNullException.ThrowIfNull(recovered);
        ArgumentNullException.ThrowIfNull(ports);
        _ports = ports;
        Log = recovered.Log;
        _replica = new LineReplica(self, options, recovered, randomSeed);
        _intake = new RequestIntake(intake);
        Locks = new LockQueue(this, _intake, ports);
        BlockedReads = new BlockedReads(ports, _replica);
        Reads = new ReadServer(this, _intake, ports);
        _interpreter = new EffectInterpreter(this, self, recovered.Configurations, state, _intake, ports);
        Results = ports.ResultCheck is { } check ? new ReplicaResults(this, self, check, _interpreter.Orders) : null;
        EffectSalt = new EffectSalt(this, self, randomSeed);
        Admission = new Admission(this, self, ports);
        Admission.RefreshReport();
    }

    internal LineReplica Stepper => _replica;

    /// <summary>The highest index that this replica knows to be committed. Its log may end before it.</summary>
    internal LogIndex HeardCommitted => _replica.LatestCommit?.Frontier.Index ?? default;
    internal LockQueue Locks { get; }
    internal BlockedReads BlockedReads { get; }
    internal ReadServer Reads { get; }
    internal Admission Admission { get; }
    internal EffectSalt EffectSalt { get; }

    /// <summary>Null if the replica neither logs nor checks digests.</summary>
    internal ReplicaResults? Results { get; }

    /// <summary>Commands wait in the intake, because the leader is about to hand over.</summary>
    internal bool IsPreparingHandover { get; set; }

    internal ReplicaPorts Ports => _ports;

    /// <summary>Null until the replica needs one.</summary>
    internal LocalReads? LocalReads { get; set; }

    /// <summary>Whether the replica has led, or heard a leader, in this run.</summary>
    internal bool HasKnownLeader { get; set; }

    /// <summary>The size of the state as the machine reports it, or else that of its newest snapshot.</summary>
    internal long StateBytes => (Halt is null ? State.SizeBytes : null) ?? _replica.SnapshotBytes;

    public LineStatus Status => _replica.Status;
    public LineRole Role => _replica.RoleKind;
    public bool IsQuiescent => _replica.IsQuiescent;
    public BoundariesView Boundaries => _replica.Boundaries;
    public ReplicaId Leader => _replica.Leader;
    public LeaderEpoch Epoch => _replica.Epoch;
    public ConfigurationTrail Configurations => _replica.Configurations;

    /// <summary>The node of a replica, as far as this one has heard; <c>default</c> when it has not.</summary>
    public NodeId NodeOf(ReplicaId replica) => _interpreter.NodeOf(replica);

    /// <summary>The applied state; to be read on the replica's own thread of control only.</summary>
    public ReplicatedState State => _interpreter.State;

    /// <summary>The certificate under which entries were applied last; null before the first one of this run.</summary>
    public CommitCertificate? LastCommit => _interpreter.LastCommit;

    /// <summary>Whether something waits for <see cref="Complete"/>.</summary>
    public bool HasWork => _effects.Count > 0 || !_intake.IsEmpty || HasToApply;

    /// <summary>Whether <see cref="Dispatch"/> left entries to be applied.</summary>
    public bool HasToApply => ToApply is not null;

    internal ApplyEntries? ToApply => _interpreter.ToApply;

    /// <summary>Applies what is trunk by now; <see cref="Dispatch"/> or <see cref="Complete"/> follows. What was asked of the state as it is comes first.</summary>
    public void ApplyNext()
    {
        Dispatch();
        _interpreter.ApplyNext();
    }

    /// <summary>The stepper's log, to be read only.</summary>
    internal HistoryLog Log { get; }

    internal Halt? Halt => _interpreter.Halt;

    /// <summary>Shows the simulator how the commands of each entry ended, also where no client waits.</summary>
    internal Action<AppliedBatch>? WatchOutcomes { get; set; }

    /// <summary>The last leaders that this replica has known, oldest first.</summary>
    internal IReadOnlyList<(LeaderEpoch Epoch, ReplicaId Leader)> RecentLeaders => _interpreter.RecentLeaders;

    /// <summary>Called after each entry of commands, with the state's time before it.</summary>
    internal Action<LogTime>? EntryApplied { get; set; }

    internal QuarantineIndex ScanQuarantines() => _interpreter.ScanQuarantines();

    /// <summary>Ends a halt with a state that has applied everything before the halt's entry.</summary>
    internal void Resume(ReplicatedState state)
    {
        _interpreter.Resume(state);
        Step(new ApplyResumed(_ports.Clock.Now));
        Dispatch();
    }

    public void Step(LineInput input)
    {
        _replica.WallClock = _ports.Clock.OwnWallTime;
        _replica.Step(input, _effects);
    }

    /// <summary>Whether the log's time is further ahead of the time of day than another node's right clock could have put it.</summary>
    internal bool IsLogTimeAhead => TransactionLimits.IsAhead(State.Time, _ports.Clock.WallTime);

    /// <summary>Logs a command of the leader's own, alone in its entry. Nobody is told the outcome, and other roles do nothing.</summary>
    internal void Propose(CommandKind kind, ReadOnlySpan<byte> payload)
    {
        // An entry would spoil a backup's cut.
        if (Role == LineRole.Leader && !(IsPaused && kind is CommandKind.NoteTime or CommandKind.RewindTime))
        {
            var batch = new CommandBatchWriter();
            batch.Add(EffectSalt.AddTo(new CommandView { Kind = kind, Payload = payload }));
            ReadOnlyMemory<byte> commands = Results is null ? batch.Take() : batch.Take(Results.Offer());
            StepWithDigests(new WriteRequested(_ports.Clock.Now, _ports.Clock.WallTime, commands, [EffectInterpreter.Unanswered])
            {
                SetsTimeBack = kind == CommandKind.RewindTime,
            });
        }
    }

    /// <summary>The stepper may refuse the entry. Its digests are then offered to the next one.</summary>
    private void StepWithDigests(LineInput write)
    {
        LogIndex end = Log.End;
        Step(write);
        if (Log.End > end)
        {
            Results?.OnAppended();
        }
    }

    /// <summary>False: overloaded, nothing was taken in, not even a copy: under overload there are many to refuse.</summary>
    public bool TryOfferCommand(RequestToken request, ReadOnlySpan<byte> encodedCommand) => HasRoom
        && (CommandView.TryRead(encodedCommand, out CommandView command, out _) ? Locks.TryOffer(request, command) : _intake.TryOfferCommand(request, encodedCommand));

    /// <summary>Takes a command in only if the machine can decode it, and marks it as validated.</summary>
    /// <param name="rejection">Null when it was taken, or the replica is overloaded.</param>
    internal bool TryOfferCommand(RequestToken request, in CommandView command, out Rejection? rejection)
    {
        if (!HasRoom)
        {
            rejection = _ports.Log.AcceptsCommands ? null : new Rejection("the leader's disk is full, and its journal takes no entries", IsTemporary: true);
            return false;
        }

        string? invalid = command.Kind == CommandKind.HandOut ? CheckHandOut(command) : State.Commands.Validate(command);
        rejection = invalid is not null ? Admission.Undecodable(invalid) : Role == LineRole.Leader ? Admission.Check(command) : null;
        if (rejection is null && Role == LineRole.Leader && State.Commands.DryRun(command, out bool isUndecided) is { } failure)
        {
            // A failure on a state that may lack acknowledged writes proves nothing, so the client is told to retry.
            rejection = isUndecided || Log.EpochAt(Boundaries.Applied) != Epoch ? null : new Rejection(failure);
            return false;
        }

        return rejection is null && Locks.TryOffer(request, State.Commands.ForLog(command));
    }

    /// <summary>Goes by the clock, because log time stands still in an idle group. Only the config actor hears the refusal, so each new finding is also logged.</summary>
    private string? CheckHandOut(in CommandView command)
    {
        string? loss = State.Commands.LossOnHandOut(command, _ports.Clock.WallTime);
        if (loss is not null && loss != _handOutLoss)
        {
            _ports.Observer.HandoffRefused(loss);
        }

        return _handOutLoss = loss;
    }

    private bool HasRoom => _ports.Log.AcceptsCommands && !_replica.IsOverloadedBehind(_intake.Commands, _intake.CommandBytes)
        && !(IsPaused && _intake.IsHalfFull) && !IsClosed;

    /// <summary>Set when the node stops. A leader then logs no more commands of clients, so that none follows its last snapshot.</summary>
    internal bool IsStopping { get; set; }

    private bool IsClosed => IsStopping && Role == LineRole.Leader;

    /// <summary>The last entry with commands that was applied in this run.</summary>
    internal LogIndex LastCommandEntry { get; set; }

    /// <summary>How many backups hold commands back in the intake. They leave half of it to reads, which a backup needs to finish.</summary>
    internal int Pauses { get; set; }

    private bool IsPaused => Pauses > 0 && Role == LineRole.Leader;

    /// <summary>False: overloaded, nothing was taken in.</summary>
    /// <param name="scope">For a query without a key: what the asker believes the group to own.</param>
    public bool TryOfferRead(RequestToken request, ReadOnlySpan<byte> query, LineReadLevel level,
        ConsistencyLevel asked, KeyRange? scope = null, LogTime? moment = null) =>
        _intake.TryOfferRead(request, query, level, asked, scope, moment);

    /// <summary>
    /// A peer's message, and the node that sent it: who is new to a group knows neither its members nor where they live before it has their log.
    /// </summary>
    public void OnMessage(MessageArrived arrived, NodeId from)
    {
        ArgumentNullException.ThrowIfNull(arrived);
        if (!Gateway.IsFromWaitingReplica(arrived.Message, Stepper.Configurations.Newest))
        {
            _interpreter.NoteNode(arrived.Message.Envelope.From, from);
        }

        if (arrived.Message.Envelope.Stamp.WallClock is { UnixMilliseconds: > 0 } reading)
        {
            _ports.Clock.Hear(from, reading);
        }

        Admission.Hear(arrived.Message.Envelope.From, arrived.Message.Envelope.Stamp.Host);
        Admission.RefreshReport();
        Step(arrived);
    }

    /// <summary>The replacement may be a former member, whose node a trimmed log no longer names.</summary>
    internal void OnReplacementHosted(ReplacementHosted hosted)
    {
        if (Stepper.Configurations.Newest.HasRemoved(hosted.Replacement))
        {
            _interpreter.NoteNode(hosted.Replacement, NodeOf(hosted.Lost));
        }

        Step(hosted);
    }

    /// <summary>The journal made everything through this record durable: what waited for it leaves, then the stepper hears of it.</summary>
    public void OnDurable(RecordNumber through)
    {
        _interpreter.ReleaseGated(through);
        Step(new RecordsDurable(_ports.Clock.Now, through));
    }

    /// <summary>A received snapshot stands ready: the state is adopted only if the stepper still wants it.</summary>
    public void OnSnapshotPrepared(VerifiedStateSnapshot proof, SnapshotDescription snapshot, ReplicatedState state)
    {
        // No state is replaced while entries wait to be applied to it.
        Complete();
        _interpreter.Prepare(snapshot, state);
        Step(new SnapshotPrepared(_ports.Clock.Now, proof, snapshot));
    }

    /// <summary>The replica ends, and everybody who waits for it is told.</summary>
    public void Abandon()
    {
        Locks.Clear();
        foreach (RequestToken request in _intake.TakeUntouched())
        {
            _ports.Replies.Refused(request, Refusal.Unavailable, default, "the replica does not take part any more");
        }

        while (_interpreter.IsApplyAwaited)
        {
            ApplyNext();
            Dispatch();
        }

        _replica.Abandon(_effects);
        Dispatch();
        Reads.RefuseAll();
        BlockedReads.RefuseAll();
    }

    /// <summary>Ends a batch: what waits at the door is stepped, and all effects are interpreted until none is left.</summary>
    public void Complete()
    {
        Dispatch();
        while (HasToApply)
        {
            ApplyNext();
            Dispatch();
        }
    }

    /// <summary>
    /// As <see cref="Complete"/>, but leaves it to the host when to apply what became trunk: the log of others, and this one's journal, need not wait for
    /// that.
    /// </summary>
    public void Dispatch()
    {
        Admission.RaiseVersionIfSupported();
        Locks.Advance();
        Reads.Resume();
        if (BlockedReads.HasExpired)
        {
            BlockedReads.Retry(State);
        }

        if (!_intake.IsEmpty)
        {
            // Whoever needs the next leader waits at the door while leadership is handed over, and is then told who it is. Before, he would have to look for it.
            bool waits = _replica.IsHandingOver;
            bool withCommands = !waits && !IsPaused && !IsClosed && !IsPreparingHandover;
            _intake.Drain(_ports.Clock.Now, _ports.Clock.WallTime, withCommands, withLeaderReads: !waits || Role == LineRole.Leader, _drained, Results);
            for (int i = 0; i < _drained.Count; i++)
            {
                if (i == 0 && _drained[i] is WriteRequested)
                {
                    StepWithDigests(_drained[i]);
                }
                else
                {
                    Step(_drained[i]);
                }
            }

            _drained.Clear();
        }

        while (_effects.Count > 0)
        {
            (_effects, _interpreting) = (_interpreting, _effects);
            _interpreter.Interpret(_interpreting);
            _interpreting.Clear();
        }
    }
}
