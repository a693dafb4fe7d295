using System.Collections.Concurrent;
using ActorPhysics.Client.Bft;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Routing;
using ActorPhysics.Client.Sessions;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Dialing;
using ActorPhysics.Wire.Frames;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>
/// The client's shared state and the moves of a request through it: accepted, numbered by its session, sent or parked until its route is
/// known, sent again, finished. One gate guards it all; what is done under the gate is short and never runs a caller's code.
/// </summary>
internal sealed class ClientCore : IAsyncDisposable
{
    private readonly CancellationTokenSource _closing = new();
    private readonly PendingRequestPool _pool;
    private readonly Dictionary<NodeAddress, NodeLink> _links = [];
    private readonly Dictionary<(GroupId, RouteKind), GroupRoute> _routes = [];
    private readonly Dictionary<GroupId, ClientSession> _sessions = [];
    private readonly List<GroupRoute> _hinted = [];
    private readonly RequestClock _clock;
    private readonly ProcessRun _run;
    private long _pendingBytes;

    public ClientCore(ClientOptions options)
    {
        Options = options;
        _run = new ProcessRun(Runtime.NextId());
        _pool = new PendingRequestPool(options.InlineContinuations, Failures);
        Pending = new PendingTable(options.MaxPendingRequests);
        Random = options.RandomSeed is { } seed ? new Random(seed) : new Random();
        Backoff = new Backoff(options.ShortestBackoff, options.LongestBackoff, Random.NextDouble);
        Responses = new ResponseRules(this);
        Spaces = new SpaceRouting(this);
        Fallbacks = new FallbackNodes(this);
        Cluster = options.Cluster;
        _clock = new RequestClock(this);
        foreach (NodeAddress address in options.Nodes)
        {
            _links.TryAdd(address, new NodeLink(this, address, isConfigured: true));
        }

        ClientMetrics.Publish();
    }

    /// <summary>Guards every member of this and of what hangs on it, unless it says otherwise.</summary>
    public Lock Gate { get; } = new();
    public ClientOptions Options { get; }
    public ClientRuntime Runtime => Options.Runtime;
    public PendingTable Pending { get; }
    public CallerFailures Failures { get; } = new();
    public ResponseRules Responses { get; }
    public SpaceRouting Spaces { get; }
    public FallbackNodes Fallbacks { get; }
    public Random Random { get; }
    public SearchPacer Pacer => field ??= new SearchPacer(Options.SearchSpacing);
    public Backoff Backoff { get; }

    /// <summary>Needs no gate.</summary>
    public ConcurrentDictionary<(string Space, NodeId Node), CausalRoute> CausalRoutes { get; } = [];

    public Transactions.GroupTime GroupTime => field ??= new Transactions.GroupTime(Options.Clock);

    /// <summary>Requests that wait for a moment, not for a node.</summary>
    public RequestList Postponed { get; } = new();

    /// <summary>Cancelled when the client closes. Needs no gate.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>The cluster that this client talks to, once it is known.</summary>
    public ClusterId Cluster { get; private set; }

    /// <summary>Needs no gate.</summary>
    public MonotonicTime Now => _clock.Now;

    public IEnumerable<NodeLink> Links => _links.Values;
    public IEnumerable<ClientSession> Sessions => _sessions.Values;

    /// <summary>Needs no gate.</summary>
    public PendingRequest Rent() => _pool.Rent();

    /// <summary>What this client says first on a connection. Needs no gate.</summary>
    public Hello OurHello()
    {
        string software = $"actorphysics-client {typeof(ClientCore).Assembly.GetName().Version}";
        lock (Gate)
        {
            return new Hello(VersionRange.Supported, Cluster, default, Options.Name, _run, software, FrameLimits.Default.MaxBodyBytes);
        }
    }

    /// <summary>Whether a node of that cluster belongs here; the first one decides when nobody has.</summary>
    public bool AcceptsCluster(ClusterId cluster)
    {
        Cluster = Cluster.IsKnown ? Cluster : cluster;
        return Cluster == cluster;
    }

