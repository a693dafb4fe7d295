using ActorPhysics.Nodes.Causal;
using ActorPhysics.Nodes.Fitness;
using ActorPhysics.Nodes.Scrubbing;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;
using static ActorPhysics.Hosting.Configuration.AccessRole;
using static ActorPhysics.Nodes.Access.AccessPolicy;
using static ActorPhysics.Nodes.Requests.AdminRequests;
using static ActorPhysics.Nodes.Requests.RequestRouter;

namespace ActorPhysics.Nodes.Requests;

/// <summary>Declares every kind of request: who may send it, what handles it, and how flow control and Byzantine groups treat it.</summary>
internal static class RequestTable
{
    private static readonly RequestRow[] Rows =
    [
        new(RequestKind.Unknown, InCluster(Admin), ToReplica(Offer)),
        new(RequestKind.Command, ByCommand, ToReplica(Offer), WaitsIfLarge: true),
        new(RequestKind.Read, ReadsGroup, ToReplica(Offer), IsRead: _ => true),
        new(RequestKind.AwaitChange, ReadsGroup, ToReplica(Offer)),
        new(RequestKind.ReadPosition, InCluster(Admin), ToReplica(Offer)),
        new(RequestKind.Entity, InGroup(call => EntityEnvelope.IsRepair(call) ? Admin : Write), ToReplica(OfferToEntity)),
        new(RequestKind.ReportProgress, InGroup(Write), ToReplica(OfferToEntity)),
        new(RequestKind.FollowProgress, ReadsGroup, ToReplica(OfferToEntity)),
        new(RequestKind.EntitySchemas, Anywhere(Read), ToNode(AnswerSchemas)),
        new(RequestKind.EntityActivity, InSpace(Read, EntityEnvelope.Name), ToNode(AnswerActivity)),
        new(RequestKind.WeakWrite, InGroup(Write), ToReplica(Offer)),
        new(RequestKind.WeakWriteQuery, Anywhere(Write), (node, _, in request, token) => node.Levels.QueryWeakWrite(request.Operation, token)),
        new(RequestKind.History, InGroup(Read), ToReplica(AnswerHistory)),
        new(RequestKind.ReadOutbox, InGroup(Admin), ToReplica(AnswerOutbox), IsRead: _ => true),
        new(RequestKind.Quarantine, InGroup(Admin), ToReplica(Offer)),
        new(RequestKind.TransferLeadership, InGroup(Admin), ToReplica(Offer)),
        new(RequestKind.ChangeMembership, InCluster(Admin), ToReplica(Offer)),
        new(RequestKind.Status, Anywhere(Read), ToNode<StatusOperation>(StatusOperation.TryRead, AnswerStatus), ServesByzantine: true),
        new(RequestKind.Backup, InCluster(Admin), ToNode((node, reply, in request) => node.Backups.Accept(reply, request))),
        new(RequestKind.Scrub, InCluster(Admin), ToNode(Scrubber.Answer)),
        new(RequestKind.HostReplica, InCluster(Admin), ToNode(TakeOrder)),
        new(RequestKind.DiscardReplica, InCluster(Admin), ToNode<DiscardReplicaOperation>(DiscardReplicaOperation.TryRead, Discard)),
        new(RequestKind.RetireGroup, NoRole, ToNode(TakeOrder)),
        new(RequestKind.RecoverGroup, InCluster(Admin), ToNode<RecoverGroupOperation>(RecoverGroupOperation.TryRead, Recover)),
        new(RequestKind.GroupRecovered, NoRole, ToNode(LearnRecovery)),
        new(RequestKind.ReplaceLostReplica, NoRole, ToNode(ReplaceLost), NodesOnly: true),
        new(RequestKind.FetchHandoff, NoRole, ToNode(TakeOrder), NodesOnly: true),
        new(RequestKind.ReadParcel, NoRole, ToNode(TakeOrder), NodesOnly: true),
        new(RequestKind.ReadClock, NoRole, ToNode(ClockWatch.Answer), NodesOnly: true),
        new(RequestKind.ReadVitals, NoRole, ToNode(FitnessWatch.Answer), NodesOnly: true),
        new(RequestKind.CrashEvidence, NoRole, ToNode(ExchangeEvidence), NodesOnly: true),
        new(RequestKind.Relay, NoRole, (node, requester, in request, token) => node.Relays.Accept(requester, request, token), NodesOnly: true, ServesByzantine: true),

        // A node that joins reports as a client. The handler checks that its certificate names that node.
        new(RequestKind.NodeReport, (_, in _, _, _) => null, ToNode(TakeReport)),

        // These handlers check the role that the operation needs in its space or group.
        new(RequestKind.Causal, Anywhere(Read), (node, requester, in request, token) => node.Causal.Requests.Accept(requester, request, token), IsRead: CausalRequests.IsRead),
        new(RequestKind.Byzantine, Anywhere(Read), (node, requester, in request, token) => node.Byzantine.Accept(requester, request, token), ServesByzantine: true),
    ];

    private static readonly RequestRow[] ByKind =
        [.. Enumerable.Range(0, Rows.Max(row => (int)row.Kind) + 1).Select(number => Rows.SingleOrDefault(row => (int)row.Kind == number, Rows[0]))];

    /// <summary>A kind without a row gets that of <see cref="RequestKind.Unknown"/>.</summary>
    public static RequestRow Of(RequestKind kind) => ByKind[(uint)kind < ByKind.Length ? (int)kind : 0];
}
