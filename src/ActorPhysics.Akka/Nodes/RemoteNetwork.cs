using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Sends the node's requests over Akka.Remote.</summary>
internal sealed class RemoteNetwork(NodeRoster roster, PeerOutbox outbox, PeerReleases releases, Func<NodeCore> core)
    : INodeNetwork
{
    public IEnumerable<(NodeId Peer, bool IsUp)> DirectLinks => outbox.Link?.Peers ?? [];

    public bool IsConnected(NodeId node) =>
        roster.ActorOf(node) is not null && roster.IsUp(node) && releases.FindObjection(node) is null;

    public void AddPeer(ClusterNodeStatus node) => roster.Learn(node.Node, node.Name, node.Address);

    public void RemovePeer(NodeId node)
    {
        roster.Forget(node);
        outbox.Link?.Remove(node);
    }

    public bool MayTry(string address) => !roster.Nodes.Any(node => node.Address == address);

    public SendResult TrySend(NodeId node, in ClientRequest request)
    {
        if (roster.ActorOf(node) is not { } peer || !roster.IsWorthAsking(node)
            || releases.FindObjection(node) is not null)
        {
            return SendResult.Closed;
        }

        byte[] encoded = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(request);
        if (!roster.Frame.Fits(peer, encoded.Length))
        {
            return SendResult.TooLong;
        }

        var message = new NodeRequest(roster.Self, request.Group, encoded, core().Options.Cluster.Id)
        {
            FormerAddresses = request.Kind == RequestKind.NodeReport ? roster.FormerAddresses : [],
        };
        if (request.Kind == RequestKind.NodeReport)
        {
            // It may introduce this node, and batches are accepted only from known nodes.
            peer.Tell(message, roster.Door);
        }
        else
        {
            outbox.Send(node, message);
        }

        return SendResult.Accepted;
    }

    public bool TryIntroduce(NodeId node, string address, byte[] report, TimeSpan timeout, Action<PeerAnswer> answer)
    {
        roster.Learn(node, $"{node}", address);
        core().Requests.Ask(node, core().Options.Config.Group, RequestKind.NodeReport, report, timeout, answer);
        return true;
    }
}
