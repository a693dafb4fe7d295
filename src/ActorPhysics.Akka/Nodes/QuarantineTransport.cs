using System.Text;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>Sends quarantine orders to other systems through this node's actor.</summary>
internal sealed class QuarantineTransport(IActorRef ownNode, GroupId group)
{
    public async Task<ReadOnlyMemory<byte>> AskAsync(NodeId node, byte[] order, TimeSpan timeout, CancellationToken cancellation)
    {
        byte[] request = ProtoEncoding.ToArray<ClientRequest.Encoder, ClientRequest>(new ClientRequest { Group = group, Kind = RequestKind.Quarantine, Operation = order });
        try
        {
            NodeResponse answer = await ownNode.Ask<NodeResponse>(new AskNode(node, new NodeRequest(default, group, request)), timeout, cancellation).ConfigureAwait(false);
            return ClientResponse.TryRead(answer.Response.Span, out ClientResponse response) && response.Outcome == ResponseOutcome.Ok
                ? response.Result.ToArray()
                : throw new RequestRefusedException(response.Outcome, Encoding.UTF8.GetString(response.Detail));
        }
        catch (AskTimeoutException silence)
        {
            throw new RequestTimedOutException(silence.Message);
        }
    }
}
