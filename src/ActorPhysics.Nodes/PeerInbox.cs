using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Runtime;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.Line.Messages;

namespace ActorPhysics.Nodes;

/// <summary>Decodes the consensus messages of peers and delivers them. A message is delivered only if its sender's replica lives on the node that sent it.</summary>
/// <param name="loop">The only loop whose replicas it may use; null for all.</param>
internal sealed class PeerInbox(ReplicaManager replicas, NodeMetrics metrics, GroupLoop? loop = null) : IPeerFrameHandler
{
    private readonly List<Unverified<LineMessage>> _decoded = [];
    private readonly Func<GroupId, ConfigurationTrail?> _configurationsOf =
        group => replicas.Find(group) is { } hosted && (loop is null || hosted.GroupLoop == loop) ? hosted.Actor?.Configurations : null;

    public string? FrameArrived(NodeId from, ReadOnlySpan<byte> body)
    {
        try
        {
            if (!LineMessageCodec.TryRead(body, _configurationsOf, _decoded, out string? objection))
            {
                return objection;
            }

            foreach (Unverified<LineMessage> claim in _decoded)
            {
                TryDeliver(from, claim);
            }

            return null;
        }
        finally
        {
            _decoded.Clear();
        }
    }

    /// <summary>A full mailbox drops the message as a network would. The protocol resends what matters.</summary>
    public bool TryDeliver(NodeId from, Unverified<LineMessage> claim)
    {
        if (claim.TryTrust((from, replicas), static (sent, on) => on.replicas.ActorOf(sent.Envelope.Group)!.ObjectionTo(sent, on.from), out LineMessage? message, out _)
            && replicas.ActorOf(message.Envelope.Group)!.TryTell(new PeerMail(message, from), MailClass.Peer))
        {
            return true;
        }

        metrics.MessageDropped();
        return false;
    }
}