    /// <summary>Called when a request has met a key that a transaction holds; on a thread of its own, without the gate.</summary>
    public Action? OnLock { get; set; }

    /// <summary>A request has met a key that a transaction holds.</summary>
    public void LockMet() => Runtime.Post(() => OnLock?.Invoke());

    /// <summary>The link to an address, made on first use; null when it is none of the user's and too many are known already.</summary>
    public NodeLink? LinkTo(NodeAddress address)
    {
        const int MostLinks = 256;
        if (!_links.TryGetValue(address, out NodeLink? link) && _links.Count < MostLinks)
        {
            link = new NodeLink(this, address, isConfigured: false);
            _links.Add(address, link);
        }

        return link;
    }

    /// <summary>Forgets an address that was only hinted at and leads nowhere.</summary>
    public void Forget(NodeLink link)
    {
        if (!link.IsConfigured && link.Connection is null)
        {
            _links.Remove(link.Address);
        }
    }

    public GroupRoute RouteTo(GroupId group, RouteKind kind)
    {
        if (!_routes.TryGetValue((group, kind), out GroupRoute? route))
        {
            route = new GroupRoute(group, kind);
            _routes.Add((group, kind), route);
        }

        return route;
    }

    /// <summary>Takes a request in and sets it on its way; the deadline and what is asked are filled in already. Call without the gate.</summary>
    /// <param name="request">The request; it is this client's from here on.</param>
    /// <param name="cancellation">The caller's; ends the wait, not what was sent.</param>
    /// <param name="isInternal">Housekeeping that others wait for is not counted against the caller's bounds.</param>
    /// <exception cref="OverloadedException">The client's bounds are reached.</exception>
    /// <exception cref="ObjectDisposedException">The client is closed.</exception>
    public ValueTask<Reply<ReadOnlyMemory<byte>>> Submit(PendingRequest request, CancellationToken cancellation, bool isInternal = false, string? traceParent = null)
    {
        cancellation.ThrowIfCancellationRequested();
        ValueTask<Reply<ReadOnlyMemory<byte>>> task = request.Task;
        if (cancellation.CanBeCanceled)
        {
            request.Cancellation = cancellation;
            request.Registration = cancellation.UnsafeRegister(Cancelled, request);
        }

        lock (Gate)
        {
            if (Refusal(request, isInternal) is { } refusal)
            {
                request.Registration.Unregister();
                Failures.Count(request, refusal);
                throw refusal;
            }

            // The registered callback may have run already and have found nothing to cancel; then this sees it.
            if (!cancellation.IsCancellationRequested)
            {
                _pendingBytes += request.Payload.Length;
                _clock.WakeBy(request.Deadline);
                request.StartMeasuring(traceParent);
                request.TriesLease = Options.PrefersLeases && request.IsStrongRead && (request.Space is not null || Options.MayUseLeaseOf(request.Group));
                request.IsBeingSubmitted = true;
                if (request.Space is null)
                {
                    request.Route = RouteTo(request.Group, request.RouteKind);
                    Place(request);
                }
                else
                {
                    Spaces.Place(request);
                }

                request.IsBeingSubmitted = false;
                if (!request.IsHeldBack)
                {
                    return task;
                }

                TimeSpan advised = request.Route!.Allowance.Advised;
                Remove(request);
                request.Fail(ClientMetrics.CountedOverload("the node is refusing most requests, so this one was not sent.", advised));
            }
            else
            {
                Pending.Remove(request);
                request.Fail(new OperationCanceledException(cancellation));
            }
        }

        request.Complete();
        return task;
    }

