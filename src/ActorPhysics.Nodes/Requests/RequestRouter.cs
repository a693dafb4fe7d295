using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Nodes.Access;
using ActorPhysics.Nodes.Groups;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas;
using ActorPhysics.Nodes.Replicas.Codecs;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Nodes.Replicas.Levels;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.Ports;
using ActorPhysics.Nodes.Replicas.Requests;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Requests;

/// <summary>
/// Routes the requests of clients and nodes to the replicas or to the node itself, and their replies back. Used on the node's loop; only <c>Respond</c> may
/// also be called on a group loop.
/// </summary>
internal sealed class RequestRouter(NodeCore node) : IRequestSink, IRequestReplies, IRequestRunner
{
    private readonly Dictionary<ulong, Requester> _requesters = [];
    private readonly ReplicaRequests _requests = new(node.Options.Limits.MaxCommandBytes, node.Directory.Knows);
    private readonly int _maxPending = node.Options.Limits.MaxPendingRequestsPerConnection;
    private ulong _lastId;

    private FlowControl Flow => field ??= new FlowControl(node, this);

    public void Admit(Requester requester)
    {
        _requesters.Add(requester.Id = ++_lastId, requester);
        Flow.Admit(requester);
    }

    public void Forget(Requester requester)
    {
        _requesters.Remove(requester.Id);
        Flow.Forget(requester);
    }

    /// <summary>A failed replica leaves requests unanswered. They must not count against their connections' limit for ever.</summary>
    public void ResetCounts()
    {
        foreach (Requester requester in _requesters.Values)
        {
            requester.Pending = requester.Flow?.WaitingCount ?? 0;
        }
    }

    public void Accept(Requester requester, in ClientRequest request)
    {
        var token = new RequestToken(requester.Id, request.RequestId.Value);
        node.Waits.OnRequest(node.Loop);

        // Requests that wait for a change must leave room for those that make one.
        int maxPending = request.Kind is RequestKind.AwaitChange or RequestKind.FollowProgress ? _maxPending / 2 : _maxPending;
        if (++requester.Pending - (requester.Flow?.WaitingCount ?? 0) > maxPending)
        {
            RefuseAsOverloaded(token, "too many requests of this connection are under way");
        }
        else if (DenialOf(requester, request) is { } denial)
        {
            Respond(token, ResponseOutcome.NotAuthorized, denial);
        }
        else if (!Flow.TryHold(requester, request, token))
        {
            Run(requester, request, token);
        }
    }

    public void RefuseAsOverloaded(RequestToken token, string reason) => Refuse(token, new RequestRefusal(ResponseOutcome.Overloaded, reason));

    /// <summary>A group loop had no room for a read's answer, and dropped it.</summary>
    public void AnswerDropped(RequestToken request, int answerBytes)
    {
        if (!TryDefer(request, answerBytes, mustWait: true))
        {
            RefuseAsOverloaded(request, "too many answers wait to be sent");
        }
    }

    void IRequestRunner.Run(Requester requester, in ClientRequest request, RequestToken token)
    {
        try
        {
            Run(requester, request, token);
        }
        catch (Exception fault)
        {
            // No connection's handler is on the stack to contain it, and one request must not end the loop.
            Respond(token, ResponseOutcome.Unknown, $"handling the request failed: {fault.Message}");
        }
    }

    private string? DenialOf(Requester requester, in ClientRequest request) => RequestTable.Of(request.Kind).NodesOnly && requester.Node == default
        ? AccessPolicy.NodesOnly
        : requester.Access is not { } access ? null
        : node.Replicas.Find(request.Group) is { } group ? access.Check(request, group.Name, group.Settings.Machine)
        : access.Check(request, group: null);

    private void Run(Requester requester, in ClientRequest request, RequestToken token)
    {
        if (request.Kind == RequestKind.Read && node.ClientPressure.CountsReadsOf(requester.Id, node.Loop.Now)
            && ReadOperation.TryRead(request.Operation, out ReadOperation read) && EntityEnvelope.IsLoad(read.Query))
        {
            node.ClientPressure.OnAnswer(TimeSpan.Zero, node.Loop.Now);
        }

        if (node.Loops is { IsPaused: false } && NeedsOnlyReplica(request) && node.Replicas.Find(request.Group) is { GroupLoop: { } loop, Actor: not null } group)
        {
            Forward(group, loop, request, token, isNode: requester.Node != default);
            return;
        }

        node.Loops?.Pause();
        RequestRow row = RequestTable.Of(request.Kind);
        if (node.Foundings.ObjectionTo(request) is { } objection)
        {
            // A refused report makes its sender compare its own founding.
            ResponseOutcome outcome = request.Kind == RequestKind.NodeReport ? ResponseOutcome.Refused : ResponseOutcome.Unavailable;
            Refuse(token, new RequestRefusal(outcome, objection));
        }
        else if (!row.ServesByzantine && node.Byzantine.Contains(request.Group))
        {
            node.Byzantine.RefuseUnsigned(requester, request, token);
        }
        else
        {
            row.Handle(node, requester, request, token);
        }
    }

