using ActorPhysics.Core.Certificates;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Sits in front of one replica's ports, times one write and one heartbeat at a time for the <see cref="NodeLoad"/>, and passes the allowance back.</summary>
internal sealed class ReplicaLoad(NodeLoad load, LineOptions options, ReplicaPorts ports) : IRecordLog, ITransport<LineMessage>, IReplicaTimers
{
    private readonly MonotonicTime[] _due = new MonotonicTime[Enum.GetValues<LineTimer>().Length];
    private (RecordNumber Record, MonotonicTime At)? _write;
    private (LeaderEpoch Epoch, ReadRound Round, MonotonicTime At)? _heartbeat;
    private LoadAllowance _allowance;
    private bool _isActive;

    public ReplicaPorts Ports => ports with { Log = this, Transport = this, Timers = this };

    public bool AcceptsCommands => ports.Log.AcceptsCommands;

    public void Append(RecordNumber first, IReadOnlyList<HistoryEvent> records)
    {
        _write ??= (first, ports.Clock.Now);
        ports.Log.Append(first, records);
    }

    public void DiscardThrough(RecordNumber through) => ports.Log.DiscardThrough(through);

    public bool IsConnected(NodeId node) => ports.Transport.IsConnected(node);

    public bool TrySend(NodeId node, LineMessage message)
    {
        if (message is Heartbeat heartbeat && _heartbeat?.Epoch != message.Envelope.Epoch)
        {
            _heartbeat = (message.Envelope.Epoch, heartbeat.Round, ports.Clock.Now);
        }

        return ports.Transport.TrySend(node, message);
    }

    public void Set(LineTimer timer, MonotonicTime due)
    {
        _due[(int)timer] = due;
        ports.Timers.Set(timer, due);
    }

    public void SetActive(bool isActive)
    {
        load.AddActiveReplicas((isActive ? 1 : 0) - (_isActive ? 1 : 0));
        _isActive = isActive;
    }

    /// <summary>Call before the replica handles the mail.</summary>
    public void Observe(ReplicaMail mail, ReplicaEngine engine)
    {
        MonotonicTime now = ports.Clock.Now;
        switch (mail)
        {
            case TimerMail timer:
                load.RecordLag(now, now.Since(_due[(int)timer.Timer]));
                break;
            case JournalMail journal when _write is { } write && journal.Durable >= write.Record:
                load.RecordLag(now, now.Since(write.At));
                _write = null;
                break;
            case PeerMail { Message: HeartbeatAnswer answer } when _heartbeat is { } sent && answer.Envelope.Epoch == sent.Epoch && answer.Round >= sent.Round:
                // An answer to a later round means that the timed one was lost.
                load.RecordLag(now, answer.Round == sent.Round ? now.Since(sent.At) : TimeSpan.Zero);
                _heartbeat = null;
                break;
            default:
                break;
        }

        LoadAllowance allowance = load.Estimate(now, options);
        if (allowance != _allowance)
        {
            _allowance = allowance;
            engine.Step(new LoadChanged(now, allowance));
        }
    }
}
