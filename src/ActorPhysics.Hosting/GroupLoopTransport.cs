using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Wire.Frames;

namespace ActorPhysics.Hosting;

/// <summary>Carries consensus messages from a group loop, which encodes them, to the peers' connections.</summary>
internal sealed class GroupLoopTransport(NodeCore core, GroupLoop loop, PeerConnections peers) : ITransport<LineMessage>, IFrameEncoder<ReadOnlySpan<byte>>
{
    private readonly Dictionary<NodeId, QueuedCall> _senders = [];

    /// <summary>Replicas ask when they start, which is during a pause.</summary>
    public bool IsConnected(NodeId node) => peers.IsConnected(node);

    public bool TrySend(NodeId node, LineMessage message)
    {
        if (loop.IsOutputFull)
        {
            core.Metrics.MessageDropped();
            return false;
        }

        LineMessageCodec.Append(loop.Output.Buffer, message);
        loop.Output.Add(_senders.TryGetValue(node, out QueuedCall? send) ? send : AddSender(node));
        return true;
    }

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
}
