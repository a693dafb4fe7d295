using ActorPhysics.Actors.Ports;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Loops;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Line;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Carries consensus messages between the peers' connections and the group loops. Those encode and decode them; the node loop only copies bytes.</summary>
internal sealed class GroupLoopNetwork(NodeCore core, NodeLoop loops, PeerConnections peers) : IPeerFrameHandler
{
    private readonly Dictionary<GroupLoop, LoopTransport> _transports = loops.GroupLoops.ToDictionary(loop => loop, loop => new LoopTransport(core, loop, peers));

    public ITransport<LineMessage> TransportOf(GroupLoop loop) => _transports[loop];

    public string? FrameArrived(NodeId from, ReadOnlySpan<byte> body)
    {
        var reader = new ProtoReader(body);
        for (int start = 0; LineMessageCodec.TrySkipMessage(ref reader, out GroupId group); start = reader.Position)
        {
            ReadOnlySpan<byte> message = body[start..reader.Position];
            if (!loops.IsPaused && core.Replicas.Find(group)?.GroupLoop is { } loop)
            {
                _transports[loop].Receive(from, message);
                continue;
            }

            loops.Pause();
            if (core.Inbox.FrameArrived(from, message) is { } objection)
            {
                return objection;
            }
        }

        return reader.Failed ? "the frame's body holds no line messages" : null;
    }

    private sealed class LoopTransport(NodeCore core, GroupLoop loop, PeerConnections peers) : ITransport<LineMessage>, IFrameEncoder<ReadOnlySpan<byte>>
    {
        // Above the limit of reads, which must not crowd out heartbeats.
        private const long MaxQueuedBytes = 2 * QueuedReplies.MaxQueuedBytes;

        private readonly PeerInbox _inbox = new(core.Replicas, core.Metrics, loop);
        private readonly Dictionary<NodeId, QueuedCall> _receivers = [];
        private readonly Dictionary<NodeId, QueuedCall> _senders = [];

        /// <summary>Replicas ask when they start, which is during a pause.</summary>
        public bool IsConnected(NodeId node) => peers.IsConnected(node);

        public bool TrySend(NodeId node, LineMessage message)
        {
            if (loop.Output.Bytes > MaxQueuedBytes)
            {
                core.Metrics.MessageDropped();
                return false;
            }

            LineMessageCodec.Append(loop.Output.Buffer, message);
            loop.Output.Add(_senders.TryGetValue(node, out QueuedCall? send) ? send : AddSender(node));
            return true;
        }

        public void Receive(NodeId from, ReadOnlySpan<byte> message) => loop.Send(_receivers.TryGetValue(from, out QueuedCall? receive) ? receive : AddReceiver(from), message);

        public void Encode(in ReadOnlySpan<byte> message, FrameWriter frames)
        {
            frames.Reserve(FrameKind.LineMessages, message.Length);
            frames.Output.Write(message);
        }

        private QueuedCall AddSender(NodeId to) => _senders[to] = message =>
        {
            if (peers.TrySend(to, message, this) != SendResult.Accepted)
            {
                core.Metrics.MessageDropped();
            }
        };

        private QueuedCall AddReceiver(NodeId from) => _receivers[from] = message =>
        {
            if (_inbox.FrameArrived(from, message) is { } objection)
            {
                Disconnect(from, objection);
            }
        };

        private void Disconnect(NodeId peer, string objection) => loop.RunOnNode(() => peers.Disconnect(peer, CloseReason.Malformed(objection)));
    }
}
