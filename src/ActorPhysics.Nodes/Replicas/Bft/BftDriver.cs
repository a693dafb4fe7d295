using System.Numerics;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Boundaries;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Wire.Bft;

namespace ActorPhysics.Nodes.Replicas.Bft;

/// <summary>Where a <see cref="BftDriver"/> runs.</summary>
internal interface IBftHost : IDriverHost
{
    LogTime WallTime { get; }

    /// <summary>Whether <see cref="Began"/> is remembered, outside the member's journal. Callable from any thread.</summary>
    bool HasRun { get; }

    /// <summary>The first record of this run is durable.</summary>
    void Began();

    /// <summary>May drop the message.</summary>
    void Send(NodeId peer, byte[] message);

    void Applied(CommittedBlock entry, int commands);
}

internal sealed record BftPorts(IEventLoop Loop, IBackgroundWorker Worker, IJournal Journal, ISnapshotStore Snapshots, IBftHost Host)
{
    /// <summary>Null: the member keeps no digests of its results.</summary>
    public Replicas.Results.ResultCheckSettings? ResultCheck { get; init; }

    /// <summary>Opens the state that the group is restored from, if there is one. Blocks.</summary>
    public Func<Stream?>? OpenBackup { get; init; }
}

/// <summary>Runs a <see cref="BftReplica"/>: its timer, writes, messages and state machine. It touches the journal only in turns of its own loop.</summary>
internal sealed class BftDriver : StepperDriver
{
    private const int MaxHeldEffects = 4096;
    private const int MaxSnapshotsInProgress = 2;
    private const long ApplyBytesPerTurn = 1024 * 1024;

    private readonly BftMemberState _state;
    private readonly BftPorts _ports;
    private readonly BftJournal _journal;
    private readonly BftSnapshots _snapshots;
    private readonly BftFinalSnapshot _final;
    private readonly BlockDigests? _digests;
    private readonly StateTransfer _transfer;
    private readonly PendingReplies _replies;
    private readonly Queue<(BftEffect Effect, JournalSequence After)> _held = new();
    private readonly Queue<BlockExecutor> _downloaded = new();
    private JournalSequence _lastUrgent;
    private string? _reportedBar;
    private int _snapshotsInProgress;
    private ulong _trimmed;
    private bool _isStopping;
    private bool _hasBegun;
    private bool _hasTicked;
    private bool _hasImported;

    /// <summary>Recovers the member into an empty <paramref name="state"/>. Blocks.</summary>
    /// <exception cref="InvalidDataException">The stored data does not fit the settings.</exception>
    public BftDriver(BftMemberState state, StateMachineDefinition machine, BftPorts ports)
        : base(ports.Loop, ports.Host)
    {
        var stream = new JournalStreamId(state.Group.Id, GroupFounding.ReplicaOn(state.Self));
        (_state, _ports, _journal, _replies) = (state, ports, new BftJournal(stream, ports.Journal), new PendingReplies(state));
        _snapshots = new BftSnapshots(stream, ports.Snapshots, state.Group, machine);
        _final = new BftFinalSnapshot(stream, ports.Snapshots, state.Group, machine);
        _digests = ports.ResultCheck is { } check ? new BlockDigests(check, _journal, ports.Host) : null;
        _transfer = new StateTransfer(this, state, _snapshots);
        Executor = Recover() ?? Import(machine) ?? BlockExecutor.Empty(state.Group, machine);
        Executor = RestoreFinal() ?? Executor;
        Replica = new BftReplica(state);
    }

    public BftReplica Replica { get; }

    public BlockExecutor Executor { get; private set; }

    /// <summary>Why the last snapshot was refused as one that would not restore; null if it was saved.</summary>
    public string? SnapshotRefusal { get; private set; }

    /// <summary>Why the member takes no part, and what to do; null if it is not barred.</summary>
    public string? Bar => !_state.IsBarred ? null
        : !_state.HasCurrentKey ? "signs nothing, because the group has replaced its key. Restart it with the new signing-key and the public-keys file that 'actorphysics keys replace' wrote"
        : $"signs nothing, because it has lost storage: {_state.Standing.Loss}. "
            + $"Give it a new key with 'actorphysics keys replace --member {_state.Self.Value}' (docs/engine/byzantine.md)";

    /// <summary>Whether the member has, at some time in this run, applied all that its group had committed.</summary>
    public bool HasCaughtUp { get; private set; }