    /// <summary>Takes a request in that belongs to one connection: it is answered there or fails with it. Call without the gate.</summary>
    /// <exception cref="ObjectDisposedException">The client is closed.</exception>
    public ValueTask<Reply<ReadOnlyMemory<byte>>> SubmitTo(NodeConnection connection, PendingRequest request, bool isInternal = true)
    {
        ValueTask<Reply<ReadOnlyMemory<byte>>> task = request.Task;
        lock (Gate)
        {
            if (Refusal(request, isInternal) is { } refusal)
            {
                throw refusal;
            }

            if (!connection.IsClosed && connection.TrySend(request, Now))
            {
                _pendingBytes += request.Payload.Length;
                _clock.WakeBy(request.Deadline);
                return task;
            }

            Pending.Remove(request);
            request.Fail(new RequestRefusedException(ResponseOutcome.Unavailable, $"{connection.Link.Address} is not connected.") { WasNotSent = true });
        }

        request.Complete();
        return task;
    }

    /// <summary>Completes what was taken out under the gate. Call without it.</summary>
    public static void Complete(List<PendingRequest> completed)
    {
        foreach (PendingRequest request in completed)
        {
            request.Complete();
        }

        completed.Clear();
    }

    /// <summary>Numbers a command if its session can, then sends the request.</summary>
    public void Place(PendingRequest request)
    {
        if (!request.NeedsSequence)
        {
            Send(request);
            return;
        }

        ClientSession session = SessionWith(request.Group);
        if (IsHopeless(request, session) && HoldBack(request, request.Route!))
        {
            return;
        }

        request.Session = session;
        session.NeedsKeepAlive |= !request.IsPatient;
        session.Waiting.Add(request);
        Admit(session);
        if (session.State == SessionState.Closed)
        {
            session.BeginOpening();
            _ = new SessionOpening(this, session).RunAsync();
        }
    }

    /// <summary>Numbers waiting commands as far as the session's window reaches, and sends them.</summary>
    public void Admit(ClientSession session)
    {
        while (session.HasRoom && session.Waiting.Take() is { } request)
        {
            request.Sequence = session.NextSequence();
            session.LastUsed = Now;
            Send(request);
        }
    }

    /// <summary>
    /// Takes a command's number back, of which no sending can have had an effect: the session of another group will number it. The old number is over.
    /// </summary>
    public void Renumber(PendingRequest request)
    {
        if (request.Session is { } session && request.Sequence != default)
        {
            session.Finish(request.Sequence);
            Admit(session);
        }

        request.Session = null;
        request.Sequence = default;
        request.Attempts = 0;
    }

    /// <summary>Sends what was postponed; a request of a space goes where its key is believed to be by now.</summary>
    public void Resume(PendingRequest request)
    {
        if (request.Space is null)
        {
            Place(request);
        }
        else
        {
            Spaces.Place(request);
        }
    }

    /// <summary>Tries the request again after a pause.</summary>
    public void Postpone(PendingRequest request, TimeSpan pause)
    {
        request.Postponements++;
        request.NotBefore = Now + pause;
        Postponed.Add(request);
        _clock.WakeBy(request.NotBefore);
    }

    /// <summary>Something is due then.</summary>
    public void WakeBy(MonotonicTime due) => _clock.WakeBy(due);

    /// <summary>Looks for the route's node, unless somebody does already.</summary>
    /// <param name="route">The way that is not known, or doubted.</param>
    /// <param name="isDoubt">The known target is silent: it is kept until a newer leader is found.</param>
    public void StartSearch(GroupRoute route, bool isDoubt)
    {
        if (!route.Searching)
        {
            route.Searching = true;
            _ = new LeaderSearch(this, route, isDoubt).RunAsync();
        }
    }

    /// <summary>A search found the node to ask: everything that waits goes there, and so does what another node has left unanswered.</summary>
    public void Adopt(GroupRoute route, NodeLink target, LeaderEpoch epoch)
    {
        route.Found(target, epoch);
        foreach (NodeLink link in _links.Values)
        {
            if (link != target && link.Connection is { } connection)
            {
                Reroute(connection, route);
            }
        }

        while (route.Parked.Take() is { } request)
        {
            Send(request);
        }
    }

