using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Causal;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Causal;

/// <summary>Checks and routes the requests of kind <see cref="RequestKind.Causal"/>.</summary>
internal sealed class CausalRequests(NodeCore node)
{
    private const uint LongestWaitMs = 10 * 60_000;

    /// <summary>Whether the request is a call that changes nothing. It skips the payload.</summary>
    public static bool IsRead(ReadOnlySpan<byte> operation)
    {
        var request = new ProtoReader(operation);
        if (!request.Next(out int kind) || kind != CausalRequest.CallFieldNumber)
        {
            return false;
        }

        var call = new ProtoReader(request.Bytes());
        while (call.Next(out int number))
        {
            if (number == Call.ReplicasFieldNumber)
            {
                return false;
            }

            call.Skip();
        }

        return !request.Next(out _);
    }

    public void Accept(Requester requester, in ClientRequest request, RequestToken token)
    {
        CausalItem? item = node.Registry.Causal.GetValueOrDefault(request.Group);
        if (!GeneratedMessages.TryParse(CausalRequest.Parser, request.Operation, out CausalRequest? asked) || asked.OperationCase == CausalRequest.OperationOneofCase.None)
        {
            node.Router.Respond(token, ResponseOutcome.BadRequest, "the causal request is malformed, or unknown to this version");
        }
        else if (Denial(requester, asked, item) is { } denial)
        {
            node.Router.Respond(token, ResponseOutcome.NotAuthorized, denial);
        }
        else if (asked.Inspect is { } inspect)
        {
            node.Router.Respond(token, ResponseOutcome.Ok, "", result: CausalReports.Of(node, requester, inspect).ToByteArray());
        }
        else if (asked.Announce is { } announce)
        {
            node.Causal.Learn([.. announce.Spaces.Select(CausalCodec.FromMessage)], fault => Announced(token, fault));
        }
        else if (item is null)
        {
            node.Router.Respond(token, ResponseOutcome.NoSuchGroup, $"{node.Id} does not know that causal space");
        }
        else
        {
            Offer(requester, request, token, asked, item);
        }
    }

    private static string? Denial(Requester requester, CausalRequest asked, CausalItem? item) => asked switch
    {
        { Sync: not null } or { Announce: not null } => requester.Node == default ? "only nodes send that" : null,
        { Export: not null } => requester.Access?.Require(AccessRole.Admin),
        { Call: { } call } when item is not null => requester.Access?.Require(call.Replicas == 0 ? AccessRole.Read : AccessRole.Write, item.Space.Name),
        { Inspect.Events: > 0 } => requester.Access?.Require(AccessRole.Read, asked.Inspect.Space),
        _ => null,
    };

    private static bool MayGrow(Call call)
    {
        try
        {
            // Returning escrow rights takes these three operations, which add at most one account per pool and run.
            return CrdtUpdate.Decode(call.Payload.Span) is { MayGrow: true, Operation: not (CrdtOperation.Open or CrdtOperation.Credit or CrdtOperation.Release) };
        }
        catch (FormatException)
        {
            // The replica refuses it with the reason.
            return false;
        }
    }

    private void Offer(Requester requester, in ClientRequest request, RequestToken token, CausalRequest asked, CausalItem item)
    {
        if (asked.Sync?.Membership < item.Space.Version)
        {
            node.Causal.Announcer.Tell(requester.Node, [item.Space]);
        }

        if (node.Causal.Find(item.Group) is not { Driver: { } driver } hosted)
        {
            node.Router.Respond(token, ResponseOutcome.NoSuchGroup, CausalReports.ProblemOf(node, item)!);
        }
        else if (asked.Export is { } export)
        {
            node.Backups.ReadMember(new AdminRequests.PendingReply(node.Router, requester, item.Group, token), hosted, export.Id, export.Offset);
        }
        else if ((driver.Stall ?? node.Fitness.JournalStall) is { } stall)
        {
            // Peers too: their requests would wait for the disk until they fill the connection, which all groups share.
            node.Router.Respond(token, ResponseOutcome.NoSuchGroup, stall);
        }
        else if (asked.Sync is { } sync)
        {
            hosted.Accept(token, hasToken: false, () => driver.Replica.Receive(node.Loop.Now, token, requester.Node, CausalCodec.FromMessage(sync)));
        }
        else if (asked.Call.Replicas > 0 && hosted.QuotaReached is { } quota && MayGrow(asked.Call))
        {
            node.Router.Respond(token, ResponseOutcome.Refused, QuotaRefusal.Of(quota), code: RefusalCode.QuotaReached);
        }
        else
        {
            Submit(request, token, asked.Call, hosted);
        }
    }

    private void Submit(in ClientRequest request, RequestToken token, Call asked, HostedCausalReplica hosted)
    {
        CausalToken? session = null;
        if (!request.Token.IsEmpty && !CausalToken.TryDecode(request.Token, node.Local.Cluster, out session, out string? reason))
        {
            node.Router.Respond(token, ResponseOutcome.BadRequest, reason);
            return;
        }

        // The wait ends early, so that the client hears the reason before its own deadline.
        TimeSpan wait = TimeSpan.FromMilliseconds(0.75 * (request.PatienceMs is 0 or > LongestWaitMs ? LongestWaitMs : request.PatienceMs));
        Dot[] after = session is null ? [] : [.. session.VectorOf(hosted.Space.Space).Select(entry => new Dot(entry.Key, entry.Value))];
        var call = new CausalCall(token, asked.Payload.Memory, (int)Math.Min(asked.Replicas, int.MaxValue), after, node.Loop.Now + wait, node.Clock.WallTime);
        hosted.Accept(token, session is not null, () => hosted.Driver!.Replica.Call(call));
    }

    private void Announced(RequestToken token, Exception? fault)
    {
        var reply = new AnnounceReply
        {
            Versions = CausalAnnouncer.SumOfVersions(node.Registry.Causal.Values.Select(item => item.Space)),
            HandedOver = { node.Causal.Replicas.Where(hosted => hosted.Driver is { Replica.HasHandedOver: true }).Select(hosted => CausalCodec.ToMessage(hosted.Space)) },
        };
        node.Router.Respond(token, fault is null ? ResponseOutcome.Ok : ResponseOutcome.Unavailable, fault?.Message ?? "", result: reply.ToByteArray());
    }
}
