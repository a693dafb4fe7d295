using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Protocol.Line.Messages;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting;

/// <summary>Carries consensus messages, requests and responses over the one TCP connection with each peer. Used on the loop.</summary>
internal sealed class TcpNetwork(PeerConnections peers) : INodeNetwork, ITransport<LineMessage>, IPeerListener, IFrameEncoder<LineMessage>, IFrameEncoder<ClientRequest>
{
    private readonly Dictionary<NodeId, PeerRequester> _requesters = [];
    private readonly ClientResponseBatchReader _responses = new();
    private readonly Dictionary<GroupLoop, GroupLoopTransport> _transports = [];
    private NodeCore _core = null!;

    /// <summary>Passes what arrives to the node. Call it before the first peer is added.</summary>
    public void DeliverTo(NodeCore core)
    {
        _core = core;
        peers.Handle(FrameKind.LineMessages, core.Loops is { } loops ? new GroupLoopInbox(core, loops, (peer, why) => peers.Disconnect(peer, CloseReason.Malformed(why))) : core.Inbox);
        peers.Handle(FrameKind.ClientRequests, new FrameHandler(OnRequests));
        peers.Handle(FrameKind.ClientResponses, new FrameHandler(OnResponses));
        peers.Subscribe(this);
    }

    public ITransport<LineMessage> TransportOf(GroupLoop loop) => _transports.GetValueOrDefault(loop) ?? (_transports[loop] = new GroupLoopTransport(_core, loop, peers));

    public bool IsConnected(NodeId node) => peers.IsConnected(node);

    public void AddPeer(ClusterNodeStatus node) => peers.SetAddress(
        node.Node,
        HostPort.TryParse(node.Address, out HostPort address) && address.Port != 0 ? TcpEndpoint.EndPointOf(address) : throw new TransportConfigurationException("it is not host:port"));

    public void RemovePeer(NodeId node) => peers.RemovePeer(node);

    public SendResult TrySend(NodeId node, in ClientRequest request) => peers.TrySend<ClientRequest>(node, request, this);

    public bool TrySend(NodeId node, LineMessage message)
    {
        bool sent = peers.TrySend<LineMessage>(node, message, this) == SendResult.Accepted;
        if (!sent)
        {
            _core.Metrics.MessageDropped();
        }

        return sent;
    }

    public bool TryIntroduce(NodeId node, string address, byte[] report, TimeSpan timeout, Action<PeerAnswer> answer)
    {
        bool isAddress = HostPort.TryParse(address, out HostPort parsed);
        if (isAddress)
        {
            new SeedCall(new CallParts(peers, _core.Options.OwnNode.Name, _core.Logger), RequestKind.NodeReport, report, OnAnswer).Begin(node, TcpEndpoint.EndPointOf(parsed), timeout);
        }

        return isAddress;

        void OnAnswer(PeerAnswer result)
        {
            _core.Loops?.Pause();
            answer(result);
        }
    }

    public void Encode(in LineMessage message, FrameWriter frames) => LineMessageCodec.Write(frames, message);

    public void Encode(in ClientRequest message, FrameWriter frames) => new ClientRequestBatch(frames).Add(message);

    public void PeerConnected(NodeId node, ProcessRun run)
    {
        _core.Loops?.Pause();
        _core.OnPeerConnected(node);
    }

    public void PeerDisconnected(NodeId node, string reason)
    {
        _core.Loops?.Pause();

        // A later run of the peer must not get responses to this run's requests.
        if (_requesters.Remove(node, out PeerRequester? requester))
        {
            _core.Router.Forget(requester);
        }

        _core.OnPeerDisconnected(node, reason);
    }

    private string? OnRequests(NodeId from, ReadOnlySpan<byte> body)
    {
        if (!_requesters.TryGetValue(from, out PeerRequester? requester))
        {
            _requesters.Add(from, requester = new PeerRequester(from, peers));
            _core.Router.Admit(requester);
        }

        var requests = new ClientRequestBatchReader(body);
        while (requests.TryNext(out ClientRequest request))
        {
            _core.Router.Accept(requester, request);
        }

        return requests.Failed ? "the frame's body holds no requests" : null;
    }

    private string? OnResponses(NodeId from, ReadOnlySpan<byte> body)
    {
        _core.Loops?.Pause();
        _responses.Start(body.ToArray());
        while (_responses.TryNext(out ClientResponse response))
        {
            _core.Requests.OnResponse(from, response, _responses.CopyOf(response.Proof));
        }

        return _responses.Failed ? "the frame's body holds no responses" : null;
    }

    private sealed class FrameHandler(Func<NodeId, ReadOnlySpan<byte>, string?> handle) : IPeerFrameHandler
    {
        public string? FrameArrived(NodeId from, ReadOnlySpan<byte> body) => handle(from, body);
    }

    /// <summary>A response that the connection does not take is lost. The peer retries after its timeout.</summary>
    private sealed class PeerRequester(NodeId node, PeerConnections peers) : Requester, IFrameEncoder<ClientResponse>
    {
        private (FrameWriter Frames, ClientResponseBatch Batch)? _output;
        private ReadOnlyMemory<byte> _proof;

        public override NodeId Node { get; } = node;

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
        {
            _proof = proof;
            if (peers.TrySend(Node, response, this) == SendResult.TooLong)
            {
                _proof = default;
                peers.TrySend(Node, WithoutResult(response), this);
            }
        }

        public void Encode(in ClientResponse message, FrameWriter frames)
        {
            // A batch numbers the proofs of its own frames.
            if (_output?.Frames != frames)
            {
                _output = (frames, new ClientResponseBatch(frames));
            }

            _output.Value.Batch.Add(message, _proof);
        }
    }
}
