using ActorPhysics.Akka.Configuration;
using ActorPhysics.Akka.Loops;
using ActorPhysics.Akka.Messages;
using ActorPhysics.Client;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Wire.Bft;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Requests;
using Akka.Actor;

namespace ActorPhysics.Akka.Clients;

/// <summary>An actor system's client: the shared client core over Akka messages, and the translation of operations and replies. Thread-safe.</summary>
internal sealed class SystemClient
{
    public const int MaxPendingRequests = 256 * 1024;
    public const long MaxPendingBytes = 512L * 1024 * 1024;
    public const string GroupIsFull = "too many operations are pending for this group";

    private readonly ExtendedActorSystem _system;
    private readonly PhysicsSettings _settings;
    private readonly IActorRef _ownNode;
    private readonly PendingLimits _limits = new();

    // Guarded by the core's gate.
    private readonly Dictionary<NodeAddress, ClientDetour> _detours = [];

    public SystemClient(ExtendedActorSystem system, PhysicsSettings settings, IActorRef ownNode, TimeProvider clock)
    {
        (_system, _settings, _ownNode) = (system, settings, ownNode);
        Frame = new FrameLimit(system);
        var options = new ClientOptions
        {
            Nodes = [.. settings.Nodes.Select(AddressOf)],
            NearestNode = settings.Nodes.Where(node => node.Node == settings.Node).Select(node => (NodeAddress?)AddressOf(node)).FirstOrDefault(),
            Cluster = GroupPlan.ClusterOf(settings.Options.Cluster),
            ConfigGroup = settings.ConfigGroup,
            Credentials =
            [
                .. settings.Options.Groups.Where(group => group is { IsByzantine: true, ClientKey: not null })
                    .Select(group => new GroupCredentials(GroupKeys.Load(group.PublicKeys!), SigningKey.Load(group.ClientKey!))),
            ],
            Clock = clock,
            AttemptTimeout = TimeSpan.FromSeconds(2),
            MaxPendingRequests = MaxPendingRequests,
            MaxPendingBytes = MaxPendingBytes,
            MaxPayloadBytes = (int)MaxPendingBytes,
            PrefersLeases = settings.Options.Protocol.Lease is { Enabled: true, ForStrongReads: true },
            Dialer = Dial,
            SearchSpacing = TimeSpan.FromMilliseconds(10),
        };
        Client = new ActorPhysicsClient(new ClientCore(options)) { IsOwnedByNode = true };
    }

    public ActorPhysicsClient Client { get; }

    public FrameLimit Frame { get; }

    public static void RefuseAsOverloaded(IActorRef asker, string detail, IActorRef self) => asker.Tell(Overloaded(detail), self);

    /// <summary>Runs an operation and tells <paramref name="asker"/> exactly one <see cref="OperationReply"/>.</summary>
    /// <param name="target">A key of a space, or a group.</param>
    public async Task ServeAsync(PartAnchor target, GroupOperation operation, IActorRef asker, IActorRef self) =>
        Reply(asker, await RunAsync(target, operation).ConfigureAwait(false), self);

    /// <summary>Never throws. The caller may continue on the node's thread, and must not block it.</summary>
    public async ValueTask<OperationReply> RunAsync(PartAnchor target, GroupOperation operation)
    {
        // Operations that wait for a shard map count as one group.
        GroupId group = target.Group == default && target.Space.Length > 0 ? OwnerOf(target.Space, target.Key).GetValueOrDefault() : target.Group;
        if (!_limits.TryAdd(group, operation.Payload.Length))
        {
            return Overloaded(GroupIsFull);
        }

        OperationReply reply;
        CausalSession? session = operation is { Token: not null } or GroupRead { Level: ConsistencyLevel.Causal } ? new CausalSession(operation.Token) : null;
        try
        {
            reply = ReplyOf(await SubmitAsync(target, operation, session).ConfigureAwait(false), operation);
        }
        catch (Exception failure)
        {
            reply = ReplyOf(failure, operation);
        }

        _limits.Remove(group, operation.Payload.Length);
        return session is null ? reply : reply with { Token = session.Token };
    }

    /// <summary>Tells a reply, without its result if that would not reach the asker.</summary>
    public void Reply(IActorRef asker, OperationReply reply, IActorRef self)
    {
        int bytes = reply.Result.Length + reply.Proof.Length + (reply.Token?.Bytes.Length ?? 0);
        if (!Frame.Fits(asker, bytes))
        {
            ClientMetrics.Refused(ResponseOutcome.ResultTooLarge);
            reply = new OperationReply(reply.IsDone ? ResponseOutcome.ResultTooLarge : reply.Outcome, reply.MayHaveTakenEffect) { Detail = Frame.Refusal(bytes), Token = reply.Token };
        }

        asker.Tell(reply, self);
    }

    /// <summary>The group that owns a key by the cached shard map; null while there is no map.</summary>
    public GroupId? OwnerOf(string space, SpaceKey key)
    {
        lock (Client.GetCore().Gate)
        {
            return Client.GetCore().Spaces.RouteTo(space).Cache.Find(key.Bytes);
        }
    }

    /// <summary>Reads the shard map again soon.</summary>
    public void RefreshMap(string space)
    {
        SpaceRouting spaces = Client.GetCore().Spaces;
        lock (Client.GetCore().Gate)
        {
            spaces.RenewLater(spaces.RouteTo(space));
        }
    }