    /// <summary>The state is from a backup, and no quorum has signed it as the first checkpoint yet. Until then the member takes no request and no block.</summary>
    public bool IsImporting => _hasImported && _state.Stable is null;

    /// <summary>The stable snapshot and the blocks after it.</summary>
    public long SizeBytes => (_state.Stable?.State.LengthBytes ?? 0) + _state.After(_state.StableIndex).Sum(entry => entry.Block.SizeBytes);

    public BoundariesView Boundaries => new(
        Appended: new LogIndex(Math.Max(_journal.AppendedIndex, _state.Committed)),
        Durable: new LogIndex(_journal.DurableIndex),
        Applied: Executor.State.Applied.Index,
        Committed: new LogIndex(_state.Committed),
        TrimmedThrough: new LogPosition(default, new LogIndex(_trimmed)),
        StableRead: LogIndex.Zero,
        SnapshotThrough: new LogIndex(_trimmed));

    /// <summary>Inputs are dropped while the disk or the machine is far behind, which bounds memory.</summary>
    private bool IsBusy => _isStopping || Stall is not null || _held.Count + _state.Effects.Count > MaxHeldEffects || _journal.UnwrittenBytes > _state.Options.MaxPoolBytes;

    public override void Stop()
    {
        if (!IsStopped)
        {
            base.Stop();
            _replies.GiveUp();
        }
    }

    /// <summary>The node stops: the member takes no more input, and saves its state so that its next build does not apply these blocks again.</summary>
    public void TakeFinalSnapshot(StopMail order) => Step(() =>
    {
        (_isStopping, _lastUrgent) = (true, _journal.Last);
        string? obstacle = Replica.Checkpoints.DivergedAt > 0 ? "its state is not the one that a quorum signed" : Executor.State.ReasonToReplay();
        if (obstacle is not null || IsImporting || Executor.State.Applied.Index.Value <= Math.Max(_state.StableIndex, _final.RestoredThrough))
        {
            order.Outcome.SetResult(obstacle);
            return;
        }

        ReplicatedStateCapture capture = Executor.Capture();
        Action verify = capture.PrepareVerification();
        ulong stable = _state.StableIndex;
        RunBlocking(Save, isSaved => order.Outcome.SetResult(isSaved ? null : "its snapshot failed"));

        void Save()
        {
            using (capture)
            {
                order.Timeout.ThrowIfCancellationRequested();
                verify();
                _final.Save(capture, stable, order.Timeout);
            }
        }
    });

    /// <summary>Closes the snapshots in transfer. Call it after <see cref="Stop"/>, on the worker.</summary>
    public void Close()
    {
        _snapshots.CloseDownload();
        foreach (NodeId peer in _state.Group.Members)
        {
            _snapshots.CloseUpload(peer);
        }
    }

    /// <param name="answer">Called once if the request is accepted: with the signed reply, or with null if there will be none.</param>
    public RequestAdmission Submit(SignedRequest request, Action<byte[]?> answer)
    {
        RequestAdmission admission = IsBusy || IsStopped || IsImporting ? RequestAdmission.Full : Replica.Submit(request, _ports.Host.WallTime);
        if (admission == RequestAdmission.Accepted)
        {
            Step(() => _replies.Await(request.Digest, answer));
        }

        return admission;
    }

    /// <returns>False if the message was dropped unread or is malformed.</returns>
    public bool Receive(NodeId from, ReadOnlySpan<byte> encoded)
    {
        if (IsBusy || encoded.Length > _state.Options.MaxMessageBytes || from == _state.Self || !_state.Group.Members.Contains(from) || BftCodec.DecodeMessage(encoded) is not { } message
            || (IsImporting && message is BftMessage.Request or BftMessage.Proposal or BftMessage.Blocks))
        {
            return false;
        }

        Step(message switch
        {
            BftMessage.FetchChunk fetch => () => _transfer.OnFetch(from, fetch),
            BftMessage.Chunk chunk => () => _transfer.OnChunk(from, chunk),
            _ => () => Replica.Receive(from, message, _ports.Host.WallTime),
        });
        return true;
    }