    /// <summary>Takes the request out of everything; the caller notes its outcome and completes it outside the gate.</summary>
    public void Remove(PendingRequest request)
    {
        request.List?.Remove(request);
        Pending.Remove(request);
        _pendingBytes -= request.Payload.Length;
        if (request.Session is { } session && request.Sequence != default)
        {
            session.Finish(request.Sequence);
            Admit(session);
        }
    }

    /// <summary>Ends the wait without an answer: unknown if it was sent and could take effect, else the given failure.</summary>
    public void GiveUp(PendingRequest request, UnknownCause cause, Exception otherwise)
    {
        bool isOpen = request.MayTakeEffect;
        string trouble = request.Trouble;
        Remove(request);
        request.Fail(isOpen ? new OutcomeUnknownException(cause, trouble, request.Cancellation) : otherwise);
    }

    /// <summary>The connection is of no use any more: its requests go other ways. Call without the gate.</summary>
    public void ConnectionLost(NodeConnection connection, string reason)
    {
        var completed = new List<PendingRequest>();
        lock (Gate)
        {
            if (!connection.MarkClosed())
            {
                return;
            }

            connection.Link.Lost(connection);
            Spaces.LostConnections++;
            foreach (GroupRoute route in _routes.Values)
            {
                route.Lost(connection.Link);
            }

            while ((connection.InFlight.Take() ?? connection.LongPolls.Take()) is { } request)
            {
                request.LastTrouble = reason;
                if (request.Route is not null)
                {
                    Send(request);
                    continue;
                }

                Remove(request);
                request.Fail(new RequestRefusedException(ResponseOutcome.Unavailable, reason));
                completed.Add(request);
            }
        }

        Complete(completed);
    }

    public async ValueTask DisposeAsync()
    {
        var completed = new List<PendingRequest>();
        List<NodeConnection> connections;
        lock (Gate)
        {
            if (_closing.IsCancellationRequested)
            {
                return;
            }

            _closing.Cancel();
            for (int slot = 0; slot < Pending.UsedSlots; slot++)
            {
                if (Pending[slot] is { } request)
                {
                    request.LastTrouble = "The client was closed.";
                    GiveUp(request, UnknownCause.ClientClosed, new ObjectDisposedException(nameof(ActorPhysicsClient)));
                    completed.Add(request);
                }
            }

            connections = [.. _links.Values.Select(link => link.Connection).OfType<NodeConnection>()];
        }

        Complete(completed);
        foreach (NodeConnection connection in connections)
        {
            connection.Close("The client was closed.");
        }

        await _clock.DisposeAsync().ConfigureAwait(false);
    }

    private Exception? Refusal(PendingRequest request, bool isInternal)
    {
        if (_closing.IsCancellationRequested)
        {
            return new ObjectDisposedException(nameof(ActorPhysicsClient));
        }

        if (request is { ReadLevel.Level: ConsistencyLevel.Causal, CausalSession: null })
        {
            return new InvalidOperationException($"A causal read needs a session: use the client that {nameof(ActorPhysicsClient.WithSession)} returns.");
        }

        if (!isInternal && _pendingBytes + request.Payload.Length > Options.MaxPendingBytes)
        {
            return ClientMetrics.CountedOverload($"{_pendingBytes} payload bytes are pending; the limit is {Options.MaxPendingBytes}.", TimeSpan.Zero);
        }

        return Pending.TryAdd(request, isInternal)
            ? null
            : ClientMetrics.CountedOverload($"{Pending.CallersCount} requests are pending; the limit is {Options.MaxPendingRequests}.", TimeSpan.Zero);
    }

    /// <summary>No node hosts the group any more: nobody will answer what was asked of it.</summary>
    public void ParkUnanswered(GroupRoute route)
    {
        foreach (NodeLink link in _links.Values)
        {
            if (link.Connection is { } connection)
            {
                route.Lost(link);
                foreach (PendingRequest request in connection.UnansweredOf(route))
                {
                    route.Parked.Add(request);
                }
            }
        }
    }

