using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Collects what all groups and the system's client send to a node into one message. The flush waits for the work that is ready on the node's thread, so batches grow
/// with the load, and a lone message waits for nothing. A peer gets batches only while its own messages say that it reads them.
/// </summary>
internal sealed class PeerOutbox(IEventLoop loop, NodeRoster roster, string cluster) : ILoopWork
{
    private const int ItemOverheadBytes = 8;

    private readonly int _maxBytes = Math.Min(64 * 1024, roster.Frame.MaxBytes);
    private readonly Dictionary<NodeId, Pending> _batches = [];
    private readonly List<ReadOnlyMemory<byte>> _lines = [];
    private readonly List<ReadOnlyMemory<byte>> _requests = [];
    private bool _isFlushPosted;

    /// <summary>Carries the batches in place of Akka.Remote, to the peers that it is connected with.</summary>
    public DirectLink? Link { get; set; }

    /// <summary>Call it with false when the link is lost, too: the node may return as an older release.</summary>
    /// <param name="takesCalls">Null if the peer's message does not say.</param>
    public void NotePeer(NodeId node, bool takesBatches, bool? takesCalls = null)
    {
        if (takesBatches || Link?.IsConnected(node) == true)
        {
            Pending pending = _batches.GetValueOrDefault(node) ?? (_batches[node] = new Pending());
            pending.TakesCalls = takesCalls ?? pending.TakesCalls;
        }
        else if (_batches.Remove(node, out Pending? pending))
        {
            pending.Messages.ForEach(message => Tell(node, message));
            pending.Messages.Clear();
            pending.Rented.Clear();
            Flush(node, pending);
        }
    }

    /// <param name="body">An encoded consensus message.</param>
    public void Send(NodeId node, GroupId group, ReadOnlyMemory<byte> body) => Add(node, new LineParcel(roster.Self, group, body, roster.Load.Delay), body.Length);

    public void Send(NodeId node, GroupId group, LineMessage message)
    {
        if (message is not AppendEntries || Link?.IsConnected(node) != true || !_batches.TryGetValue(node, out Pending? pending))
        {
            Send(node, group, LineMessageCodec.ToBody(message));
            return;
        }

        ArraySegment<byte> body = LineMessageCodec.RentBody(message);
        Send(node, group, body);
        pending.Rented.Add(body.Array!);
    }

    public void Send(NodeId node, NodeRequest request) => Add(node, request, request.Request.Length);

    /// <returns>False if the peer has not said that it reads calls.</returns>
    public bool TrySend(NodeId node, PeerCall call, int bytes)
    {
        if (_batches.GetValueOrDefault(node) is not { TakesCalls: true } pending)
        {
            return false;
        }

        Reserve(node, pending, bytes + (ItemOverheadBytes * (2 + call.Requests.Length + (call.Responses?.Responses.Length ?? 0))));
        pending.Calls.Add(call);
        return true;
    }

    public void RunOnLoop()
    {
        _isFlushPosted = false;
        foreach ((NodeId node, Pending pending) in _batches)
        {
            Flush(node, pending);
        }

        Link?.Flush();
    }

    private void Add(NodeId node, IPhysicsMessage message, int bytes)
    {
        if (_batches.TryGetValue(node, out Pending? pending))
        {
            Reserve(node, pending, bytes + ItemOverheadBytes);
            pending.Messages.Add(message);
        }
        else
        {
            Tell(node, message);
        }
    }

    private void Reserve(NodeId node, Pending pending, int bytes)
    {
        if (pending.Bytes + bytes > _maxBytes)
        {
            Flush(node, pending);
        }

        pending.Bytes += bytes;
        if (!_isFlushPosted)
        {
            _isFlushPosted = true;
            if (!BlockingExecutor.TryRunWhenIdle(this))
            {
                loop.Post(this);
            }
        }
    }

    private void Flush(NodeId node, Pending pending)
    {
        if (pending.Messages.Count + pending.Calls.Count == 0)
        {
            return;
        }

        if (Link?.TryAdd(node, BatchOf(pending), pending.Rented) != true)
        {
            Tell(node, pending is { Messages: [var only], Calls: [] } ? only : BatchOf(pending));
        }

        pending.Messages.Clear();
        pending.Calls.Clear();
        pending.Rented.Clear();
        pending.Bytes = 0;
    }

    private PeerBatch BatchOf(Pending pending)
    {
        foreach (IPhysicsMessage message in pending.Messages)
        {
            if (message is LineParcel line)
            {
                _lines.Add(line.Body);
            }
            else
            {
                _requests.Add(((NodeRequest)message).Request);
            }
        }

        var batch = new PeerBatch(roster.Self, cluster, roster.Load.Delay, [.. _lines], [.. _requests]) { Calls = [.. pending.Calls] };
        _lines.Clear();
        _requests.Clear();
        return batch;
    }

    private void Tell(NodeId node, IPhysicsMessage message) => roster.ActorOf(node)?.Tell(message, roster.Door);

    private sealed class Pending
    {
        public List<IPhysicsMessage> Messages { get; } = [];

        public List<PeerCall> Calls { get; } = [];

        public int Bytes { get; set; }

        public bool TakesCalls { get; set; }

        /// <summary>Pooled arrays of the messages. Akka.Remote does not say when it has sent one, so those are left to the collector.</summary>
        public List<byte[]> Rented { get; } = [];
    }
}
