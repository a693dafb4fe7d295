using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>This node's requests to other nodes. Those to itself go straight to its router, and those over a broken link take a detour. Used on the loop.</summary>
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

    public Detours Detours => field ??= new Detours(_core);

    public void Ask(NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer) =>
        Ask(node, group, kind, operation, patience, answer, isCounted: true);

    /// <param name="isCounted">See <see cref="OpenRequests.Begin"/>.</param>
    /// <param name="token">Of a causal session.</param>
    public void Ask(
        NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer, bool isCounted,
        ReadOnlySpan<byte> token = default)
    {
        NodeId via = node == Node ? default : Detours.ViaOf(node);
        if (via == default)
        {
            AskDirectly(node, group, kind, operation, patience, answer, isCounted, token);
            return;
        }

        byte[] request = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(
            RequestOf(default, group, kind, operation, patience) with { Token = token });
        byte[] relay = ProtoEncoding.ToArray<RelayOperation.Encoder, RelayOperation>(new RelayOperation { Origin = Node, Target = node, Request = request });
        AskDirectly(via, default, RequestKind.Relay, relay, patience, answer, isCounted);
    }

    /// <summary>Sends the encoded request of a client in this process through a third node. The caller bounds their number.</summary>
    public void RelayForClient(NodeId via, NodeId target, ReadOnlySpan<byte> request, TimeSpan patience, Action<PeerAnswer> answer)
    {
        var relay = new RelayOperation { Origin = Node, Target = target, Request = request, IsForClient = true };
        AskDirectly(via, default, RequestKind.Relay, ProtoEncoding.ToArray<RelayOperation.Encoder, RelayOperation>(relay), patience, answer, isCounted: false);
    }

    public bool IsWaitingFor(NodeId node) => _open.IsWaitingFor(node);

    public void AskDirectly(
        NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer,
        bool isCounted = true, ReadOnlySpan<byte> token = default)
    {
        RequestId id = isCounted ? default : _open.Begin(node, patience, answer, isCounted);
        if (isCounted && !_open.TryBegin(node, patience, answer, out id))
        {
            return;
        }

        ClientRequest request = RequestOf(id, group, kind, operation, patience) with { Token = token };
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
    public void OnResponse(NodeId from, in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        Detours.OnHeard(from);
        _open.End(response.RequestId, from, PeerAnswer.Of(response, proof));
    }

    public void OnLinkLost(NodeId node, string reason) => _open.Lost(node, $"the connection with {node} was lost: {reason}");

    private static ClientRequest RequestOf(RequestId id, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience) => new()
    {
        RequestId = id,
        Group = group,
        PatienceMs = (uint)Math.Clamp(patience.TotalMilliseconds, 1, uint.MaxValue),
        Kind = kind,
        Operation = operation,
    };
}
