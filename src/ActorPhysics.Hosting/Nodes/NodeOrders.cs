using System.Text;
using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Journal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>
/// What is asked of the node itself rather than of a group's replica: what every host is asked (<see cref="OrderDesk"/>), and what only this one does. On the loop.
/// </summary>
internal sealed class NodeOrders(ClientDoor door, ReplicaHosting hosting)
{
    /// <summary>Set before anybody is heard.</summary>
    public OrderDesk Desk { get; set; } = null!;

    /// <summary>Begins groups anew; set before anybody is heard.</summary>
    public GroupRecoveries Recoveries { get; set; } = null!;

    /// <summary>Set before anybody is heard.</summary>
    public ReplicaReplacer Replacer { get; set; } = null!;

    /// <summary>Whether requests of this kind are for the node itself.</summary>
    public static bool AreOfKind(RequestKind kind) =>
        OrderDesk.AreOfKind(kind) || kind is RequestKind.DiscardReplica or RequestKind.RecoverGroup or RequestKind.GroupRecovered or RequestKind.ReplaceLostReplica;

    public void Accept(Asker asker, in ClientRequest request)
    {
        GroupId group = request.Group;
        var waiting = new WaitingAsker(door, asker, request.RequestId);
        switch (request.Kind)
        {
            case RequestKind.DiscardReplica when DiscardReplicaOperation.TryRead(request.Operation, out DiscardReplicaOperation discard):
                hosting.Discard(group, discard.Replica, end => waiting.Answer(end.Outcome, end.Detail));
                break;
            case RequestKind.RecoverGroup when RecoverGroupOperation.TryRead(request.Operation, out RecoverGroupOperation recover):
                Recoveries.Recover(group, recover, waiting.Answer);
                break;
            case RequestKind.GroupRecovered when RecoveryCodec.TryDecode(request.Operation, out GroupRecovery? recovery) && recovery.Group == group:
                Recoveries.Learn(recovery, end => waiting.Answer(end.Outcome, end.Detail));
                break;
            case RequestKind.ReplaceLostReplica:
                Replacer.Accept(waiting, request);
                break;
            default:
                Desk.Accept(waiting, request);
                break;
        }
    }

    /// <summary>One request. Its asker may be gone when the answer comes.</summary>
    private sealed class WaitingAsker : IOrderAsker
    {
        private readonly ClientDoor _door;
        private readonly Asker _asker;
        private readonly RequestId _request;

        public WaitingAsker(ClientDoor door, Asker asker, RequestId request)
        {
            (_door, _asker, _request) = (door, asker, request);
            asker.Pending++;
        }

        public bool IsNode => _asker.Node != default;

        public bool MaySpeakFor(NodeId node) => _asker.MaySpeakFor(node);

        public void Answer(ResponseOutcome outcome, string detail) =>
            Respond(new ClientResponse { RequestId = _request, Outcome = outcome, Detail = Encoding.UTF8.GetBytes(detail) });

        public void Answer(ReadOnlySpan<byte> result) => Respond(new ClientResponse { RequestId = _request, Result = result });

        public void Answer(HostingAnswer end, RecoveryPlan? plan) =>
            Respond(new ClientResponse { RequestId = _request, Outcome = end.Outcome, Result = plan?.Encode() ?? [], Detail = Encoding.UTF8.GetBytes(end.Detail) });

        public void AnswerNotLeader(LeaderHint leader)
        {
            if (_door.TryEnd(Token, out Asker? asker))
            {
                _door.Respond(asker, _request, Refusal.NotLeader, leader, exactly: null);
            }
        }

        private RequestToken Token => new(_asker.Id, _request.Value);

        private void Respond(in ClientResponse response)
        {
            if (_door.TryEnd(Token, out Asker? asker))
            {
                asker.Respond(response);
            }
        }
    }
}
