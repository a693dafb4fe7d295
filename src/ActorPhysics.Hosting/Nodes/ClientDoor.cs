using System.Text;
using ActorPhysics.Actors.Replicas;
using ActorPhysics.Actors.Requests;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Transport;
using ActorPhysics.Protocol.Line.Effects;
using ActorPhysics.Protocol.Line.Inputs;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Hosting.Nodes;

/// <summary>Where the requests of clients and of other nodes come in and their answers go out. It routes, checks and bounds; it decides nothing about the history. On the loop.</summary>
internal sealed class ClientDoor : IClientHost, IRequestReplies
{
    /// <summary>Tokens of this source belong to the node itself.</summary>
    public const ulong NodeSource = 0;

    private const uint OverloadedRetryMs = 25;
    private const uint NoLeaderRetryMs = 50;

    private readonly Dictionary<ulong, Asker> _askers = [];
    private readonly NodeOptions _options;
    private readonly IReadOnlyDictionary<GroupId, HostedGroup> _groups;
    private readonly NodeMetrics _metrics;
    private readonly NodeDirectory _directory;
    private readonly ReplicaRequests _requests;
    private ulong _nextAsker = NodeSource + 1;

    public ClientDoor(NodeOptions options, IReadOnlyDictionary<GroupId, HostedGroup> groups, NodeDirectory directory, NodeMetrics metrics)
    {
        _options = options;
        _groups = groups;
        _directory = directory;
        _metrics = metrics;
        _requests = new ReplicaRequests(options.Limits.MaxCommandBytes, directory.Knows);
    }

    /// <summary>Answers status requests; set once the node is whole.</summary>
    public required StatusDesk Status { get; init; }

    /// <summary>Hears how transfers that the node itself asked for ended.</summary>
    public required Action<RequestToken> NodeRequestEnded { get; init; }

    /// <summary>Whether what a client's connection proved allows it to speak for a node.</summary>
    public required Func<Connection, NodeId, bool> Proves { get; init; }

    /// <summary>Takes what is asked of the node itself; set before anybody is heard.</summary>
    public NodeOrders Orders { get; set; } = null!;

    public void ClientConnected(Connection connection, Hello hello, ProtocolVersion version) =>
        connection.Handler = Admit(id => new ClientConnection(id, connection, this));

    /// <summary>Takes somebody in who will ask.</summary>
    /// <param name="make">Makes him, under the id that is his.</param>
    public TAsker Admit<TAsker>(Func<ulong, TAsker> make)
        where TAsker : Asker
    {
        TAsker asker = make(_nextAsker++);
        _askers.Add(asker.Id, asker);
        return asker;
    }

    public void Forget(Asker asker) => _askers.Remove(asker.Id);

    public void Accept(Asker client, in ClientRequest request)
    {
        if (client.Pending >= _options.Limits.MaxPendingRequestsPerConnection)
        {
            Overloaded(client, request.RequestId, "too many requests of this connection are under way");
            return;
        }

        switch (request.Kind)
        {
            case RequestKind.Status:
                AcceptStatus(client, request);
                return;
            case var kind when NodeOrders.AreOfKind(kind):
                Orders.Accept(client, request);
                return;
            default:
                break;
        }

        if (!_groups.TryGetValue(request.Group, out HostedGroup? group))
        {
            Refuse(client, request.RequestId, ResponseOutcome.NoSuchGroup, "no replica of that group lives here");
            return;
        }

        if (request.Kind == RequestKind.ReadOutbox && OutboxCodec.TryDecodeQuery(request.Operation, out int most))
        {
            client.Respond(new ClientResponse { RequestId = request.RequestId, Result = OutboxPage.Of(group.Actor.Outbox, most).Encode() });
        }
        else if (_requests.Offer(group.Actor, request, new RequestToken(client.Id, request.RequestId.Value), isNode: client.Node != default) is { } refusal)
        {
            Refuse(client, request.RequestId, group, refusal);
        }
        else
        {
            client.Pending++;
        }
    }

    public void Applied(RequestToken request, in AppliedCommand outcome, Coordinate frontier, ReadOnlyMemory<byte> proof)
    {
        if (!TryEnd(request, out Asker? client))
        {
            return;
        }

        client.Respond(ResponseOutcomes.Answer(new RequestId(request.Request), outcome, frontier), proof);
    }

    public void Served(
        RequestToken request, QueryOutcome outcome, ReadOnlySpan<byte> answer, ConsistencyLevel level, Coordinate frontier, ulong knownLagEntries, ReadOnlyMemory<byte> proof)
    {
        if (!TryEnd(request, out Asker? client))
        {
            return;
        }

        client.Respond(ResponseOutcomes.Answer(new RequestId(request.Request), outcome, answer, level, frontier, knownLagEntries), proof);
    }

