using System.Text;
using ActorPhysics.Actors.Levels;
using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Requests;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Simulation.Processes;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Simulation.Levels;

/// <summary>One process's router for the requests of causal sessions. It wires the shipped <see cref="LevelRequests"/> and <see cref="ReplicaRequests"/> as a node does.</summary>
internal sealed class LevelNode : INodeRequests
{
    private const ulong Source = 1UL << 33;
    private const int MaxCommandBytes = 1024 * 1024;

    private readonly LevelWorld _world;
    private readonly SimulatedNode _node;
    private readonly OpenRequests _open;
    private readonly ReplicaRequests _replicas = new(MaxCommandBytes, _ => true);
    private readonly Dictionary<ulong, (RequestId Id, Action<byte[], ReadOnlyMemory<byte>> Respond)> _callers = [];
    private ulong _last;

    public LevelNode(LevelWorld world, SimulatedNode node, IEventLoop loop)
    {
        (_world, _node, _open) = (world, node, new OpenRequests(loop));
        Handler = new LevelRequests(new LevelHost(new ClusterId(1), node.Node, loop, this, world.Random.Fork(), group => node.Find(group)?.Actor, Respond, MaxCommandBytes));
    }

    public LevelRequests Handler { get; }

    public static ClientResponse Decode(byte[] bytes) => ClientResponse.TryRead(bytes, out ClientResponse response) ? response : throw new InvalidDataException("a response cannot be read");

    /// <summary>A replica's reply port, which passes the replies to other requests on.</summary>
    public IRequestReplies Before(IRequestReplies others) => new Replies(this, others);

    public void Accept(byte[] bytes, Action<byte[], ReadOnlyMemory<byte>> respond)
    {
        ClientRequest request = ClientRequest.TryRead(bytes, out ClientRequest read) ? read : throw new InvalidDataException("a request cannot be read");
        var id = new RequestToken(Source, ++_last);
        _callers.Add(_last, (request.RequestId, respond));
        RequestRefusal? refusal = null;
        if (request.Kind == RequestKind.WeakWriteQuery)
        {
            Handler.QueryWeakWrite(request.Operation, id);
        }
        else if (_node.Find(request.Group)?.Actor is not { IsStopped: false } replica)
        {
            refusal = new RequestRefusal(ResponseOutcome.NoSuchGroup, "");
        }
        else if (!Handler.TryTake(replica, request, id, out refusal))
        {
            refusal = _replicas.Offer(replica, request, id, isNode: false);
        }

        if (refusal is not null)
        {
            Refuse(id, refusal);
        }
    }

    public void Ask(NodeId node, GroupId group, RequestKind kind, ReadOnlySpan<byte> operation, TimeSpan patience, Action<PeerAnswer> answer)
    {
        if (!_open.TryBegin(node, patience, answer, out RequestId id))
        {
            return;
        }

        byte[] bytes = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest { RequestId = id, Group = group, Kind = kind, Operation = operation });
        Action<byte[]>? watch = kind == RequestKind.Command ? _world.WatchForwarded(operation) : null;
        SimulatedNode peer = _world.Clients.Nodes[(int)node.Value - 1];
        if (!peer.IsRunning)
        {
            _open.End(id, node, PeerAnswer.Failed(ResponseOutcome.Unavailable, $"there is no connection with {node}"));
            return;
        }

        _world.Post(_node, peer, () => peer.Levels!.Accept(bytes, (response, proof) =>
        {
            watch?.Invoke(response);
            _world.Post(peer, _node, () => _open.End(id, node, PeerAnswer.Of(Decode(response), proof)));
        }));
    }

    public void LinkLost(NodeId peer) => _open.Lost(peer, $"the connection with {peer} was lost");

    private void Refuse(RequestToken id, RequestRefusal refusal) => Respond(id, new ClientResponse
    {
        Outcome = refusal.Outcome,
        Detail = Encoding.UTF8.GetBytes(refusal.Detail),
        LeaderNode = refusal.Leader.Node,
        LeaderEpoch = refusal.Leader.Epoch,
        LeaderAddress = Encoding.UTF8.GetBytes(ProcessDesk.AddressOf(refusal.Leader.Node)),
    }, default);

    private void Respond(RequestToken id, in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        Core.Invariant.Require(_callers.Remove(id.Request, out var caller), "RequestEndsOnce", id, static x => $"request {x} was answered and is not open");
        Handler.Forget(id);
        caller.Respond(ProtoEncoding.ToArray<ClientResponse.Encoder, ClientResponse>(response with { RequestId = caller.Id }), proof);
    }

    private sealed class Replies(LevelNode node, IRequestReplies others) : IRequestReplies
    {
        public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
        {
            if (request.Source != Source)
            {
                others.Applied(request, outcome, frontier, proof);
                return;
            }

            node.Respond(request, ResponseOutcomes.Answer(default, outcome, frontier) with { Token = node.Handler.TokenFor(request) }, proof);
        }

        public void Served(
            RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
        {
            if (request.Source != Source)
            {
                others.Served(request, outcome, answer, level, frontier, knownLagEntries, proof);
                return;
            }

            node.Respond(request, ResponseOutcomes.Answer(default, outcome, answer, level, frontier, knownLagEntries) with { Token = node.Handler.TokenFor(request) }, proof);
        }

        public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail)
        {
            if (request.Source != Source)
            {
                others.Refused(request, refusal, leader, detail);
                return;
            }

            node.Refuse(request, new RequestRefusal(ResponseOutcomes.Of(refusal), detail ?? "", leader));
        }

        public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration) => others.MembershipChanged(request, coordinate, configuration);

        public void TransferCompleted(RequestToken request, LeaderHint leader) => others.TransferCompleted(request, leader);
    }
}