    public override void TimerFired(TimerHandle timer, ulong tag) => Step(() =>
    {
        Loop.SetTimer(Loop.Now + _state.Options.Tick, this, tag);
        _hasTicked = true;
        if (Bar != _reportedBar && (_reportedBar = Bar) is { } bar)
        {
            _ports.Host.Warn($"{_state.Self} {bar}");
        }

        // A snapshot without the journal's first records would look like lost storage after a crash.
        if (IsImporting && _journal.Durable.Value > 0 && _journal.Durable == _journal.Last && _snapshotsInProgress + Replica.Checkpoints.Pending.Count == 0)
        {
            TakeSnapshot();
        }

        _replies.Tick();
        if (!IsBusy)
        {
            _transfer.Tick();
            Replica.Tick(_ports.Host.WallTime);
        }
    });

    /// <param name="then">Runs on the loop, with whether the work succeeded. A failure is logged.</param>
    public void RunBlocking(Action work, Action<bool>? then = null) => _ports.Worker.Start(
        new BlockingJob(work, fault =>
        {
            if (fault is not null)
            {
                SnapshotRefusal = fault is UnrestorableStateException ? fault.Message : SnapshotRefusal;
                _ports.Host.Warn(fault.Message);
            }

            Step(() => then?.Invoke(fault is null));
        }),
        Loop);

    /// <summary>Sends without waiting for the journal.</summary>
    public void SendNow(BftMessage message, NodeId to)
    {
        byte[] encoded = BftCodec.Encode(message);
        foreach (NodeId peer in _state.Group.Members)
        {
            if (to == default ? peer != _state.Self : peer == to)
            {
                _ports.Host.Send(peer, encoded);
            }
        }
    }

    /// <param name="restored">Null if the download failed.</param>
    public void Downloaded(StableCheckpoint checkpoint, BlockExecutor? restored)
    {
        if (Replica.Downloaded(restored is null ? null : checkpoint))
        {
            _downloaded.Enqueue(restored!);
        }
    }

    protected override void Appended()
    {
        if (TakeOutcome())
        {
            _journal.Appended();
            if (!_hasBegun)
            {
                _hasBegun = true;
                _ports.Host.Began();
            }
        }
    }

    protected override void Turn()
    {
        Replica.Flush(_ports.Host.WallTime);
        while (_state.Effects.TryDequeue(out BftEffect? effect))
        {
            if (effect is BftEffect.Store store)
            {
                _journal.Add(store.Record);
                _lastUrgent = store.IsUrgent ? _journal.Last : _lastUrgent;
            }
            else
            {
                _held.Enqueue((effect, _lastUrgent));
            }
        }

        if (!IsAppending && _journal.Last > _journal.Durable && (_hasTicked || (Stall is null && _lastUrgent > _journal.Durable)))
        {
            _journal.Write(BeginAppend());
        }

        _hasTicked = false;
        long limit = Executor.LogBytes + ApplyBytesPerTurn;
        while (_held.TryPeek(out var next) && next.After <= _journal.Durable && (next.Effect is not BftEffect.Apply || _snapshotsInProgress < MaxSnapshotsInProgress))
        {
            Run(_held.Dequeue().Effect);
            if (Executor.LogBytes >= limit || _state.Effects.Count > 0)
            {
                Schedule();
                return;
            }
        }

        HasCaughtUp |= !IsImporting && Replica.CatchUp is { HasHeardQuorum: true, IsBehind: false } && Executor.State.Applied.Index.Value >= _state.Committed;
    }

    private BlockExecutor? Recover()
    {
        List<BftRecord> records = _journal.Recover(_state.Identity);
        _digests?.Recover(records);
        BftRecord.Checkpointed? stable = records.OfType<BftRecord.Checkpointed>().LastOrDefault();
        BlockExecutor? restored = stable is null ? null : _snapshots.TryRestore(stable.Checkpoint.State);
        if (restored is not null)
        {
            _state.Replay(stable!);
            if (restored.State.RestoreWarning is { } warning)
            {
                _ports.Host.Warn($"the stable snapshot {warning}");
            }
        }
        else if (stable is not null)
        {
            _ports.Host.Warn("the stable snapshot is missing or damaged; this member keeps its votes and fetches the state from the others");
        }

        records.FindAll(record => record is not BftRecord.Checkpointed).ForEach(_state.Replay);

        // The standing is the first record: the first append ends the journal's report of damage, and an identity alone marks a journal of release 0.2.0.
        bool isNew = !records.Contains(_state.Identity);
        _state.Open(_journal.Damage is { } damage ? $"its journal is damaged ({damage.TrimEnd('.')})"
            : isNew && (_ports.Host.HasRun || _journal.Durable.Value > (ulong)records.Count || !_snapshots.IsEmpty) ? "it has run here, and its journal is gone"
            : null);
        if (isNew)
        {
            _state.Store(_state.Identity);
        }

        // The public keys file may know more than the journal, and may be exchanged for an older one.
        if (_state.Group.Changes.LastOrDefault() is { } last && !records.OfType<BftRecord.KeyChanged>().Any(stored => stored.Proof.Block.Index == last.Block.Index))
        {
            Array.ForEach([.. _state.Group.Changes], change => _state.Store(new BftRecord.KeyChanged(change)));
        }

        foreach (CommittedBlock entry in _state.After(_trimmed = _state.StableIndex))
        {
            _state.Effects.Enqueue(new BftEffect.Apply(entry));
        }

        return restored;
    }