    private static ConfigCommand? ConfigCommandIn(ReadOnlySpan<byte> operation) =>
        CommandView.TryRead(operation, out CommandView command, out _) && command.Kind == CommandKind.User && ConfigCodec.TryRead(command.Payload, out ConfigCommand? order, out _)
            ? order
            : null;

    private static bool NeedsOnlyReplica(in ClientRequest request) =>
        (request.Kind is RequestKind.Command or RequestKind.Read or RequestKind.AwaitChange || IsForEntities(request.Kind))
        && LevelRequests.Ignores(request);

    private static bool IsForEntities(RequestKind kind) => kind is RequestKind.Entity or RequestKind.ReportProgress or RequestKind.FollowProgress;

    /// <summary>Has the replica's own loop offer it the request.</summary>
    private void Forward(HostedGroup group, GroupLoop loop, in ClientRequest request, RequestToken token, bool isNode)
    {
        RequestKind kind = request.Kind;
        uint patienceMs = request.PatienceMs;
        IEntityRuntime? entities = IsForEntities(kind) ? node.Entities : null;
        if (kind == RequestKind.Command)
        {
            node.Writes.Begin(token, request, group.Traffic);
        }
        else if (kind == RequestKind.Read)
        {
            group.Traffic.Reads++;
        }

        loop.Send(OfferOnLoop, request.Operation);
        node.Waits.OnRequest(loop);

        void OfferOnLoop(ReadOnlySpan<byte> operation)
        {
            var offered = new ClientRequest { Group = group.Id, Kind = kind, Operation = operation, PatienceMs = patienceMs };
            RequestRefusal? refusal = group.Actor is not { IsStopped: false } replica ? group.RefusalWhileStopped
                : entities is not null ? entities.Accept(group, offered, token)
                : _requests.Offer(replica, offered, token, isNode);
            if (refusal is not null)
            {
                RefuseForwarded(loop, token, refusal);
            }
        }
    }

    private void RefuseForwarded(GroupLoop loop, RequestToken token, RequestRefusal refusal) => loop.Output.Add(_ =>
    {
        node.Writes.Refused(token, refusal.Outcome);
        Refuse(token, refusal);
    });

    /// <summary>Ends a request. Returns who waits for the response, or null if it has left.</summary>
    public Requester? Complete(RequestToken request, int answerBytes = 0)
    {
        node.Levels.Forget(request);
        if (_requesters.TryGetValue(request.Source, out Requester? requester))
        {
            requester.Pending = Math.Max(0, requester.Pending - 1);
            Flow.End(requester, request, answerBytes);
        }

        return requester;
    }

    /// <summary>Ends a request with a response that may be large, unless its read must run again.</summary>
    public void Deliver(RequestToken request, in ClientResponse response, ReadOnlyMemory<byte> proof = default)
    {
        int bytes = response.Result.Length;
        if (!TryDefer(request, bytes, mustWait: false) && Complete(request, bytes) is { } requester)
        {
            node.Metrics.Responded(response.Outcome, response.Code);
            requester.Respond(response with { WaitMs = node.Waits.InMilliseconds }, proof);
            FlowControl.OnSent(requester, bytes);
        }
    }

    public bool HasRoomForLargeAnswer(RequestToken request) => _requesters.GetValueOrDefault(request.Source)?.Flow?.Answers.HasRoom != false;

