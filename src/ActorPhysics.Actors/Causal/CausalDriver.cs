using System.Runtime.ExceptionServices;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Wire.Causal;

namespace ActorPhysics.Actors.Causal;

/// <summary>Where a <see cref="CausalDriver"/> runs: a node or the simulator.</summary>
internal interface ICausalHost
{
    /// <param name="answer">Called once, later, with null if the peer did not acknowledge.</param>
    void Send(NodeId peer, byte[] request, Action<SyncAck?> answer);

    /// <summary>Takes a reply, refusal or acknowledgement.</summary>
    void Respond(CausalEffect response);

    /// <summary>A write failed and will be retried.</summary>
    void Warn(string problem);

    /// <summary>The driver has stopped. Only the disk says what the replica holds.</summary>
    void Failed(Exception fault);
}

/// <summary>Runs a <see cref="CausalReplica"/>: its timer, its writes and its messages. It touches the journal only in turns of its own loop.</summary>
internal sealed class CausalDriver(CausalReplica replica, CausalStorage storage, CausalOptions options, IEventLoop loop, IBackgroundWorker worker, ICausalHost host)
    : IRunnable, ITimerTarget, IJournalCallback, ILoopWork
{
    private const int TicksPerHeartbeat = 4;
    private const int HeartbeatsUntilIdle = 5;

    // An idle replica takes a checkpoint after this fraction of the usual growth.
    private const int IdleFraction = 16;

    private JournalRecord[]? _records;
    private bool _isAppending;
    private bool _hasAppended;
    private JournalFault? _fault;
    private bool _isCheckpointAsked;
    private bool _isCheckpointing;
    private bool _isScheduled;
    private bool _isStopped;
    private long _checkpointedLogBytes = replica.History.Log.Bytes;
    private int _checkpointedKeys = replica.History.Store.KeyCount;
    private MonotonicTime _retryAt;
    private MonotonicTime _idleAt;

    public CausalReplica Replica => replica;

    public CausalStorage Storage => storage;

    /// <summary>Whether a write is under way. It ends even after <see cref="Stop"/>, as long as the loop runs.</summary>
    public bool IsWriting => _isAppending || _isCheckpointing;

    /// <summary>Why the journal takes nothing at present; null if it does.</summary>
    public string? Stall => _fault?.Detail;

    /// <summary>Null unless the state was over its quota at the last checkpoint.</summary>
    public string? QuotaReached => storage.StateBytes < options.MaxStateBytes
        ? null
        : $"the space's state has {storage.StateBytes} bytes, and the limit is {options.MaxStateBytes} (quota.max-state-bytes, at most 1 GiB)";

    public void Start() => TimerFired(default, 0);

    public void Stop() => _isStopped = true;

    /// <summary>Passes an input. Its effects run in a later turn, together with those of the inputs that come until then.</summary>
    public void Step(Action<CausalReplica> input)
    {
        Guard(input);
        if (!_isScheduled && !_isStopped)
        {
            _isScheduled = true;
            loop.Schedule(this);
        }
    }

    public void TimerFired(TimerHandle timer, ulong tag)
    {
        if (!_isStopped)
        {
            loop.SetTimer(loop.Now + (options.Heartbeat / TicksPerHeartbeat), this, tag);
            Step(stepper => stepper.Tick(loop.Now));
        }
    }

    void IRunnable.Run()
    {
        _isScheduled = false;
        Guard(stepper =>
        {
            stepper.Flush(loop.Now);
            while (stepper.Effects.TryDequeue(out CausalEffect? effect))
            {
                Interpret(effect);
            }

            Write();
        });
    }

    void IJournalCallback.Durable(PersistTicket ticket)
    {
        _fault = null;
        loop.Post(this);
    }

    void IJournalCallback.Failed(PersistTicket ticket, JournalFault fault)
    {
        _fault = fault;
        loop.Post(this);
    }

    void ILoopWork.RunOnLoop()
    {
        _isAppending = false;
        Step(stepper =>
        {
            if (_fault is { } fault)
            {
                RetryLater(fault.IsRecoverable ? fault.Detail : throw new JournalFaultException(fault));
                return;
            }

            storage.Appended(_records!);
            (_records, _idleAt) = (null, loop.Now + (HeartbeatsUntilIdle * options.Heartbeat));
            if (_hasAppended)
            {
                stepper.Persisted();
            }
            else
            {
                _hasAppended = true;
                worker.Start(new RegisterJob(this, storage.Last), loop);
            }
        });
    }

    private void Guard(Action<CausalReplica> work)
    {
        try
        {
            if (!_isStopped)
            {
                work(replica);
            }
        }
        catch (Exception fault)
        {
            Stop();
            host.Failed(fault);
        }
    }

    private void Interpret(CausalEffect effect)
    {
        switch (effect)
        {
            case CausalEffect.Append append:
                // A run's first guarded record also replaces one whose original was lost.
                _records = storage.RecordsOf(append.Events, isGuarded: !_hasAppended || replica.IsWritingEscrow);
                break;
            case CausalEffect.Checkpoint:
                _isCheckpointAsked = true;
                break;
            case CausalEffect.Send { To: var peer } send:
                host.Send(peer, CausalCodec.Encode(send.Sync), ack => Step(stepper => stepper.Acknowledged(loop.Now, peer, ack)));
                break;
            default:
                host.Respond(effect);
                break;
        }
    }

    private void Write()
    {
        if (_records is not null && !_isAppending && (_fault is null || loop.Now >= _retryAt))
        {
            _isAppending = true;
            storage.Append(_records, this);
        }

        if (!_isCheckpointing && loop.Now >= _retryAt && (_isCheckpointAsked || IsCheckpointDue()))
        {
            var job = new CheckpointJob(this, replica.History.Checkpoint(), storage.Last, storage.JournalBytes, _isCheckpointAsked);
            (_isCheckpointing, _checkpointedLogBytes, _checkpointedKeys) = (true, replica.History.Log.Bytes, replica.History.Store.KeyCount);
            worker.Start(job, loop);
        }
    }

    private bool IsCheckpointDue()
    {
        long growth = Math.Min(Math.Max(options.CheckpointBytes, storage.CheckpointBytes), options.MaxStateBytes / 4);

        // A small delete can free a large value, and only a checkpoint shows that.
        long idleGrowth = storage.StateBytes >= options.MaxStateBytes || replica.History.Store.KeyCount < _checkpointedKeys / 2.0 ? 1 : growth / IdleFraction;
        return storage.JournalBytes >= growth
            || (loop.Now >= _idleAt && storage.JournalBytes + Math.Max(0, _checkpointedLogBytes - replica.History.Log.Bytes) >= idleGrowth);
    }

    private void Checkpointed(CheckpointJob job)
    {
        _isCheckpointing = false;
        Step(stepper =>
        {
            if (job.Fault is not null)
            {
                RetryLater(job.Fault.Message);
                return;
            }

            storage.TrimJournal(job.Through);
            storage.JournalBytes -= job.JournalBytes;
            if (job.WasAsked)
            {
                _isCheckpointAsked = false;
                stepper.Persisted();
            }
        });
    }

    private void RetryLater(string problem)
    {
        _retryAt = loop.Now + (HeartbeatsUntilIdle * options.Heartbeat);
        host.Warn(problem);
    }

    /// <summary>A run's first record counts once the registry knows of it. From then on a journal without this run is noticed.</summary>
    private sealed class RegisterJob(CausalDriver driver, JournalSequence reached) : IBackgroundJob
    {
        private Exception? _fault;

        public void Run() => driver.Storage.Register(reached);

        public void Failed(Exception fault) => _fault = fault;

        public void RunOnLoop() => driver.Step(stepper =>
        {
            if (_fault is not null)
            {
                ExceptionDispatchInfo.Throw(_fault);
            }

            stepper.Persisted();
        });
    }

    private sealed record CheckpointJob(CausalDriver Driver, CausalCheckpoint Checkpoint, JournalSequence Through, long JournalBytes, bool WasAsked) : IBackgroundJob
    {
        public Exception? Fault { get; private set; }

        public void Run()
        {
            Driver.Storage.Write(Checkpoint, Through);
            if (WasAsked)
            {
                // It holds events that are in no journal record, so nothing else would show its loss.
                Driver.Storage.Register(Through);
            }
        }

        public void Failed(Exception fault) => Fault = fault;

        public void RunOnLoop() => Driver.Checkpointed(this);
    }
}
