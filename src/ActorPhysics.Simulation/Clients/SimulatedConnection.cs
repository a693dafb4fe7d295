using System.Text;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Routing;
using ActorPhysics.Core.Space;
using ActorPhysics.Simulation.Levels;
using ActorPhysics.Simulation.Randomness;
using ActorPhysics.Simulation.Spaces.Control;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Space;

namespace ActorPhysics.Simulation.Clients;

/// <summary>The shipped client's connection to a simulated node. It sends a share of the requests to a random node, so that deposed leaders are asked too.</summary>
internal sealed class SimulatedConnection(ClientProcess process, NodeLink link, int misdirectedPercent, SeededRandom random) : MessageConnection(process.Client.GetCore(), link)
{
    protected override void Write(PendingRequest request, in ClientRequest envelope)
    {
        (RequestId id, bool isCallers, ulong nonce) = (envelope.RequestId, !request.IsInternal, request.Nonce.Value);
        if (isCallers && !process.IsDead)
        {
            process.Sending?.Invoke(request);
        }

        if (process.IsDead)
        {
            return;
        }

        ClientNetwork network = process.Network;
        int node = Core.Options.Nodes.IndexOf(Link.Address);
        if (request.Kind == RequestKind.Status)
        {
            network.AskStatus(node, request.Group, reply => Deliver(id, reply));
            return;
        }

        if (request is { CausalSession: not null } or { Kind: RequestKind.WeakWriteQuery } or { ReadLevel.Level: ConsistencyLevel.BoundedStaleness })
        {
            node = request.RouteKind == RouteKind.AnyReplica && random.OneIn(2) ? random.Below(network.Nodes.Count) : node;
            network.Trace?.Note($"{Core.Options.Name} asks {network.Nodes[node].Node}: {request.Kind} in {request.Group}");
            network.AskLevels(node, ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(envelope with { Operation = request.EncodeOperation() }), reply => Deliver(id, reply));
            return;
        }

        // Any replica may answer a snapshot read.
        bool isSnapshot = request.ReadLevel.IsSnapshot;
        node = random.Below(100) < (isSnapshot ? 50 : misdirectedPercent) ? random.Below(network.Nodes.Count) : node;
        (byte[] encoded, ConsistencyLevel level) = request.Kind == RequestKind.Read
            ? (request.Payload.ToArray(), request.ReadLevel.Level)
            : (request.EncodeOperation(), ConsistencyLevel.StrongWrite);
        network.Trace?.Note($"{Core.Options.Name} asks {network.Nodes[node].Node}, try {request.Attempts + 1}: {level} ({request.CommandKind}) in {request.Group}");
        KeyRange? scope = !request.Scope.IsEmpty && KeyScopeCodec.TryDecode(request.Scope.Span, out KeyRange range) ? range : null;
        network.Ask(node, request.Group, encoded, level, isSnapshot ? request.ReadLevel.Moment : null, scope, reply =>
        {
            if (nonce != 0 && reply is ClientReply.Applied applied && SessionOpened.TryRead(applied.Result, out SessionOpened opened))
            {
                network.Sessions[nonce] = opened.Session;
            }

            if (isCallers && !process.IsDead)
            {
                process.Receiving?.Invoke(reply);
            }

            Deliver(id, reply);
        });
    }

    private void Deliver(RequestId id, ClientReply reply)
    {
        switch (reply)
        {
            case var _ when process.IsDead:
                break;
            case ClientReply.Applied applied:
                var response = new ClientResponse { RequestId = id, Outcome = ResponseOutcomes.Of(applied.Status), Result = applied.Result, Frontier = applied.Frontier };
                Receive(response with { Coordinate = applied.Place.Coordinate, Ordinal = applied.Place.Ordinal }, applied.Proof);
                break;
            case ClientReply.Served served:
                Receive(ResponseOutcomes.Answer(id, served.Outcome, served.Answer, served.Level, served.Frontier, knownLagEntries: 0), served.Proof);
                break;
            case ClientReply.Refused { Refusal: var refusal, Leader: var leader }:
                byte[] address = leader.Node == default ? [] : Encoding.UTF8.GetBytes(ProcessDesk.AddressOf(leader.Node));
                Receive(new ClientResponse { RequestId = id, Outcome = ResponseOutcomes.Of(refusal), LeaderAddress = address, LeaderEpoch = leader.Epoch }, default);
                break;
            case ClientReply.Encoded encoded:
                Receive(LevelNode.Decode(encoded.Response), encoded.Proof);
                break;
            case ClientReply.Undelivered undelivered:
                Receive(new ClientResponse { RequestId = id, Outcome = undelivered.Outcome }, default);
                break;
            default:
                Close("The node's process ended.");
                break;
        }
    }
}
