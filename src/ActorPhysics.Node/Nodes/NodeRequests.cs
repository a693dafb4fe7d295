using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Requests;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>This node's requests to other nodes. Those to itself go straight to its router. Used on the loop.</summary>
internal sealed class NodeRequests : Requester, INodeRequests
{
    private readonly NodeCore _core;
    private readonly OpenRequests _open;

    public NodeRequests(NodeCore core)
    {
        _core = core;
        _open = new OpenRequests(core.Loop);
        core.Router.Admit(this);
    }

    public override NodeId Node => _core.Id;

    public void Ask(NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer)
    {
        if (!_open.TryBegin(node, patience, answer, out RequestId id))
        {
            return;
        }

        var request = new ClientRequest
        {
            RequestId = id,
            Group = group,
            PatienceMs = (uint)Math.Clamp(patience.TotalMilliseconds, 1, uint.MaxValue),
            Kind = kind,
            Operation = operation,
        };
        if (node == Node)
        {
            _core.Router.Accept(this, request);
        }
        else if (_core.Ports.Network.TrySend(node, request) is var sent and not SendResult.Accepted)
        {
            _open.End(id, node, sent switch
            {
                SendResult.Full => PeerAnswer.Failed(ResponseOutcome.Overloaded, $"{node} takes no more for now"),
                SendResult.TooLong => PeerAnswer.Failed(ResponseOutcome.TooLarge, "no frame can hold the request"),
                _ => PeerAnswer.Failed(ResponseOutcome.Unavailable, $"there is no connection with {node}"),
            });
        }
    }

    public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default) => OnResponse(Node, response, proof);

    /// <summary>A late response is dropped.</summary>
    public void OnResponse(NodeId from, in ClientResponse response, ReadOnlyMemory<byte> proof) => _open.End(response.RequestId, from, PeerAnswer.Of(response, proof));

    public void OnLinkLost(NodeId node, string reason) => _open.Lost(node, $"the connection with {node} was lost: {reason}");
}
