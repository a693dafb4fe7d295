using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Akka.Replicas;

/// <summary>
/// Carries a replica's messages over Akka's remoting. A message that claims something of this very moment ("I still follow you") leaves only when the
/// journal has shown, after it was made, that no later incarnation of the replica has begun: that one may have promised its vote to somebody else. All
/// others are as good as messages delayed by the network, whenever they were made: what they say was durable before any later incarnation read it back.
/// </summary>
internal sealed class ReplicaTransport(PersistentGroup group, NodeRoster roster, PeerOutbox outbox, JournalFence fence) : ITransport<LineMessage>, ILoadAwareTransport
{
    public NodeLoad Load => roster.Load;

    private Dictionary<NodeId, QueuedCall> Senders => field ??= [];

    public bool IsConnected(NodeId node) => roster.IsUp(node);

    public bool TrySend(NodeId node, LineMessage message)
    {
        if (roster.ActorOf(node) is null)
        {
            return false;
        }

        if (IsAboutNow(message) && !fence.IsCertain)
        {
            SendAfterCheck(node, message);
        }
        else
        {
            Send(node, message);
        }

        return true;
    }

    /// <summary>Whether a quorum counts on the message as a sign of this moment: for a read, a lease, or a repair.</summary>
    public static bool IsAboutNow(LineMessage message) => message is HeartbeatAnswer or ReadIndexAnswer or RepairAnswer;

    private void SendAfterCheck(NodeId node, LineMessage message) => fence.Ask(() => Send(node, message), static () => { /* Lost, as if by the network. */ });

    private void Send(NodeId node, LineMessage message)
    {
        if (group.GroupLoop is not { } loop)
        {
            outbox.Send(node, group.Id, message);
        }
        else if (loop.IsOutputFull)
        {
            group.Node.Metrics.MessageDropped();
        }
        else
        {
            LineMessageCodec.Append(loop.Output.Buffer, message);
            loop.Output.Add(Senders.GetValueOrDefault(node) ?? (Senders[node] = SenderTo(node)));
        }
    }

    private QueuedCall SenderTo(NodeId node) => body => outbox.Send(node, group.Id, body.ToArray());
}