    private bool TryDefer(RequestToken request, int answerBytes, bool mustWait)
    {
        bool isDeferred = (mustWait || answerBytes >= FlowControl.LargeBytes)
            && _requesters.TryGetValue(request.Source, out Requester? requester) && Flow.TryDefer(requester, request, answerBytes, mustWait);
        if (isDeferred)
        {
            node.Levels.Forget(request);
        }

        return isDeferred;
    }

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        node.Writes.Applied(request, outcome.Place);
        Answer(request, ResponseOutcomes.Answer(new RequestId(request.Request), outcome, frontier), proof);
    }

    public void Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof) =>
        Answer(request, ResponseOutcomes.Answer(new RequestId(request.Request), outcome, answer, level, frontier, knownLagEntries), proof);

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail)
    {
        node.Metrics.RequestRefused(refusal);
        node.Writes.Refused(request, refusal);
        (uint retryAfterMs, string reason) = RefusalTerms.Of(refusal, leader, detail);
        Send(request, ResponseOutcomes.Of(refusal), reason, leader, retryAfterMs);
    }

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration) =>
        Complete(request)?.Respond(new ClientResponse { RequestId = new RequestId(request.Request), Coordinate = coordinate, Frontier = coordinate });

    public void TransferCompleted(RequestToken request, LeaderHint leader) => Respond(request, ResponseOutcome.Ok, "", leader);

    /// <summary>Ends a request with a response that has no coordinate.</summary>
    public void Respond(
        RequestToken request,
        ResponseOutcome outcome,
        string detail,
        LeaderHint leader = default,
        uint retryAfterMs = 0,
        ReadOnlySpan<byte> result = default,
        RefusalCode code = default)
    {
        if (GroupLoop.Current is { } loop)
        {
            new QueuedReplies(this, loop).Respond(request, outcome, detail, leader, retryAfterMs, result, code);
            return;
        }

        node.Metrics.Responded(outcome, code);
        Send(request, outcome, detail, leader, retryAfterMs, result, code);
    }

    /// <summary>Ends a request with an answer that another has got, without its coordinate.</summary>
    public void Respond(RequestToken request, PeerAnswer answer)
    {
        uint afterMs = (uint)answer.RetryAfter.TotalMilliseconds;
        Respond(request, answer.Outcome, answer.Detail, answer.Leader, afterMs, answer.Result.Span, answer.Code);
    }

    private void Send(
        RequestToken request,
        ResponseOutcome outcome,
        string detail,
        LeaderHint leader,
        uint retryAfterMs,
        ReadOnlySpan<byte> result = default,
        RefusalCode code = default)
    {
        Requester? requester = Complete(request);
        requester?.Respond(new ClientResponse
        {
            RequestId = new RequestId(request.Request),
            Outcome = outcome,
            Code = code,
            WaitMs = node.Waits.InMilliseconds,
            Result = result,
            RetryAfterMs = retryAfterMs,
            LeaderNode = leader.Node,
            LeaderAddress = Encoding.UTF8.GetBytes(node.Directory.TextOf(leader.Node, requester)),
            LeaderEpoch = leader.Epoch,
            Detail = Encoding.UTF8.GetBytes(detail),
        });
    }

    /// <summary>Ends a request with a response whose request id is not set yet.</summary>
    public void Respond(RequestToken request, in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        if (GroupLoop.Current is { } loop)
        {
            new QueuedReplies(this, loop).Respond(request, response, proof);
            return;
        }

        Deliver(request, response with { RequestId = new RequestId(request.Request) }, proof);
    }

    private void Answer(RequestToken request, in ClientResponse response, ReadOnlyMemory<byte> proof)
    {
        if (node.Levels.IsInSession(request))
        {
            node.Loops?.Pause();
            Respond(request, response with { Token = node.Levels.TokenFor(request) }, proof);
        }
        else
        {
            Deliver(request, response, proof);
        }
    }

    /// <summary>Refuses a request whose replica does not run here, or whose causal token is bad.</summary>
    public static RequestHandler ToReplica(ReplicaHandler handle) => (node, requester, in request, token) =>
    {
        if (node.Router.TryHandle(requester, request, token, handle) is { } refusal)
        {
            node.Router.Refuse(token, refusal);
        }
        else if (request.Kind == RequestKind.Command)
        {
            node.Writes.Begin(token, request, node.Replicas.Find(request.Group)?.Traffic);
        }
    };

    public static RequestRefusal? Offer(HostedGroup group, Requester requester, in ClientRequest request, RequestToken token) =>
        group.Node.Router._requests.Offer(group.Actor!, request, token, isNode: requester.Node != default);

    public static RequestRefusal? OfferToEntity(HostedGroup group, Requester requester, in ClientRequest request, RequestToken token) =>
        group.Node.Entities is { } entities ? entities.Accept(group, request, token) : Offer(group, requester, request, token);

    public static RequestRefusal? AnswerHistory(HostedGroup group, Requester requester, in ClientRequest request, RequestToken token)
    {
        ReplicaActor replica = group.Actor!;
        if (ReplicaHistory.DecodeQuery(request.Operation) is not { } entry)
        {
            return Offer(group, requester, request, token);
        }

        if (replica.Engine.Log.NeedsLoad(entry))
        {
            replica.Pager!.AnswerHistory(token, entry);
            return null;
        }

        group.Node.Router.Respond(token, ResponseOutcome.Ok, "", result: replica.EncodeHistory(entry));
        return null;
    }

    public static RequestRefusal? AnswerOutbox(HostedGroup group, Requester requester, in ClientRequest request, RequestToken token)
    {
        ReplicaActor replica = group.Actor!;
        if (!OutboxCodec.TryDecodeQuery(
            request.Operation, out int limit, out string owner, out ByteString? waitingFrom))
        {
            return Offer(group, requester, request, token);
        }

        if (requester.ReadsOutboxFromLeader && replica.Role != LineRole.Leader)
        {
            return ReplicaRequests.LeaderKnownTo(replica);
        }

        if (!ReplicaRequests.TryReadOutbox(replica, limit, group.Node.Clock.WallTime, out OutboxPage? page, out RequestRefusal? refusal))
        {
            return refusal;
        }

        if (WaitingEffects.Read(group.Node, replica, waitingFrom) is not { } waiting)
        {
            return new RequestRefusal(ResponseOutcome.Unavailable, "the replica cannot read its store");
        }

        page = page with { Paused = group.Node.Policies.InForce(page.Paused), Waiting = waiting };
        if (replica is { KeepsState: true, Engine.State.Queues.AreStored: true } && page.PendingCount > 0)
        {
            page = page with { Running = [.. replica.ReadState(_ => group.Node.Entities?.CallsOf(replica).ListRunning(owner, limit)) ?? []] };
        }

        group.Replies.Served(token, QueryOutcome.Answered, page.Encode(), level: default, frontier: default, knownLagEntries: 0, proof: default);
        return null;
    }

    private RequestRefusal? TryHandle(Requester requester, in ClientRequest request, RequestToken token, ReplicaHandler handle)
    {
        if (node.Replicas.Find(request.Group) is not { } group)
        {
            return new RequestRefusal(ResponseOutcome.NoSuchGroup, "no replica of that group lives here");
        }

        if (request.Group == node.Options.Config.Group && request.Kind == RequestKind.Command && ConfigCommandIn(request.Operation) is { } order)
        {
            if (node.Catalog.ObjectionTo(order) is { } objection)
            {
                return new RequestRefusal(ResponseOutcome.BadRequest, objection)
                {
                    Result = Encoding.UTF8.GetBytes(objection),
                    Code = RefusalCode.NoDiskStorage,
                };
            }

            if (order is SetReplicas set && RefusalOf(set, group) is { } held)
            {
                return held;
            }

            node.Backups.MakeWayFor(order);
            if (order is CreateSpace or SplitShard && group.Leading is { IsStopped: false, KeepsState: true } config
                && FounderProbe.For(order, config.Machine<ConfigMachine>().State) is { } probe)
            {
                handle = OfferAfter(probe);
            }
        }

        if (group.Actor is not { IsStopped: false } replica)
        {
            return new RequestRefusal(ResponseOutcome.Unavailable, group.StoppedBecause ?? "the replica is being recovered");
        }

        group.Traffic.Reads += request.Kind == RequestKind.Read ? 1u : 0;
        return node.Levels.TryTake(replica, request, token, out RequestRefusal? refusal) ? refusal : handle(group, requester, request, token);
    }

    /// <summary>Only the leader knows the releases of the nodes, so no other replica may queue the command.</summary>
    private RequestRefusal? RefusalOf(SetReplicas command, HostedGroup config)
    {
        if (config.Leading is null)
        {
            LeaderHint leader = ReportDesk.LeaderKnownTo(config.Actor, node.Reporter);
            return new RequestRefusal(ResponseOutcome.NotLeader, "this node does not lead the config group") { Leader = leader };
        }

        ConfigObjection? objection = node.Control is { } control
            ? control.ObjectionTo(command)
            : new ConfigObjection($"{node.Id} leads the config group and takes no replicas: transfer the leadership");
        return objection switch
        {
            null => null,
            { MayPass: true } => new RequestRefusal(ResponseOutcome.Unavailable, objection.Reason),
            _ => new RequestRefusal(ResponseOutcome.BadRequest, objection.Reason) { Result = Encoding.UTF8.GetBytes(objection.Reason) },
        };
    }

    /// <summary>A refusal makes the sender try again, until the silent nodes are back or noted as absent.</summary>
    private ReplicaHandler OfferAfter(FounderProbe probe) => (group, requester, in request, token) =>
    {
        byte[] command = request.Operation.ToArray();
        probe.Ask(node, group.Id, obstacle =>
        {
            RequestRefusal? refusal = obstacle is null && group.Actor is { IsStopped: false }
                ? Offer(group, requester, new ClientRequest { Group = group.Id, Kind = RequestKind.Command, Operation = command }, token)
                : new RequestRefusal(ResponseOutcome.Unavailable, obstacle ?? "the replica is stopped");
            if (refusal is not null)
            {
                node.Writes.Refused(token, refusal.Outcome);
                Refuse(token, refusal);
            }
        });
        return null;
    };

    private void Refuse(RequestToken request, RequestRefusal refusal)
    {
        uint afterMs = RefusalTerms.RetryAfterMs(refusal);
        Respond(request, refusal.Outcome, refusal.Detail, refusal.Leader, afterMs, refusal.Result.Span, refusal.Code);
    }
}