    public void Refused(RequestToken request, Refusal refusal, LeaderHint leader, string? detail)
    {
        _metrics.RequestRefused(refusal);
        if (request.Source == NodeSource)
        {
            NodeRequestEnded(request);
            return;
        }

        if (TryEnd(request, out Asker? client))
        {
            Respond(client, new RequestId(request.Request), refusal, leader, detail);
        }
    }

    public void MembershipChanged(RequestToken request, Coordinate coordinate, GroupConfiguration configuration)
    {
        if (TryEnd(request, out Asker? client))
        {
            client.Respond(new ClientResponse { RequestId = new RequestId(request.Request), Coordinate = coordinate, Frontier = coordinate });
        }
    }

    public void TransferCompleted(RequestToken request, LeaderHint leader)
    {
        if (request.Source == NodeSource)
        {
            NodeRequestEnded(request);
        }
        else if (TryEnd(request, out Asker? client))
        {
            client.Respond(new ClientResponse { RequestId = new RequestId(request.Request), LeaderNode = leader.Node, LeaderAddress = AddressOf(leader.Node), LeaderEpoch = leader.Epoch });
        }
    }

    private void AcceptStatus(Asker client, in ClientRequest request)
    {
        if (!StatusOperation.TryRead(request.Operation, out StatusOperation operation))
        {
            Refuse(client, request.RequestId, ResponseOutcome.BadRequest, "the status request is malformed");
            return;
        }

        client.Pending++;
        ulong id = client.Id;
        RequestId requestId = request.RequestId;
        Status.Answer(request.Group, operation.WithStateHash, encoded =>
        {
            if (TryEnd(new RequestToken(id, requestId.Value), out Asker? asker))
            {
                asker.Respond(new ClientResponse { RequestId = requestId, Result = encoded.Span });
            }
        });
    }

    private void Refuse(Asker client, RequestId request, HostedGroup group, RequestRefusal refusal)
    {
        if (refusal.Outcome == ResponseOutcome.Overloaded)
        {
            Overloaded(client, request, refusal.Detail);
            return;
        }

        client.Respond(new ClientResponse
        {
            RequestId = request,
            Outcome = refusal.Outcome,
            Result = refusal.Result.Span,
            RetryAfterMs = refusal.Outcome == ResponseOutcome.Unavailable ? NoLeaderRetryMs : 0,
            LeaderNode = refusal.Leader.Node,
            LeaderAddress = AddressOf(refusal.Leader.Node),
            LeaderEpoch = refusal.Leader.Epoch,
            Detail = Encoding.UTF8.GetBytes(group.StoppedBecause ?? refusal.Detail),
        });
    }

    internal void Respond(Asker client, RequestId request, Refusal refusal, LeaderHint leader, string? exactly)
    {
        (uint retryAfterMs, string detail) = refusal switch
        {
            Refusal.NotLeader => (leader.Node == default ? NoLeaderRetryMs : 0, "this replica does not lead"),
            Refusal.Overloaded => (OverloadedRetryMs, "too much is uncommitted"),
            Refusal.OutcomeUnknown => (NoLeaderRetryMs, "the leader was deposed before the command was committed; it may commit still"),
            Refusal.NoLease => (NoLeaderRetryMs, "the leader holds no lease"),
            Refusal.TransferFailed => (0u, "leadership was not handed over: the target is no voter, or it did not take over in time"),
            Refusal.ConfigurationConflict => (0u, exactly ?? "the group's configuration is another one"),
            Refusal.BadMembership => (0u, exactly ?? "the group cannot be configured like that"),
            _ => (NoLeaderRetryMs, exactly ?? "leadership could not be confirmed, or the replica is not in service"),
        };
        client.Respond(new ClientResponse
        {
            RequestId = request,
            Outcome = ResponseOutcomes.Of(refusal),
            RetryAfterMs = retryAfterMs,
            LeaderNode = leader.Node,
            LeaderAddress = AddressOf(leader.Node),
            LeaderEpoch = leader.Epoch,
            Detail = Encoding.UTF8.GetBytes(detail),
        });
    }

    private void Overloaded(Asker client, RequestId request, string detail)
    {
        _metrics.RequestRefused(Refusal.Overloaded);
        client.Respond(new ClientResponse
        {
            RequestId = request,
            Outcome = ResponseOutcome.Overloaded,
            RetryAfterMs = OverloadedRetryMs,
            Detail = Encoding.UTF8.GetBytes(detail),
        });
    }

    /// <summary>An answer that consists of its outcome.</summary>
    internal static void Refuse(Asker client, RequestId request, ResponseOutcome outcome, string detail) =>
        client.Respond(new ClientResponse { RequestId = request, Outcome = outcome, Detail = Encoding.UTF8.GetBytes(detail) });

    internal bool TryEnd(RequestToken request, [System.Diagnostics.CodeAnalysis.NotNullWhen(true)] out Asker? client)
    {
        bool known = _askers.TryGetValue(request.Source, out client);
        if (known)
        {
            client!.Pending--;
        }

        return known;
    }

    private ReadOnlySpan<byte> AddressOf(NodeId node) => _directory.AddressOf(node);
}
