using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Clients;

/// <summary>Takes the client's requests to one node around a broken link, over its own node's detour. See docs/design/broken-links.md. Thread-safe.</summary>
/// <param name="linkActor">Gets the responses.</param>
internal sealed class ClientDetour(NodeAddress target, IActorRef ownNode, IActorRef linkActor, ulong linkId)
{
    private volatile bool _isActive;

    // Used on the node's loop.
    private int _open;

    public IActorRef LinkActor => linkActor;

    public ulong LinkId => linkId;

    public IActorRef OwnNode => ownNode;

    public bool IsActive => _isActive;

    /// <summary>The target is silent, so the node looks for another way to it.</summary>
    public void Suspect() => OnNode((node, peer) => node.Requests.Detours.Suspect(peer));

    /// <param name="direct">Sends a request that takes no detour.</param>
    public void Send(IReadOnlyList<ReadOnlyMemory<byte>> requests, Action<GroupId, ReadOnlyMemory<byte>> direct) => OnNode((node, peer) =>
    {
        // Half of a link's room stays free for the nodes' own requests, and long polls get half of the rest.
        int room = Math.Min(OpenRequests.MostPerNode, node.Options.Limits.MaxPendingRequestsPerConnection) / 2;
        NodeId via = node.Requests.Detours.ViaOf(peer);
        foreach (ReadOnlyMemory<byte> encoded in requests)
        {
            if (!ClientRequest.TryRead(encoded.Span, out ClientRequest request) || via == default || request.Kind == RequestKind.Byzantine)
            {
                direct(request.Group, encoded);
                continue;
            }

            RequestId id = request.RequestId;
            if (++_open > (request.Kind is RequestKind.AwaitChange or RequestKind.FollowProgress ? room / 2 : room))
            {
                Answer(id, PeerAnswer.Failed(ResponseOutcome.Overloaded, $"the link to {peer} is down, and its detour is full"));
            }
            else
            {
                node.Requests.RelayForClient(via, peer, encoded.Span, TimeSpan.FromMilliseconds(request.PatienceMs), answer => Answer(id, answer));
            }
        }
    });

    private void OnNode(Action<NodeCore, NodeId> work) => ownNode.Tell(new AskCore(node =>
    {
        NodeId peer = node.Directory.Nodes.FirstOrDefault(each => NodeAddress.TryParse(each.Address, out NodeAddress? address) && address == target).Node;
        if (peer == default || peer == node.Id)
        {
            // If the node has just moved, its requests are lost like any others to its old address.
            _isActive = false;
            return;
        }

        work(node, peer);
        _isActive = node.Requests.Detours.ViaOf(peer) != default;
    }), ActorRefs.NoSender);

    private void Answer(RequestId request, PeerAnswer answer)
    {
        _open--;
        linkActor.Tell(NodeResponse.Of(answer.ToResponse() with { RequestId = request }, answer.Proof), ActorRefs.NoSender);
    }
}
