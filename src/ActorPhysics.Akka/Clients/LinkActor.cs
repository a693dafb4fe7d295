using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Replicas;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Clients;

/// <summary>Sends the client's requests to one node and receives its responses. It closes the connection when Akka reports the node lost.</summary>
/// <param name="ownNode">This system's node actor, which follows associations and cluster events.</param>
internal sealed class LinkActor(IActorRef ownNode) : UntypedActor
{
    private ActorConnection? _connection;

    public static string NameOf(ulong link) => $"actorphysics-link-{link:x}";

    protected override void PreStart() => ownNode.Tell(HearOfLinks.Instance, Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ActorConnection connection:
                _connection = connection;
                connection.Flush();
                break;
            case NodeResponse response:
                _connection?.HasManyCallers = false;
                Deliver(response);
                break;
            case ResponseBatch batch:
                _connection?.HasManyCallers = batch.Responses.Length > 1;
                foreach (NodeResponse response in batch.Responses)
                {
                    Deliver(response);
                }

                break;
            case LinkNews { IsUp: false } news when news.Node != default && news.Node == _connection?.Node && !_connection.TakesDetour:
                _connection.Close($"The connection with {news.Node} was lost.");
                break;
            default:
                break;
        }
    }

    private void Deliver(NodeResponse message)
    {
        if (ClientResponse.TryRead(message.Response.Span, out ClientResponse response))
        {
            _connection?.MixesGroups = message.TakesBatches;
            _connection?.Receive(response, message.Proof);
        }
    }
}
