using ActorPhysics.Core.Bft;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Replicas.Bft;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Nodes.Requests;
using ActorPhysics.Protocol.Bft;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Protocol.Transactions;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using ActorPhysics.Wire.Transactions;

namespace ActorPhysics.Nodes.Bft;

/// <summary>The node's Byzantine groups. Every request for one comes here, so none reaches code that would trust a single node. Used on the loop.</summary>
internal sealed class BftGroups(NodeCore node)
{
    // Null where this node is not a member.
    private readonly Dictionary<GroupId, HostedBftMember?> _groups = node.Options.Groups.Where(group => group.IsByzantine)
        .ToDictionary(group => group.Id, group => node.Options.MembersOf(group).Contains(node.Id) ? new HostedBftMember(node, group) : null);

    public IEnumerable<HostedBftMember> Members => _groups.Values.OfType<HostedBftMember>();

    public void Start()
    {
        foreach (HostedBftMember member in Members)
        {
            member.Start();
        }
    }

    public bool Contains(GroupId group) => _groups.Count > 0 && _groups.ContainsKey(group);

    public void Accept(Requester requester, in ClientRequest request, RequestToken token)
    {
        bool isByzantine = _groups.TryGetValue(request.Group, out HostedBftMember? member);
        if (requester.Node != default)
        {
            node.Router.Complete(token);
            if (member?.Driver?.Receive(requester.Node, request.Operation) != true)
            {
                node.Metrics.MessageDropped();
            }
        }
        else if (member is null)
        {
            node.Router.Respond(token, ResponseOutcome.BadRequest, $"the public keys do not fit: {(isByzantine ? $"{node.Id} is not a member" : $"group {request.Group.Value} is not a Byzantine group")}");
        }
        else if (BftCodec.DecodeMessage(request.Operation) is not BftMessage.Request { Signed: var signed })
        {
            node.Router.Respond(token, ResponseOutcome.BadRequest, "the signed request is malformed");
        }
        else if (Submit(requester, member, signed, token) is { } refusal)
        {
            node.Router.Respond(token, refusal.Outcome, refusal.Detail, code: refusal.Code);
        }
    }

    private static bool HasCommand(SignedRequest request, Func<CommandView, bool> matches) => BftCodec.OperationsOf(request).Exists(encoded =>
        ClientRequest.TryRead(encoded.Span, out ClientRequest operation) && operation.Kind == RequestKind.Command
        && CommandView.TryRead(operation.Operation, out CommandView command, out _) && matches(command));

    private static bool MayGrow(BftDriver driver, SignedRequest request) => HasCommand(request, command =>
        command.Kind is CommandKind.User or CommandKind.Execute
            && driver.Executor.State.Commands.Validate(command) is null && driver.Executor.State.Commands.MayGrow(command));

    /// <returns>Null if the member took the request.</returns>
    private RequestRefusal? Submit(Requester requester, HostedBftMember member, SignedRequest request, RequestToken token)
    {
        if (requester.Access?.Require(request.IsKeyChange ? AccessRole.Admin : HasCommand(request, _ => true) ? AccessRole.Write : AccessRole.Read, group: member.Name) is { } denial)
        {
            return new(ResponseOutcome.NotAuthorized, denial);
        }

        if (member.Driver is not { } driver)
        {
            return new(ResponseOutcome.Unavailable, member.StoppedBecause ?? "the member is being recovered");
        }

        if (driver.Bar is { } bar)
        {
            return new(ResponseOutcome.Unavailable, $"{node.Id} {bar}");
        }

        if (member.QuotaReached is { } quota && member.Keys.Rules.IsValid(request) && MayGrow(driver, request))
        {
            return new(ResponseOutcome.BadRequest, QuotaRefusal.Of(quota)) { Code = RefusalCode.QuotaReached };
        }

        return driver.Submit(request, Answer) switch
        {
            RequestAdmission.Accepted => null,
            RequestAdmission.TooLarge => new(ResponseOutcome.TooLarge, "the request is larger than limits.max-command-bytes"),
            RequestAdmission.Stale => new(
                ResponseOutcome.NotAuthorized,
                "the signed request has expired: the client's clock must be within four minutes of the members'"),
            RequestAdmission.Full => new(ResponseOutcome.Overloaded, driver.Stall ?? "too many requests wait for a block"),
            _ when request.IsKeyChange => new(
                ResponseOutcome.NotAuthorized,
                "the key change lacks a quorum of approvals, or another change came first"),
            _ => new(ResponseOutcome.NotAuthorized, member.Keys.HasClient(request.Client)
                ? "the signature does not verify: the client has other public keys than the members"
                : "the client's signing key is not listed as a client in the group's public keys"),
        };

        void Answer(byte[]? reply) =>
            node.Router.Respond(token, reply is null ? ResponseOutcome.Unavailable : ResponseOutcome.Ok, reply is null ? "this member has no result" : "", result: reply);
    }

    public void RefuseUnsigned(Requester requester, in ClientRequest request, RequestToken token)
    {
        if (requester.Node != default && request.Kind == RequestKind.Command && CommandView.TryRead(request.Operation, out CommandView command, out _)
            && command.Kind is CommandKind.Probe or CommandKind.Finish)
        {
            // A node finishes an abandoned transaction that named this group. No part is ever prepared here, so the other groups can release their keys.
            var answer = new System.Buffers.ArrayBufferWriter<byte>();
            new TransactionAnswer(PartState.Aborted, default) { Reason = AbortReason.Refused, Detail = BftRefusals.Transactions }.WriteTo(answer);
            node.Router.Respond(token, ResponseOutcome.Ok, "", result: answer.WrittenSpan);
            return;
        }

        string? reason = BftRefusals.Of(request);
        node.Router.Respond(token, reason is null ? ResponseOutcome.NotAuthorized : request.Kind == RequestKind.Command ? ResponseOutcome.BadRequest : ResponseOutcome.Refused, reason ?? BftRefusals.Unsigned);
    }
}
