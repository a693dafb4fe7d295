using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Protobuf;

namespace ActorPhysics.Nodes.Groups;

/// <summary>Passes the consensus messages of peers to the group loops, which decode them. The node loop only copies bytes.</summary>
/// <param name="malformed">Called during a pause with the sender of a message that a group loop could not decode, and the reason.</param>
internal sealed class GroupLoopInbox(NodeCore core, NodeLoop loops, Action<NodeId, string> malformed) : IPeerFrameHandler
{
    private readonly Dictionary<(GroupLoop Loop, NodeId From), QueuedCall> _receivers = [];

    public string? FrameArrived(NodeId from, ReadOnlySpan<byte> body)
    {
        var reader = new ProtoReader(body);
        for (int start = 0; LineMessageCodec.TrySkipMessage(ref reader, out GroupId group); start = reader.Position)
        {
            ReadOnlySpan<byte> message = body[start..reader.Position];
            if (!loops.IsPaused && core.Replicas.Find(group)?.GroupLoop is { } loop)
            {
                loop.Send(_receivers.GetValueOrDefault((loop, from)) ?? AddReceiver(loop, from), message);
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

    private QueuedCall AddReceiver(GroupLoop loop, NodeId from)
    {
        var inbox = new PeerInbox(core.Replicas, core.Metrics, loop);
        return _receivers[(loop, from)] = message =>
        {
            if (inbox.FrameArrived(from, message) is { } objection)
            {
                Report(loop, from, objection);
            }
        };
    }

    private void Report(GroupLoop loop, NodeId from, string objection) => loop.RunOnNode(() => malformed(from, objection));
}