    private BlockExecutor? Import(StateMachineDefinition machine)
    {
        using Stream? backup = _journal.AppendedIndex == 0 ? _ports.OpenBackup?.Invoke() : null;
        _hasImported = backup is not null;
        return backup is null ? null : BlockExecutor.Import(_state.Group, machine, backup);
    }

    private BlockExecutor? RestoreFinal()
    {
        try
        {
            return Executor.State.Definition.IsBuiltIn ? null : _final.TryRestore(_state.StableIndex);
        }
        catch (InvalidDataException refusal) when (refusal.InnerException is not UnreadMemberException)
        {
            _ports.Host.Warn($"this build cannot read the snapshot of the last stop, and applies the blocks again. {refusal.Message}");
            return null;
        }
    }

    private void Run(BftEffect effect)
    {
        switch (effect)
        {
            case BftEffect.Send send:
                SendNow(send.Message, send.To);
                break;
            case BftEffect.Apply apply:
                Apply(apply.Entry);
                break;
            case BftEffect.Download download:
                _transfer.Begin(download);
                break;
            case BftEffect.Install:
                Executor = _downloaded.Dequeue();
                _replies.GiveUp();
                break;
            case BftEffect.Trim trim:
                _journal.Trim(_trimmed = trim.Through);
                RunBlocking(() => _snapshots.Delete(index => index < trim.Through));
                break;
            default:
                throw new ArgumentException($"{effect.GetType().Name} cannot be run", nameof(effect));
        }
    }

    private void Apply(CommittedBlock entry)
    {
        if (_isStopping || entry.Block.Index <= Math.Min(_final.RestoredThrough, Executor.State.Applied.Index.Value))
        {
            return;
        }

        (long bytes, ulong commands) = (Executor.LogBytes, Executor.Commands);
        Executor.Apply(entry.Block, (request, results) => _replies.Add(request.Digest, entry.Certificate, results), _digests);
        _ports.Host.Applied(entry, (int)(Executor.Commands - commands));

        // A large state is written less often. The factor is a power of two, so members that disagree on it still share checkpoints.
        long interval = _state.Options.CheckpointBytes;
        interval <<= BitOperations.Log2((ulong)((_state.Stable?.State.LengthBytes ?? 0) / 2 / interval));
        if (entry.Block.Index > _state.StableIndex && (bytes / interval != Executor.LogBytes / interval || entry.Block.Index % (ulong)_state.Options.CheckpointBlocks == 0))
        {
            TakeSnapshot();
        }
    }

    private void TakeSnapshot()
    {
        ReplicatedStateCapture capture = Executor.Capture();
        Action verify = capture.PrepareVerification();
        StateSummary? saved = null;
        _snapshotsInProgress++;
        RunBlocking(Save, _ =>
        {
            _snapshotsInProgress--;
            if (saved is null)
            {
                return;
            }

            SnapshotRefusal = null;
            Replica.Checkpoints.Taken(saved);
            if (Replica.Checkpoints.Pending is { Count: CheckpointVotes.MaxPending } pending)
            {
                (ulong stable, ulong oldest) = (_state.StableIndex, pending[0].Index);
                RunBlocking(() => _snapshots.Delete(index => index > stable && index < oldest));
            }
        });

        void Save()
        {
            using (capture)
            {
                verify();
                saved = _snapshots.Save(capture);
            }
        }
    }
}
