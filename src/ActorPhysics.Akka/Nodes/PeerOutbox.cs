using ActorPhysics.Actors.Ports;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Akka.Nodes;

/// <summary>
/// Collects what all groups send to a node into one Akka.Remote message. The flush queues behind the work that is ready on the node's thread, so batches grow
/// with the load, and a lone message waits for nothing. A peer gets batches only while its own messages say that it reads them.
/// </summary>
internal sealed class PeerOutbox(IEventLoop loop, NodeRoster roster, string cluster) : ILoopWork
{
    private const int ItemOverheadBytes = 8;

    private readonly int _maxBytes = Math.Min(64 * 1024, roster.Frame.MaxBytes);
    private readonly Dictionary<NodeId, Pending> _batches = [];
    private bool _isFlushPosted;

    /// <summary>Call it with false when the link is lost, too: the node may return as an older release.</summary>
    public void NotePeer(NodeId node, bool takesBatches)
    {
        if (takesBatches && !_batches.ContainsKey(node))
        {
            _batches.Add(node, new Pending());
        }
        else if (!takesBatches && _batches.Remove(node, out Pending? pending))
        {
            pending.Messages.ForEach(message => Tell(node, message));
        }
    }

    /// <param name="body">An encoded consensus message.</param>
    public void Send(NodeId node, GroupId group, ReadOnlyMemory<byte> body) => Add(node, new LineParcel(roster.Self, group, body, roster.Load.Delay), body.Length);

    public void Send(NodeId node, NodeRequest request) => Add(node, request, request.Request.Length);

    public void RunOnLoop()
    {
        _isFlushPosted = false;
        foreach ((NodeId node, Pending pending) in _batches)
        {
            Flush(node, pending);
        }
    }

    private void Add(NodeId node, IPhysicsMessage message, int bytes)
    {
        if (!_batches.TryGetValue(node, out Pending? pending))
        {
            Tell(node, message);
            return;
        }

        if (pending.Bytes + bytes + ItemOverheadBytes > _maxBytes)
        {
            Flush(node, pending);
        }

        pending.Messages.Add(message);
        pending.Bytes += bytes + ItemOverheadBytes;
        if (!_isFlushPosted)
        {
            _isFlushPosted = true;
            loop.Post(this);
        }
    }

    private void Flush(NodeId node, Pending pending)
    {
        if (pending.Messages.Count > 0)
        {
            Tell(node, pending.Messages is [var only] ? only : new PeerBatch(
                roster.Self,
                cluster,
                roster.Load.Delay,
                [.. pending.Messages.OfType<LineParcel>().Select(line => line.Body)],
                [.. pending.Messages.OfType<NodeRequest>().Select(request => request.Request)]));
            pending.Messages.Clear();
            pending.Bytes = 0;
        }
    }

    private void Tell(NodeId node, IPhysicsMessage message) => roster.ActorOf(node)?.Tell(message, roster.Door);

    private sealed class Pending
    {
        public List<IPhysicsMessage> Messages { get; } = [];
        public int Bytes { get; set; }
    }
}
