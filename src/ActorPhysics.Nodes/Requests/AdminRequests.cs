using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Capacity;
using ActorPhysics.Nodes.Founding;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Handoffs;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Membership;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Journal;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Nodes.Requests;

/// <summary>Handles the requests that are for the node and not for one of its replicas: status, hosting orders, reports, range transfers and recovery.</summary>
internal sealed class AdminRequests(NodeCore node, ForcedRecovery recovery, ReplicaReplacer replacer)
{
    private readonly OrderDesk _orders = new(node.Options.Config.Group, node.Replicas.ActorOf, node.Replicas, NewCourier(node), () => node.Reporter, () => node.Control?.Reports);
    private readonly ForcedRecovery _recovery = recovery;
    private readonly ReplicaReplacer _replacer = replacer;

    public delegate void Handler(NodeCore node, PendingReply reply, in ClientRequest request);

    public delegate bool Decoder<T>(ReadOnlySpan<byte> operation, [MaybeNullWhen(false)] out T decoded);

    public static RequestHandler ToNode(Handler handle) => (node, requester, in request, token) => handle(node, new PendingReply(node.Router, requester, request.Group, token), request);

    /// <summary>Refuses an operation that cannot be decoded.</summary>
    public static RequestHandler ToNode<T>(Decoder<T> decode, Action<NodeCore, PendingReply, T> handle) => ToNode((node, reply, in request) =>
    {
        if (decode(request.Operation, out T? decoded))
        {
            handle(node, reply, decoded);
        }
        else
        {
            reply.AnswerMalformed();
        }
    });

    public static void AnswerSchemas(NodeCore node, PendingReply reply, in ClientRequest request)
    {
        if (request.Operation.IsEmpty)
        {
            reply.Answer(node.Entities?.EncodeSchemas() ?? []);
        }
        else
        {
            reply.AnswerMalformed();
        }
    }

    public static void AnswerActivity(NodeCore node, PendingReply reply, in ClientRequest request)
    {
        if (request.Operation.IsEmpty)
        {
            reply.Answer(node.Entities?.EncodeActivity() ?? []);
        }
        else if (GeneratedMessages.TryParse(ReadActivity.Parser, request.Operation, out ReadActivity? report) && report.Sender != 0)
        {
            node.Entities?.OnConsumersReported(report);
            reply.Answer([]);
        }
        else
        {
            reply.AnswerMalformed();
        }
    }

    public static void ExchangeEvidence(NodeCore node, PendingReply reply, in ClientRequest request)
    {
        if (GeneratedMessages.TryParse(CrashEvidence.Parser, request.Operation, out CrashEvidence? theirs))
        {
            reply.Answer(node.Ports.Entities?.ExchangeEvidence(theirs) ?? []);
        }
        else
        {
            reply.AnswerMalformed();
        }
    }

    public static void AnswerStatus(NodeCore node, PendingReply reply, StatusOperation status) =>
        node.Status.Answer(reply.Requester, reply.Group, status, encoded => reply.Answer(encoded.Span));

    public static void TakeOrder(NodeCore node, PendingReply reply, in ClientRequest request) => node.Admin._orders.Accept(reply, request);

    public static void Discard(NodeCore node, PendingReply reply, DiscardReplicaOperation discard) => node.Replicas.Discard(reply.Group, discard.Replica, reply.Answer);

    public static void ReplaceLost(NodeCore node, PendingReply reply, in ClientRequest request) => node.Admin._replacer.Accept(reply, request);

    public static void Recover(NodeCore node, PendingReply reply, RecoverGroupOperation recover) => node.Admin._recovery.Recover(reply.Group, recover, reply.Answer);

    public static void LearnRecovery(NodeCore node, PendingReply reply, in ClientRequest request)
    {
        if (RecoveryCodec.TryDecode(request.Operation, out GroupRecovery? recovered) && recovered.Group == request.Group)
        {
            node.Admin._recovery.Learn(recovered, reply.Answer);
        }
        else
        {
            reply.AnswerMalformed();
        }
    }

    public static void TakeReport(NodeCore node, PendingReply reply, in ClientRequest request)
    {
        if (!reply.IsNode && NodeReportCodec.TryDecode(request.Operation, out var report, out _) && reply.MaySpeakFor(report.Node) && node.Directory.IsDuplicate(report.Node, report.Address))
        {
            reply.Answer(ResponseOutcome.Refused, $"duplicate node id: {report.Node} runs at {node.Directory.TextOf(report.Node)}");
            return;
        }

        if (ReportGuard.ObjectionTo(node, request.Operation) is { } objection)
        {
            reply.Answer(ResponseOutcome.Refused, objection);
            return;
        }

        // A node reports to a follower only if it has lost the leader, whose silence a quiescent follower would notice late. A command wakes it.
        if (node.Replicas.ActorOf(node.Options.Config.Group) is { IsQuiescent: true, Role: LineRole.Follower } follower)
        {
            byte[] note = ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(new CommandView { Kind = CommandKind.NoteTime });
            node.Requests.Ask(node.Id, follower.Group, RequestKind.Command, note, node.Options.Config.ReportInterval, static _ => { });
        }

        TakeOrder(node, reply, request);
    }

    private static HandoffCourier NewCourier(NodeCore node)
    {
        // Each piece is proposed as a command, so it must fit into one.
        HandoffSettings settings = node.Options.Handoffs;
        var bounds = new CourierBounds((int)Math.Min(settings.PieceBytes, node.Options.Limits.MaxCommandBytes / 2), settings.MaxBytesPerSecond, settings.MaxParcels);
        return new HandoffCourier(node.Loop, node.Requests, node.Id, bounds, group => node.Replicas.ActorOf(group)?.Ownership)
        {
            RestAfter = worked => node.ClientPressure.At(node.Loop.Now).RestAfterCopy(worked),
        };
    }

    public sealed class PendingReply(RequestRouter router, Requester requester, GroupId group, RequestToken token) : IOrderAsker
    {
        public Requester Requester => requester;

        public GroupId Group => group;

        public bool IsNode => requester.Node != default;

        public bool MaySpeakFor(NodeId node) => requester.MaySpeakFor(node);

        public void Answer(ResponseOutcome outcome, string detail) => router.Respond(token, outcome, detail);

        public void Answer(ReadOnlySpan<byte> result) => router.Respond(token, ResponseOutcome.Ok, "", result: result);

        public void Answer(HostingAnswer answer) => Answer(answer.Outcome, answer.Detail);

        public void Answer(HostingAnswer answer, RecoveryPlan? plan) => router.Respond(token, answer.Outcome, answer.Detail, result: plan?.Encode());

        public void AnswerMalformed() => Answer(ResponseOutcome.BadRequest, "the order is malformed, or of a later version");

        public void AnswerNotLeader(LeaderHint leader) => router.Respond(token, ResponseOutcome.NotLeader, "this replica does not lead", leader);
    }
}
