using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Nodes;

/// <summary>The actor that waits for the answer to a request to the node itself.</summary>
internal sealed class OrderAsker(NodeRoster roster, IActorRef actor, NodeId from, RequestId request) : IOrderAsker
{
    public bool IsNode => from != default;

    /// <summary>Whom the message names was compared with its sender's system when it came in.</summary>
    public bool MaySpeakFor(NodeId node) => node == from;

    public void Answer(ResponseOutcome outcome, string detail) =>
        Tell(new ClientResponse { RequestId = request, Outcome = outcome, Detail = System.Text.Encoding.UTF8.GetBytes(detail) });

    public void Answer(ReadOnlySpan<byte> result) => Tell(new ClientResponse { RequestId = request, Result = result });

    public void AnswerNotLeader(LeaderHint leader) => Tell(new ClientResponse
    {
        RequestId = request,
        Outcome = ResponseOutcomes.Of(Refusal.NotLeader),
        LeaderNode = leader.Node,
        LeaderAddress = System.Text.Encoding.UTF8.GetBytes(roster.TextOf(leader.Node)),
        LeaderEpoch = leader.Epoch,
    });

    private void Tell(in ClientResponse response) => actor.Tell(NodeResponse.Of(response), roster.Door);
}
