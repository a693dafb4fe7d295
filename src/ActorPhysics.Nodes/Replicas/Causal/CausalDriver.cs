using System.Runtime.ExceptionServices;
using ActorPhysics.Core.Causal;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Wire.Causal;

namespace ActorPhysics.Nodes.Replicas.Causal;

/// <summary>Where a <see cref="CausalDriver"/> runs.</summary>
internal interface ICausalHost : IDriverHost
{
    /// <param name="answer">Called once, later, with null if the peer did not acknowledge.</param>
    void Send(NodeId peer, byte[] request, Action<SyncAck?> answer);

    /// <summary>Takes a reply, refusal or acknowledgement.</summary>
    void Respond(CausalEffect response);
}

/// <summary>Runs a <see cref="CausalReplica"/>: its timer, its writes and its messages. It touches the journal only in turns of its own loop.</summary>
internal sealed class CausalDriver(CausalReplica replica, CausalStorage storage, CausalOptions options, IEventLoop loop, IBackgroundWorker worker, ICausalHost host)
    : StepperDriver(loop, host)
{
    private const int TicksPerHeartbeat = 4;
    private const int HeartbeatsUntilIdle = 5;

    // An idle replica takes a checkpoint after this fraction of the usual growth.
    private const int IdleFraction = 16;

    private readonly ICausalHost _host = host;
    private JournalRecord[]? _records;
    private bool _hasAppended;
    private bool _isCheckpointAsked;
    private bool _isCheckpointing;
    private long _checkpointedLogBytes = replica.History.Log.Bytes;
    private int _checkpointedKeys = replica.History.Store.KeyCount;
    private MonotonicTime _retryAt;
    private MonotonicTime _idleAt;

    public CausalReplica Replica => replica;

    public CausalStorage Storage => storage;

    public override bool IsWriting => IsAppending || _isCheckpointing;

    /// <summary>Null unless the state was over its quota at the last checkpoint.</summary>
    public string? QuotaReached => storage.StateBytes < options.MaxStateBytes
        ? null
        : $"the space's state has {storage.StateBytes} bytes, and the limit is {options.MaxStateBytes} (quota.max-state-bytes, at most 1 GiB)";

    private MonotonicTime AfterIdlePause => Loop.Now + (HeartbeatsUntilIdle * options.Heartbeat);

    public override void TimerFired(TimerHandle timer, ulong tag) => Step(() =>
    {
        Loop.SetTimer(Loop.Now + (options.Heartbeat / TicksPerHeartbeat), this, tag);
        replica.Tick(Loop.Now);
    });

    protected override void Turn()
    {
        replica.Flush(Loop.Now);
        while (replica.Effects.TryDequeue(out CausalEffect? effect))
        {
            Interpret(effect);
        }

        if (_records is not null && !IsAppending && (Stall is null || Loop.Now >= _retryAt))
        {
            storage.Append(_records, BeginAppend());
        }

        if (!_isCheckpointing && Loop.Now >= _retryAt && (_isCheckpointAsked || IsCheckpointDue()))
        {
            TakeCheckpoint();
        }
    }

    protected override void Appended()
    {
        if (!TakeOutcome())
        {
            _retryAt = AfterIdlePause;
            return;
        }

        storage.Appended(_records!);
        (_records, _idleAt) = (null, AfterIdlePause);
        if (_hasAppended)
        {
            replica.Persisted();
            return;
        }

        // A run's first record counts once the registry knows of it. From then on a journal without this run is noticed.
        _hasAppended = true;
        JournalSequence reached = storage.Last;
        worker.Start(new BlockingJob(() => storage.Register(reached), fault => Step(fault is null ? replica.Persisted : () => ExceptionDispatchInfo.Throw(fault))), Loop);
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
                _host.Send(peer, CausalCodec.Encode(send.Sync), ack => Step(() => replica.Acknowledged(Loop.Now, peer, ack)));
                break;
            default:
                _host.Respond(effect);
                break;
        }
    }

    private bool IsCheckpointDue()
    {
        long growth = Math.Min(Math.Max(options.CheckpointBytes, storage.CheckpointBytes), options.MaxStateBytes / 4);

        // A small delete can free a large value, and only a checkpoint shows that.
        long idleGrowth = storage.StateBytes >= options.MaxStateBytes || replica.History.Store.KeyCount < _checkpointedKeys / 2.0 ? 1 : growth / IdleFraction;
        return storage.JournalBytes >= growth
            || (Loop.Now >= _idleAt && storage.JournalBytes + Math.Max(0, _checkpointedLogBytes - replica.History.Log.Bytes) >= idleGrowth);
    }

    private void TakeCheckpoint()
    {
        (CausalCheckpoint checkpoint, JournalSequence through, long journalBytes, bool wasAsked) = (replica.History.Checkpoint(), storage.Last, storage.JournalBytes, _isCheckpointAsked);
        (_isCheckpointing, _checkpointedLogBytes, _checkpointedKeys) = (true, replica.History.Log.Bytes, replica.History.Store.KeyCount);
        worker.Start(new BlockingJob(Write, Written), Loop);

        void Write()
        {
            storage.Write(checkpoint, through);
            if (wasAsked)
            {
                // It holds events that are in no journal record, so nothing else would show its loss.
                storage.Register(through);
            }
        }

        void Written(Exception? fault)
        {
            _isCheckpointing = false;
            Step(() =>
            {
                if (fault is not null)
                {
                    _retryAt = AfterIdlePause;
                    _host.Warn(fault.Message);
                    return;
                }

                storage.TrimJournal(through);
                storage.JournalBytes -= journalBytes;
                if (wasAsked)
                {
                    _isCheckpointAsked = false;
                    replica.Persisted();
                }
            });
        }
    }
}