    private void Cancelled(object? state, CancellationToken cancellation)
    {
        var request = (PendingRequest)state!;
        lock (Gate)
        {
            // The object may serve another request by now. If that one has the same token it is cancelled rightly.
            if (request.Slot < 0 || request.Cancellation != cancellation)
            {
                return;
            }

            GiveUp(request, UnknownCause.Cancellation, new OperationCanceledException(cancellation));
        }

        request.Complete();
    }

    private Dictionary<GroupId, BftChannel> ByzantineGroups => field ??= Options.Credentials.ToDictionary(each => each.PublicKeys.Group, each => new BftChannel(this, each));

    /// <summary>The session for a group's commands; a new one when the last has expired.</summary>
    public ClientSession SessionWith(GroupId group)
    {
        if (!_sessions.TryGetValue(group, out ClientSession? session) || session.State == SessionState.Expired)
        {
            session = new ClientSession(group);
            _sessions[group] = session;
        }

        return session;
    }

    /// <summary>
    /// A group is gone from its space: what is kept for it is let go, unless something still waits for it. Commands that were numbered by its session keep the session.
    /// </summary>
    public void Retire(GroupId group)
    {
        if (_sessions.TryGetValue(group, out ClientSession? session) && session.Waiting.Count == 0)
        {
            _sessions.Remove(group);
        }

        foreach (RouteKind kind in (ReadOnlySpan<RouteKind>)[RouteKind.Leader, RouteKind.AnyReplica])
        {
            if (_routes.TryGetValue((group, kind), out GroupRoute? route) && route is { Searching: false, Parked.Count: 0, Backlog.Count: 0 })
            {
                _routes.Remove((group, kind));
            }
        }
    }

    /// <summary>
    /// The group has forgotten the session. What was sent under it may have taken effect and is refused; what never was moves to the next one.
    /// </summary>
    public void Expire(ClientSession session)
    {
        session.Expire();
        while (session.Waiting.Take() is { } waiting)
        {
            Place(waiting);
        }
    }

    /// <summary>Hands the request to its route's node, or parks it and sees to it that a node is searched for.</summary>
    public void Send(PendingRequest request)
    {
        if (request is { Attempts: 0, Session.State: SessionState.Expired, CommandKind: CommandKind.User })
        {
            // Numbered by a session that is gone, and never sent: the next session may number it anew.
            request.Sequence = default;
            Place(request);
            return;
        }

        if (ByzantineGroups.TryGetValue(request.Group, out BftChannel? channel))
        {
            channel.TrySend(request, Now);
            return;
        }

        GroupRoute route = request.Route!;
        if (route.Target?.Connection is { IsClosed: false } connection)
        {
            if (WaitsItsTurn(request) && ((route.Backlog.First ?? request) != request || !connection.HasWindowFor(route)))
            {
                request.LastTrouble = $"Earlier large requests to {connection.Link.Address} were still under way.";
                route.Backlog.Add(request);
                return;
            }

            MonotonicTime now = Now;
            if (IsUsers(request) && (connection.IsBehind || !route.Allowance.TryTake(now)) && HoldBack(request, route))
            {
                return;
            }

            if (!connection.TrySend(request, now))
            {
                Postpone(request, Options.ShortestBackoff);
            }

            return;
        }

        route.Parked.Add(request);
        StartSearch(route, isDoubt: false);
    }

    /// <summary>Sends the large requests that now have room, or parks them if the route has lost its node.</summary>
    public void SendBacklog(GroupRoute route)
    {
        while (route.Backlog.First is { } request && (route.Target?.Connection is not { IsClosed: false } connection || connection.HasWindowFor(route)))
        {
            Send(request);
        }
    }

    /// <summary>Room also comes free without an answer: when a request is given up, or takes another way.</summary>
    public void SendBacklogs()
    {
        foreach (GroupRoute route in _routes.Values.Where(route => route.Backlog.Count > 0).ToArray())
        {
            SendBacklog(route);
        }
    }

