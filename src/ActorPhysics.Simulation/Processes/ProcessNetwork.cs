using System.Text;
using ActorPhysics.Core;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Nodes.Transport;
using ActorPhysics.Simulation.Clients;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Processes;

/// <summary>Carries a process's requests and responses, in the shipped encoding. Two nodes are connected only if each knows the other.</summary>
internal sealed class ProcessNetwork(NodeProcess process) : INodeNetwork
{
    private readonly HashSet<NodeId> _known = [];
    private readonly Dictionary<NodeId, PeerRequester> _peers = [];
    private readonly OpenRequests _introductions = new(process.Loop);
    private readonly ClientRequester _clients = new();

    private SimulatedNode Self => process.Node;
    private SimulatedCluster Cluster => Self.Cluster;
    private RequestRouter Router => process.Core.Router;

    public static byte[] Encode(in ClientRequest request) => ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(request);

    public static ClientRequest Decode(byte[] bytes) => ClientRequest.TryRead(bytes, out ClientRequest request) ? request : throw new InvalidDataException("a request cannot be read");

    public bool Knows(NodeId node) => _known.Contains(node);

    public bool IsConnected(NodeId node) => Knows(node) && Cluster.Links.AreConnected(Self, Cluster[node]);

    public void AddPeer(ClusterNodeStatus node)
    {
        if (_known.Add(node.Node))
        {
            Cluster.Links.Dial(Self, Cluster[node.Node]);
        }
    }

    public SendResult TrySend(NodeId node, in ClientRequest request)
    {
        ClientRequest inner = Unwrap(request, node, out NodeId target);
        if (Cluster.WatcherOf(inner.Group)?.Sends(Self, target, inner) == false)
        {
            return SendResult.Accepted;
        }

        if (!IsConnected(node))
        {
            return SendResult.Closed;
        }

        byte[] bytes = Encode(request);
        Cluster.Post(Self, Cluster[node], peer => peer.Network.AcceptFromPeer(process, bytes));
        return SendResult.Accepted;
    }

    public bool TryIntroduce(NodeId node, string address, byte[] report, TimeSpan timeout, Action<PeerAnswer> answer)
    {
        if (!_introductions.TryBegin(node, timeout, answer, out RequestId id))
        {
            return true;
        }

        if (!Cluster[node].IsRunning)
        {
            _introductions.End(id, node, PeerAnswer.Failed(ResponseOutcome.Unavailable, "the connection was refused"));
        }

        byte[] bytes = Encode(new ClientRequest { Group = process.Core.Options.Config.Group, Kind = RequestKind.NodeReport, Operation = report });
        Cluster.Post(Self, Cluster[node], peer => peer.Network.AcceptFromClient(bytes, reply => Cluster.Post(peer.Node, Self, receiver =>
        {
            if (receiver == process)
            {
                _introductions.End(id, node, reply is null ? PeerAnswer.Failed(ResponseOutcome.Unknown, "the connection broke") : PeerAnswer.Of(reply.Read(), reply.Proof));
            }
        })));
        return true;
    }

    /// <param name="reply">Called once: with null if the process dies first.</param>
    public void AcceptFromClient(byte[] bytes, Action<ClientReply?> reply)
    {
        if (_clients.Id == 0)
        {
            Router.Admit(_clients);
        }

        ClientRequest request = Decode(bytes);
        Action<ClientReply>? see = Cluster.WatcherOf(request.Group)?.Receives(Self, default, request);
        Router.Accept(_clients, request with { RequestId = _clients.Await(see is null ? reply : Watched) });

        void Watched(ClientReply? answer)
        {
            if (answer is not null)
            {
                see(answer);
            }

            reply(answer);
        }
    }

    public void AcceptFromPeer(NodeProcess peer, byte[] bytes)
    {
        if (!_peers.TryGetValue(peer.Node.Node, out PeerRequester? requester) || requester.Peer != peer)
        {
            Forget(peer.Node.Node);
            Router.Admit(_peers[peer.Node.Node] = requester = new PeerRequester(Self, peer));
        }

        ClientRequest request = Decode(bytes);
        ClientRequest inner = Unwrap(request, peer.Node.Node, out NodeId origin);
        if (Cluster.WatcherOf(inner.Group)?.Receives(Self, origin, inner) is { } see)
        {
            requester.Watched.Add(request.RequestId, see);
        }

        Router.Accept(requester, request);
    }

    public void OnLinkChanged(NodeId peer, bool isUp)
    {
        if (isUp)
        {
            process.Core.OnPeerConnected(peer);
            return;
        }

        Forget(peer);
        process.Core.OnPeerDisconnected(peer, "the simulated link broke");
    }

    /// <summary>The process has died, and its clients' connections break.</summary>
    public void Reset() => _clients.Reset();

    /// <summary>A relayed request is watched where it begins and where it ends.</summary>
    private ClientRequest Unwrap(ClientRequest request, NodeId neighbour, out NodeId otherEnd)
    {
        if (request.Kind == RequestKind.Relay && RelayOperation.TryRead(request.Operation, out RelayOperation relay) && (relay.Origin == Self.Node || relay.Target == Self.Node)
            && ClientRequest.TryRead(relay.Request, out ClientRequest inner))
        {
            otherEnd = relay.Origin == Self.Node ? relay.Target : relay.Origin;
            return inner;
        }

        otherEnd = neighbour;
        return request;
    }

    private void Forget(NodeId peer)
    {
        if (_peers.Remove(peer, out PeerRequester? requester))
        {
            Router.Forget(requester);
        }
    }

    private sealed class PeerRequester(SimulatedNode self, NodeProcess peer) : Requester
    {
        public NodeProcess Peer => peer;

        public Dictionary<RequestId, Action<ClientReply>> Watched { get; } = [];

        public override NodeId Node => peer.Node.Node;

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
        {
            if (response.Outcome != ResponseOutcome.Ok)
            {
                self.Cluster.Trace?.Note($"{self.Node} answers {Node}: {response.Outcome} {Encoding.UTF8.GetString(response.Detail)}");
            }

            var reply = ClientReply.Of(response, proof);
            if (Watched.Remove(response.RequestId, out Action<ClientReply>? see))
            {
                see(reply);
            }

            if (peer.IsAlive)
            {
                self.Cluster.Post(self, peer.Node, _ => peer.Core.Requests.OnResponse(self.Node, reply.Read(), reply.Proof));
            }
        }
    }

    /// <summary>Stands for all clients. It numbers their requests anew, and requires that each is answered once.</summary>
    private sealed class ClientRequester : Requester
    {
        private readonly SortedDictionary<ulong, Action<ClientReply?>> _waiting = [];
        private ulong _last;

        public RequestId Await(Action<ClientReply?> reply)
        {
            _waiting.Add(++_last, reply);
            return new RequestId(_last);
        }

        // As on a connection without TLS.
        public override bool MaySpeakFor(NodeId node) => true;

        public override void Respond(in ClientResponse response, ReadOnlyMemory<byte> proof = default)
        {
            Invariant.Require(_waiting.Remove(response.RequestId.Value, out Action<ClientReply?>? reply), "RequestEndsOnce", response.RequestId, static x => $"request {x} was answered and is not open");
            reply!(ClientReply.Of(response, proof));
        }

        public void Reset()
        {
            foreach (Action<ClientReply?> reply in _waiting.Values)
            {
                reply(null);
            }
        }
    }
}