    private static OperationReply Overloaded(string detail)
    {
        ClientMetrics.Refused(ResponseOutcome.Overloaded);
        return new OperationReply(ResponseOutcome.Overloaded, MayHaveTakenEffect: false) { Detail = detail };
    }

    private ValueTask<Reply<ReadOnlyMemory<byte>>> SubmitAsync(PartAnchor target, GroupOperation operation, CausalSession? session) => operation switch
    {
        WeakWrite => EncodeAsync(WeakWriteCalls.WriteAsync(Client, RequestOf(target, operation, session), CancellationToken.None)),
        AskFate ask => EncodeAsync(Client.FateAsync(ask.Ticket, ask.Patience)),
        _ => Client.GetCore().Submit(RequestOf(target, operation, session), CancellationToken.None, traceParent: operation.TraceParent),
    };

    private static async ValueTask<Reply<ReadOnlyMemory<byte>>> EncodeAsync(Task<Reply<WeakWriteStatus>> call)
    {
        Reply<WeakWriteStatus> reply = await call.ConfigureAwait(false);
        return reply.With<ReadOnlyMemory<byte>>(reply.Result.Encode());
    }

    private PendingRequest RequestOf(PartAnchor target, GroupOperation operation, CausalSession? session)
    {
        RequestKind kind = operation switch
        {
            StrongWrite or GroupOrder => RequestKind.Command,
            WeakWrite => RequestKind.WeakWrite,
            GroupRead => RequestKind.Read,
            OutboxRead => RequestKind.ReadOutbox,
            _ => throw new RequestRefusedException(ResponseOutcome.BadRequest, $"no request carries {operation.GetType().Name}"),
        };
        PendingRequest request = Client.PrepareFor(target, kind, operation.Payload, operation.Patience, isPatient: true);
        request.CommandKind = operation is GroupOrder order ? order.Kind : CommandKind.User;
        request.ReadLevel = operation is GroupRead read ? read.ReadLevel : default;
        request.CausalSession = session;
        request.ContinueInline();
        return request;
    }

    private static OperationReply ReplyOf(in Reply<ReadOnlyMemory<byte>> reply, GroupOperation operation) => new(ResponseOutcome.Ok, operation.IsWrite)
    {
        Result = reply.Result,
        Coordinate = reply.Coordinate,
        Ordinal = reply.Ordinal,
        Frontier = reply.Frontier,
        Level = reply.Level,
        Proof = reply.EncodedProof,
        KnownLagEntries = reply.KnownLagEntries,
        ProofAge = reply.ProofAge,
    };

    private static OperationReply ReplyOf(Exception failure, GroupOperation operation)
    {
        var refusal = failure as RequestRefusedException;
        ResponseOutcome outcome = refusal?.Outcome ?? failure switch
        {
            ObjectDisposedException or OutcomeUnknownException { Cause: UnknownCause.ClientClosed } => ResponseOutcome.Unavailable,
            RequestTimedOutException => ResponseOutcome.TimedOut,
            OverloadedException => ResponseOutcome.Overloaded,
            SessionExpiredException => ResponseOutcome.SessionExpired,
            SnapshotLostException => ResponseOutcome.TooStale,
            _ => ResponseOutcome.Unknown,
        };
        bool hadNoEffect = failure is ObjectDisposedException or RequestException { MayHaveTakenEffect: false };
        return ReplyOf(refusal?.Reply ?? default, operation) with
        {
            Outcome = outcome,
            MayHaveTakenEffect = operation.IsWrite && !hadNoEffect,
            Detail = refusal?.Reason ?? failure.Message,
        };
    }

    // A single node without remoting needs no usable address.
    private static NodeAddress AddressOf(ClusterNodeStatus node) => NodeAddress.TryParse(node.Address, out NodeAddress? address) ? address.Value : new NodeAddress(node.Name, 0);

    private Task<NodeConnection> Dial(ClientCore core, NodeLink link)
    {
        if (!_detours.TryGetValue(link.Address, out ClientDetour? detour))
        {
            try
            {
                // Request ids start again with every client. The random name keeps responses for an earlier system at this address away.
                ulong linkId = core.Runtime.NextId();
                IActorRef linkActor = _system.SystemActorOf(Props.Create<LinkActor>(_ownNode).WithDispatcher(PhysicsDispatcher.Id), LinkActor.NameOf(linkId));
                _detours.Add(link.Address, detour = new ClientDetour(link.Address, _ownNode, linkActor, linkId));
            }
            catch (InvalidOperationException terminating)
            {
                return Task.FromException<NodeConnection>(new DialException($"{link.Address}: {terminating.Message}", terminating));
            }
        }

        NodeId id = _settings.Nodes.FirstOrDefault(node => AddressOf(node) == link.Address).Node;
        IActorRef node = id == _settings.Node
            ? _ownNode
            : _system.Provider.ResolveActorRef($"{_system.Provider.DefaultAddress.Protocol}://{_system.Name}@{link.Address}/user/{PhysicsNode.ActorName}");
        return Task.FromResult(link.Attach(new ActorConnection(core, link, node, detour, Frame, _settings.Cluster) { Node = id }));
    }
}
