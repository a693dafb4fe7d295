using System.Text;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Requests;
using ActorPhysics.Actors.Runtime;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Akka.Nodes;
using ActorPhysics.Akka.Persistence;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;
using Akka.Actor;
using LoopReplica = ActorPhysics.Actors.Replicas.ReplicaActor;

namespace ActorPhysics.Akka.Replicas;

/// <summary>
/// Where requests to a replica come in as messages and its answers go out. A certified read is answered when the journal has shown, after the answer was made,
/// that no later incarnation of the replica has begun: the leader counts itself in the quorum that confirms it, and must still be who it is.
/// </summary>
internal sealed class ReplicaDoor(NodeRoster roster, JournalFence fence, ResponseBatcher answers, int maxCommandBytes) : IRequestReplies
{
    private const ulong Source = 1;

    private readonly Dictionary<ulong, (IActorRef Asker, RequestId Request)> _open = [];
    private readonly ReplicaRequests _requests = new(maxCommandBytes, node => roster.ActorOf(node) is not null);
    private ulong _last;

    /// <summary>The replica; set before anything is accepted.</summary>
    public LoopReplica Replica { get; set; } = null!;

    public void Accept(NodeRequest message, IActorRef asker)
    {
        if (!ClientRequest.TryRead(message.Request.Span, out ClientRequest request))
        {
            Refuse(asker, default, ResponseOutcome.BadRequest, "the request cannot be read");
            return;
        }

        if (request.Kind == RequestKind.ReadOutbox && OutboxCodec.TryDecodeQuery(request.Operation, out int most))
        {
            ShowOutbox(asker, request.RequestId, most);
            return;
        }

        RequestToken token = Remember(asker, request.RequestId);
        if (_requests.Offer(Replica, request, token, isNode: message.From != default) is { } refusal)
        {
            _open.Remove(token.Request);
            Refuse(asker, request.RequestId, refusal);
        }
    }

    /// <summary>This node stops: the replica hands its leadership over, if it has it; the asker is answered either way.</summary>
    public void HandOver(IActorRef asker)
    {
        bool leads = Replica.Role == LineRole.Leader && Replica.Configurations.Newest.Members.Length > 1;
        if (!leads)
        {
            asker.Tell(NodeResponse.Of(default), roster.Door);
            return;
        }

        RequestToken token = Remember(asker, default);
        if (!Replica.TryTell(new TransferMail(token, default), MailClass.Request))
        {
            _open.Remove(token.Request);
            Refuse(asker, default, ResponseOutcome.Overloaded, "the replica takes no more for now");
        }
    }

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        if (_open.Remove(request.Request, out (IActorRef Asker, RequestId Request) open))
        {
            answers.Tell(open.Asker, NodeResponse.Of(ResponseOutcomes.Answer(open.Request, outcome, frontier), proof));
        }
    }

    public void Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
    {
        if (!_open.Remove(request.Request, out (IActorRef Asker, RequestId Request) open))
        {
            return;
        }

        NodeResponse response = NodeResponse.Of(ResponseOutcomes.Answer(open.Request, outcome, answer, level, frontier, knownLagEntries), proof);
        if (level == ConsistencyLevel.FollowerRead)
        {
            answers.Tell(open.Asker, response);
            return;
        }

        TellWhenConfirmed(open.Asker, open.Request, response);
    }

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail)
    {
        if (_open.Remove(request.Request, out (IActorRef Asker, RequestId Request) open))
        {
            Refuse(open.Asker, open.Request, new RequestRefusal(ResponseOutcomes.Of(refusal), detail ?? $"{refusal}", leader));
        }
    }

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration)
    {
        if (_open.Remove(request.Request, out (IActorRef Asker, RequestId Request) open))
        {
            open.Asker.Tell(NodeResponse.Of(new ClientResponse { RequestId = open.Request, Coordinate = coordinate, Frontier = coordinate }), roster.Door);
        }
    }

    public void TransferCompleted(RequestToken request, LeaderHint leader)
    {
        if (_open.Remove(request.Request, out (IActorRef Asker, RequestId Request) open))
        {
            open.Asker.Tell(NodeResponse.Of(new ClientResponse { RequestId = open.Request, LeaderNode = leader.Node, LeaderEpoch = leader.Epoch }), roster.Door);
        }
    }

    /// <summary>An answer that consists of its outcome.</summary>
    public void Refuse(IActorRef asker, RequestId request, ResponseOutcome outcome, string detail) => roster.Refuse(asker, request, outcome, detail);

    private void TellWhenConfirmed(IActorRef asker, RequestId request, NodeResponse response) => fence.Ask(
        () => answers.Tell(asker, response),
        () => Refuse(asker, request, ResponseOutcome.Unavailable, "the journal could not confirm that this replica is still the one"));

    private void ShowOutbox(IActorRef asker, RequestId request, int most)
    {
        if (Replica.Role == LineRole.Leader)
        {
            var page = NodeResponse.Of(new ClientResponse { RequestId = request, Result = OutboxPage.Of(Replica.Outbox, most).Encode() });
            TellWhenConfirmed(asker, request, page);
        }
        else
        {
            Refuse(asker, request, ReplicaRequests.LeaderKnownTo(Replica));
        }
    }

    private void Refuse(IActorRef asker, RequestId request, RequestRefusal refusal) =>
        asker.Tell(
            NodeResponse.Of(new ClientResponse
            {
                RequestId = request,
                Outcome = refusal.Outcome,
                Result = refusal.Result.Span,
                LeaderNode = refusal.Leader.Node,
                LeaderAddress = Encoding.UTF8.GetBytes(roster.TextOf(refusal.Leader.Node)),
                LeaderEpoch = refusal.Leader.Epoch,
                Detail = Encoding.UTF8.GetBytes(refusal.Detail),
            }),
            roster.Door);

    private RequestToken Remember(IActorRef asker, RequestId request)
    {
        _open.Add(++_last, (asker, request));
        return new RequestToken(Source, _last);
    }
}
