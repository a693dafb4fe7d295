using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Protocol.Line.Records;
using ActorPhysics.Protocol.Sessions;
using ActorPhysics.Wire.Buffers;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Benchmarks.Replicas;

/// <summary>One replica of a <see cref="Trio"/> and its world. What it sends and persists is done at its next turn.</summary>
internal sealed class TrioReplica : IRecordLog, ITransport<LineMessage>, IReplicaTimers, IRequestReplies, IReplicaObserver, IReplicaClock, IReplicaSnapshots
{
    private readonly Trio _trio;
    private readonly PooledBuffer _journal = new();
    private readonly FrameReader _input = new(new FrameLimits(16 << 20));
    private readonly Dictionary<NodeId, (PooledBuffer Bytes, FrameWriter Frames)> _outputs = [];
    private readonly List<Unverified<LineMessage>> _decoded = [];
    private readonly Func<GroupId, ConfigurationTrail?> _configurations;
    private SnapshotCaptured? _captured;
    private RecordNumber _durable;
    private RecordNumber _written;

    public TrioReplica(Trio trio, GroupConfiguration configuration, ReplicaId replica)
    {
        _trio = trio;
        Node = new NodeId(replica.Value);
        _configurations = _ => Engine!.Configurations;
        StateMachineDefinition machine = StateMachineRegistry.WithBuiltIns().TryGet("kv", out StateMachineDefinition? kv) ? kv : throw new InvalidOperationException("no kv machine");
        var ports = new ReplicaPorts(this, this, this, this, this, this, this);
        foreach (Member peer in configuration.Members.Where(member => member.Replica != replica))
        {
            var bytes = new PooledBuffer();
            _outputs.Add(peer.Node, (bytes, new FrameWriter(bytes, new FrameLimits(16 << 20))));
        }

        var options = new LineOptions { SnapshotEveryBytes = 4 << 20 };
        Engine = new ReplicaEngine(
            replica, options, RecoveredReplica.Fresh(configuration), new ReplicatedState(machine, configuration.Group, SessionLimits.Default), IntakeBounds.Default, ports, replica.Value);
    }

    public NodeId Node { get; }
    public ReplicaEngine Engine { get; }

    /// <summary>Commands that were applied and answered here.</summary>
    public int Answered { get; private set; }

    /// <summary>Reads that were answered here.</summary>
    public int Served { get; private set; }

    MonotonicTime IReplicaClock.Now => _trio.Now;

    LogTime IReplicaClock.WallTime => new(1_000);

    bool IRecordLog.AcceptsCommands => true;

    /// <summary>Makes durable what was written, sends what waited, and lets the replica end its batch.</summary>
    /// <returns>Whether there was anything to do.</returns>
    public bool Turn()
    {
        if (_captured is { } captured)
        {
            _captured = null;
            Engine.Step(captured);
        }

        bool worked = Engine.HasWork;
        Engine.Complete();
        if (_written > _durable)
        {
            _durable = _written;
            _journal.Clear();
            Engine.OnDurable(_durable);
            Engine.Complete();
            worked = true;
        }

        foreach ((NodeId node, (PooledBuffer bytes, FrameWriter frames)) in _outputs)
        {
            frames.EndIfOpen();
            if (!bytes.IsEmpty)
            {
                _trio.On(node).Receive(Node, bytes.WrittenMemory);
                bytes.Clear();
                worked = true;
            }
        }

        return worked;
    }

    public void Append(RecordNumber first, IReadOnlyList<HistoryEvent> records)
    {
        foreach (HistoryEvent record in records)
        {
            _journal.Write(HistoryEventCodec.Encode(record, out ReadOnlyMemory<byte> rest).Span);
            _journal.Write(rest.Span);
        }

        _written = new RecordNumber(first.Value + (ulong)records.Count - 1);
    }

    public bool IsConnected(NodeId node) => true;

    public bool TrySend(NodeId node, LineMessage message)
    {
        LineMessageCodec.Write(_outputs[node].Frames, message);
        return true;
    }

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof) => Answered++;

    void IRequestReplies.Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof) =>
        Served++;

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail) =>
        throw new InvalidOperationException($"a request was refused: {refusal} {detail}");

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration)
    {
    }

    public void TransferCompleted(RequestToken request, LeaderHint leader)
    {
    }

    public void RoleChanged(GroupConfiguration configuration, RoleChanged change)
    {
    }

    public void ConfigurationChanged(GroupConfiguration configuration)
    {
    }

    public void Applied(int entries, int commands)
    {
    }

    public void SnapshotFailed(Exception fault) => throw new InvalidOperationException("no snapshot is due here", fault);

    public void Set(LineTimer timer, MonotonicTime due)
    {
    }

    public void DiscardThrough(RecordNumber through)
    {
    }

    /// <summary>Writing a snapshot is another thread's work in a node.</summary>
    public void Save(ReplicatedStateCapture capture, CaptureSnapshot order)
    {
        capture.Dispose();
        _captured = Snapshots.Captured(_trio.Now, order);
    }

    public void Hasten()
    {
    }

    public void Read(ReadSnapshotChunk order) => throw new InvalidOperationException("no snapshot is due");

    public void Store(StoreSnapshotChunk order) => throw new InvalidOperationException("no snapshot is due");

    public void Discard(DiscardSnapshots order)
    {
    }

    private void Receive(NodeId from, ReadOnlyMemory<byte> frames)
    {
        while (!frames.IsEmpty)
        {
            Span<byte> room = _input.GetReceiveSpan();
            int received = Math.Min(room.Length, frames.Length);
            frames.Span[..received].CopyTo(room);
            frames = frames[received..];
            _input.Received(received);
            while (_input.TryRead(out Frame frame) == FrameReadResult.Frame)
            {
                if (!LineMessageCodec.TryRead(frame.Body.Span, _configurations, _decoded, out string? refusal))
                {
                    throw new InvalidOperationException(refusal);
                }
            }
        }

        foreach (Unverified<LineMessage> claim in _decoded)
        {
            claim.TryTrust(static _ => null, out LineMessage? message, out _);
            Engine.OnMessage(new MessageArrived(_trio.Now, message!), from);
        }

        _decoded.Clear();
    }
}
