using ActorPhysics.Actors.ControlPlane;
using ActorPhysics.Actors.Handoffs;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Journal;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Handles the requests that are for the node and not for one of its replicas: status, hosting orders, reports, range transfers and recovery.</summary>
internal sealed class AdminRequests(NodeCore node, ForcedRecovery recovery, ReplicaReplacer replacer)
{
    private readonly OrderDesk _orders = new(node.Options.Config.Group, node.Replicas.ActorOf, node.Replicas, NewCourier(node), () => node.Reporter, () => node.Control?.Reports);

    public static bool Handles(RequestKind kind) => OrderDesk.AreOfKind(kind) || kind is RequestKind.Backup or RequestKind.Causal
        || kind is RequestKind.Status or RequestKind.DiscardReplica or RequestKind.RecoverGroup or RequestKind.GroupRecovered or RequestKind.ReplaceLostReplica;

    public void Accept(Requester requester, in ClientRequest request, RequestToken token)
    {
        var reply = new PendingReply(node.Router, requester, token);
        switch (request.Kind)
        {
            case RequestKind.Status when StatusOperation.TryRead(request.Operation, out StatusOperation status):
                node.Status.Answer(requester, request.Group, status, encoded => reply.Answer(encoded.Span));
                break;
            case RequestKind.DiscardReplica when DiscardReplicaOperation.TryRead(request.Operation, out DiscardReplicaOperation discard):
                node.Replicas.Discard(request.Group, discard.Replica, reply.Answer);
                break;
            case RequestKind.RecoverGroup when RecoverGroupOperation.TryRead(request.Operation, out RecoverGroupOperation recover):
                recovery.Recover(request.Group, recover, reply.Answer);
                break;
            case RequestKind.GroupRecovered when RecoveryCodec.TryDecode(request.Operation, out GroupRecovery? recovered) && recovered.Group == request.Group:
                recovery.Learn(recovered, reply.Answer);
                break;
            case RequestKind.NodeReport when !reply.IsNode && NodeReportCodec.TryDecode(request.Operation, out var report, out _)
                && requester.MaySpeakFor(report.Node) && node.Directory.IsDuplicate(report.Node, report.Address):
                reply.Answer(ResponseOutcome.Refused, $"duplicate node id: {report.Node} runs at {node.Directory.TextOf(report.Node)}");
                break;
            case RequestKind.ReplaceLostReplica:
                replacer.Accept(reply, request);
                break;
            case RequestKind.Causal:
                node.Causal.Requests.Accept(requester, request, token);
                break;
            case RequestKind.Backup:
                node.Backups.Accept(reply, request);
                break;
            default:
                _orders.Accept(reply, request);
                break;
        }
    }

    private static HandoffCourier NewCourier(NodeCore node)
    {
        // Each piece is proposed as a command, so it must fit into one.
        HandoffSettings settings = node.Options.Handoffs;
        var bounds = new CourierBounds((int)Math.Min(settings.PieceBytes, node.Options.Limits.MaxCommandBytes / 2), settings.MaxBytesPerSecond, settings.MaxParcels);
        return new HandoffCourier(node.Loop, node.Requests, node.Id, bounds, group => node.Replicas.ActorOf(group)?.Ownership);
    }

    private sealed class PendingReply(RequestRouter router, Requester requester, RequestToken token) : IOrderAsker
    {
        public bool IsNode => requester.Node != default;

        public bool MaySpeakFor(NodeId node) => requester.MaySpeakFor(node);

        public void Answer(ResponseOutcome outcome, string detail) => router.Respond(token, outcome, detail);

        public void Answer(ReadOnlySpan<byte> result) => router.Respond(token, ResponseOutcome.Ok, "", result: result);

        public void Answer(HostingAnswer answer) => Answer(answer.Outcome, answer.Detail);

        public void Answer(HostingAnswer answer, RecoveryPlan? plan) => router.Respond(token, answer.Outcome, answer.Detail, result: plan?.Encode());

        public void AnswerNotLeader(LeaderHint leader) => router.Respond(token, ResponseOutcome.NotLeader, "this replica does not lead", leader);
    }
}