    /// <summary>
    /// Parks a request whose node has said who leads since then, if there is a connection with that one: nobody needs to search. It goes there with all others by
    /// <see cref="FollowHints"/>, when the rest of what the node said was heard.
    /// </summary>
    public bool TryAwaitHinted(PendingRequest request, GroupRoute route)
    {
        if (Hinted(route) is null)
        {
            return false;
        }

        route.Parked.Add(request);
        if (!_hinted.Contains(route))
        {
            _hinted.Add(route);
        }

        return true;
    }

    /// <summary>Retries a patient request later: its group may be about to be created.</summary>
    public void AwaitGroup(PendingRequest request)
    {
        request.LastTrouble = $"No node hosts {request.Group}.";
        Postpone(request, Options.LongestBackoff);
    }

    /// <summary>No leader was found, so the group's keys may have moved. Commands that still wait for a session with it need the new map too.</summary>
    public void DoubtOwner(GroupRoute route)
    {
        Spaces.Doubt(route.Parked);
        if (route.Target is null && _sessions.TryGetValue(route.Group, out ClientSession? session))
        {
            Spaces.Doubt(session.Waiting);
        }
    }

    public void FollowHints()
    {
        foreach (GroupRoute route in _hinted)
        {
            if (Hinted(route) is { } link)
            {
                Adopt(route, link, route.NewestEpoch);
            }
            else if (route.Target is null)
            {
                StartSearch(route, isDoubt: false);
            }
        }

        _hinted.Clear();
    }

    private NodeLink? Hinted(GroupRoute route) =>
        route is { Target: null, HintIsNews: true } && _links.TryGetValue(route.Hint!.Value, out NodeLink? link) && link.Connection is { IsClosed: false } ? link : null;

    /// <summary>The client's own requests and those that release locks never wait.</summary>
    private static bool WaitsItsTurn(PendingRequest request) =>
        request is { IsLarge: true, IsInternal: false } && (request.Kind != RequestKind.Command || request.CommandKind == CommandKind.User);

    /// <summary>Whether the request is throttled. The client's own requests, patient ones and those that release locks are always sent.</summary>
    private static bool IsUsers(PendingRequest request) =>
        request is { IsInternal: false, WaitsOutOverload: false }
        && (request.Kind == RequestKind.Read || (request.Kind == RequestKind.Command && request.CommandKind == CommandKind.User));

    /// <summary>
    /// Whether an overloaded node would not get the command anyway: it is held back before it has a number, or those that are would take the session's window from those
    /// that are sent.
    /// </summary>
    private bool IsHopeless(PendingRequest request, ClientSession session) =>
        IsUsers(request) && request.Route is { Target.Connection: { IsClosed: false } connection, Allowance: { IsLimited: true } allowance }
        && (connection.IsBehind || session is { State: SessionState.Open, HasRoom: false } || !allowance.IsThere(Now));

    /// <summary>Sends the request later, or never if its caller is still there to be told at once. False: it was tried often enough to be tried once more.</summary>
    private bool HoldBack(PendingRequest request, GroupRoute route)
    {
        if (request.OverloadRetries < Options.MaxOverloadRetries)
        {
            request.OverloadRetries++;
            Postpone(request, Backoff.Pause(request.OverloadRetries, route.Allowance.Advised));
            return true;
        }

        request.IsHeldBack = request.IsBeingSubmitted;
        return request.IsHeldBack;
    }

    private void Reroute(NodeConnection connection, GroupRoute route)
    {
        foreach (PendingRequest request in connection.UnansweredOf(route))
        {
            connection.InFlight.Remove(request);
            Send(request);
        }

        // A former leader may be silent. Its long polls time out now, and their readers go to the new one.
        for (PendingRequest? poll = route.Kind == RouteKind.Leader ? connection.LongPolls.First : null; poll is not null; poll = poll.Next)
        {
            if (poll.Group == route.Group)
            {
                poll.Deadline = Now;
                WakeBy(poll.Deadline);
            }
        }
    }
}
