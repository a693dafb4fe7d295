using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>Passes a peer's request on to its target, and runs those whose target is this node. A request takes one such hop at most. Used on the loop.</summary>
internal sealed class RelayHandler(NodeCore node)
{
    private readonly Dictionary<NodeId, Origin> _origins = [];

    public void Accept(Requester requester, in ClientRequest request, RequestToken token)
    {
        if (!RelayOperation.TryRead(request.Operation, out RelayOperation relay) || !node.Directory.Knows(relay.Origin))
        {
            node.Router.Respond(token, ResponseOutcome.BadRequest, "the relayed request is malformed, or comes from an unknown node");
        }
        else if (relay.Target != node.Id)
        {
            PassOn(requester, relay, request, token);
        }
        else if (relay.Request.IsEmpty)
        {
            node.Router.Respond(token, ResponseOutcome.Ok, "");
        }
        else if (!ClientRequest.TryRead(relay.Request, out ClientRequest inner) || inner.Kind is RequestKind.Relay or RequestKind.Byzantine)
        {
            // A Byzantine member does not take another node's word for who sent a message.
            node.Router.Respond(token, ResponseOutcome.BadRequest, "such a request cannot be relayed");
        }
        else
        {
            Origin origin = OriginOf(relay.IsForClient ? default : relay.Origin);
            node.Router.Accept(origin, inner with { RequestId = origin.Await(token) });
        }
    }

    private void PassOn(Requester requester, in RelayOperation relay, in ClientRequest request, RequestToken token)
    {
        if (relay.Origin == requester.Node)
        {
            node.Requests.AskDirectly(relay.Target, default, RequestKind.Relay, request.Operation, TimeSpan.FromMilliseconds(request.PatienceMs), answer => Respond(token, answer));
        }
        else
        {
            node.Router.Respond(token, ResponseOutcome.BadRequest, "a request is relayed only for the node that made it");
        }
    }

    private void Respond(RequestToken token, PeerAnswer answer) => node.Router.Respond(token, answer.ToResponse(), answer.Proof);

    private Origin OriginOf(NodeId id)
    {
        if (!_origins.TryGetValue(id, out Origin? origin))
        {
            node.Router.Admit(_origins[id] = origin = new Origin(id, node.Router));
        }

        return origin;
    }

    /// <summary>A peer, or the clients in all peers, whose requests come through other nodes. Each response goes back as that of the request that brought it.</summary>
    private sealed class Origin(NodeId id, RequestRouter router) : Requester
    {
        private readonly Dictionary<RequestId, RequestToken> _carriers = [];
        private RequestId _last;

        public override NodeId Node => id;

        public override bool ReadsOutboxFromLeader => id == default;

        public RequestId Await(RequestToken carrier)
        {
            _carriers.Add(_last = _last.Next, carrier);
            return _last;
        }

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
        {
            if (_carriers.Remove(response.RequestId, out RequestToken carrier))
            {
                router.Respond(carrier, response, proof);
            }
        }
    }
}
