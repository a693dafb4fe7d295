using System.Collections.Immutable;
using ActorPhysics.Client.Connections;
using ActorPhysics.Client.Control;
using ActorPhysics.Client.Requests;
using ActorPhysics.Client.Sessions;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Client.Transactions;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;
using ActorPhysics.Core.Transactions;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Client;

/// <summary>
/// A thread-safe client of a cluster. It finds each group's leader, shares one connection per node, and retries a request until its timeout. A
/// session makes each command apply once despite retries. An outcome that the client could not learn is reported as unknown, never as failed.
/// </summary>
/// <remarks>
/// Memory passed as a command or query must stay unchanged until the returned task has ended. A command's task ends in a reply or in
/// <see cref="OutcomeUnknownException"/>, <see cref="SessionExpiredException"/>, <see cref="RequestTimedOutException"/>,
/// <see cref="OverloadedException"/>, <see cref="RequestRefusedException"/> (all of them <see cref="RequestException"/>, which says whether
/// the command may have taken effect), or <see cref="OperationCanceledException"/> when it was cancelled before it was sent.
/// </remarks>
public sealed class ActorPhysicsClient : IAsyncDisposable
{
    private static readonly TimeSpan GoodbyePatience = TimeSpan.FromMilliseconds(500);

    private readonly ClientCore _core;
    private TransactionClient? _transactions;

    internal ActorPhysicsClient(ClientCore core)
    {
        _core = core;
        _transactions = TransactionsBy(new ClientTransactionCarrier(this));
    }

    private ActorPhysicsClient(ClientCore core, CausalSession session) => (_core, Session) = (core, session);

    internal ClientCore GetCore() => _core;

    /// <summary>A node owns this client and closes its core; <see cref="DisposeAsync"/> does nothing.</summary>
    internal bool IsOwnedByNode { get; init; }

    /// <summary>Transactions over many keys.</summary>
    public TransactionClient Transactions =>
        _transactions ?? LazyInitializer.EnsureInitialized(ref _transactions, () => new TransactionClient(new ClientTransactionCarrier(this), _core.Runtime));

    /// <summary>The session that all requests belong to; null unless this client came from <see cref="WithSession"/>.</summary>
    public CausalSession? Session { get; }

    /// <summary>
    /// Returns a view of this client whose reads, writes and transactions advance a causal session. It is cheap, shares this client's
    /// connections, and leaves them open when it is disposed.
    /// </summary>
    public ActorPhysicsClient WithSession(CausalSession session) => new(_core, session ?? throw new ArgumentNullException(nameof(session)));

    /// <summary>Returns the typed client of a group: <c>client.Machine(new Bank(), group)</c>.</summary>
    /// <param name="machine">A new instance, which only supplies the types.</param>
    /// <param name="codecs">Those that the machine was registered with; the default is JSON.</param>
    public MachineClient<TCommand, TResult, TQuery, TAnswer> Machine<TCommand, TResult, TQuery, TAnswer>(
        IMachineContract<TCommand, TResult, TQuery, TAnswer> machine, GroupId group, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null) =>
        new(this, group, codecs);

    /// <summary>Returns the typed client of a space: <c>client.MachineSpace(new Stock(), "stock")</c>.</summary>
    /// <param name="machine">A new instance, which only supplies the types and the keys.</param>
    /// <param name="codecs">Those that the machine was registered with; the default is JSON.</param>
    public MachineSpaceClient<TCommand, TResult, TQuery, TAnswer> MachineSpace<TCommand, TResult, TQuery, TAnswer>(
        IMachineContract<TCommand, TResult, TQuery, TAnswer> machine, string space, StateMachineCodecs<TCommand, TResult, TQuery, TAnswer>? codecs = null) =>
        new(this, MachineKeys<TCommand, TQuery>.Of(machine, space), codecs, isPatient: false);

    /// <summary>Connects to as many of the given nodes as answer; one is enough.</summary>
    /// <exception cref="ClusterUnreachableException">None answered.</exception>
    public static async Task<ActorPhysicsClient> ConnectAsync(ClientOptions options, CancellationToken cancellation = default)
    {
        ClientCore core = CreateCore(options);
        try
        {
            await ConnectToAnyAsync(core).WaitAsync(cancellation).ConfigureAwait(false);
            return new ActorPhysicsClient(core);
        }
        catch
        {
            await core.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Checks the options. The core connects when it is first used.</summary>
    internal static ClientCore CreateCore(ClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options = options.WithFiniteTimeouts();
        options.Validate();

        // Otherwise the first node to answer decides, and it may lie.
        return new ClientCore(
            options is { Cluster.IsKnown: false, Credentials: [var first, ..] } ? options with { Cluster = first.PublicKeys.ClusterId } : options);
    }

    /// <summary>Applies a command once, and replies with its result, its coordinate and the certificate of its commit.</summary>
    /// <param name="group">The group that applies it.</param>
    /// <param name="command">The state machine's command.</param>
    /// <param name="timeout">How long it may take, retries included; null for <see cref="ClientOptions.RequestTimeout"/>.</param>
    /// <param name="cancellation">Ends the wait; what was sent may still take effect.</param>
    public ValueTask<Reply<ReadOnlyMemory<byte>>> WriteAsync(
        GroupId group, ReadOnlyMemory<byte> command, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        return _core.Submit(Prepare(RequestKind.Command, group, command, timeout), cancellation);
    }

    /// <summary>
    /// Hands a command to any replica, which forwards it to the leader later. It needs no quorum, applies at most once and may be lost. An
    /// exception means that it had no effect.
    /// </summary>
    public Task<Reply<WeakWriteStatus>> WriteWeakAsync(GroupId group, ReadOnlyMemory<byte> command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        WeakWriteCalls.WriteAsync(this, Prepare(RequestKind.WeakWrite, group, command, timeout), cancellation);

    /// <summary>Asks what became of a weak write. For an applied one the reply has its coordinate and commit certificate.</summary>
    public Task<Reply<WeakWriteStatus>> FateAsync(WeakWriteTicket ticket, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        WeakWriteCalls.FateAsync(this, ticket, timeout ?? Options.RequestTimeout, cancellation);

    /// <summary>Answers a query at a level of consistency.</summary>
    /// <param name="group">The group that is asked.</param>
    /// <param name="query">The state machine's query.</param>
    /// <param name="level">How fresh the answer must be; strong unless said otherwise.</param>
    /// <param name="timeout">As for <see cref="WriteAsync"/>.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public ValueTask<Reply<ReadOnlyMemory<byte>>> ReadAsync(
        GroupId group, ReadOnlyMemory<byte> query, ReadLevel level = default, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        PendingRequest request = Prepare(RequestKind.Read, group, query, timeout);
        request.ReadLevel = level;
        return _core.Submit(request, cancellation);
    }

    /// <summary>
    /// Reads many groups at one moment, without locks (snapshot isolation). The moment is usually a tenth of a second ago, and earlier while a
    /// transaction is in doubt. It comes from the groups, whatever this process's clock says.
    /// </summary>
    /// <param name="read">
    /// Performs the reads, at the level that it is given. It is retried with another moment if a group cannot serve this one, so it should have no
    /// side effects.
    /// </param>
    /// <param name="notBefore">The earliest acceptable moment, such as <see cref="TransactionOutcome.Time"/>. The call may wait for it.</param>
    /// <param name="timeout">How long it may take altogether.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="SnapshotLostException">No moment was found for which all groups can answer.</exception>
    public Task<T> ReadSnapshotAsync<T>(
        Func<ReadLevel, Task<T>> read, LogTime notBefore = default, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(read);
        return new SnapshotRun(Options.Clock, timeout ?? Options.RequestTimeout).RunAsync(read, notBefore, _core.GroupTime, cancellation);
    }

    /// <summary>Transfers a group's leadership to another node, and waits for the result.</summary>
    public async Task TransferLeadershipAsync(GroupId group, NodeId target, TimeSpan? timeout = null, CancellationToken cancellation = default)
    {
        PendingRequest request = Prepare(RequestKind.TransferLeadership, group, default, timeout);
        request.TransferTarget = target;
        await _core.Submit(request, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns the status of every node, including those learned from other nodes. An unreachable node is reported with the reason.</summary>
    public async Task<ImmutableArray<NodeReport>> StatusAsync(bool withStateHash = false, CancellationToken cancellation = default) =>
        [.. await SurveyAsync(new StatusOperation(withStateHash), only: default, patience: null, cancellation).ConfigureAwait(false)];

    /// <summary>Closes the sessions and connections. Pending commands that were sent end with an unknown outcome.</summary>
    public async ValueTask DisposeAsync()
    {
        if (IsOwnedByNode)
        {
            return;
        }

        if (Session is not null)
        {
            await (_transactions?.CloseAsync(GoodbyePatience) ?? Task.CompletedTask).ConfigureAwait(false);
            return;
        }

        List<ClientSession> sessions;
        lock (_core.Gate)
        {
            sessions = [.. _core.Sessions.Where(session => session.State == SessionState.Open)];
        }

        if (!_core.Closing.IsCancellationRequested)
        {
            await Transactions.CloseAsync(GoodbyePatience).ConfigureAwait(false);
            await Task.WhenAll(sessions.Select(session => new SessionHousekeeping(_core, session).SendAsync(CommandKind.CloseSession, GoodbyePatience)))
                .ConfigureAwait(false);
        }

        await _core.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Transactions that release their locks early when a request of this client waits for one.</summary>
    internal TransactionClient TransactionsBy(ITransactionCarrier carrier)
    {
        var transactions = new TransactionClient(carrier, _core.Runtime);
        _core.OnLock += transactions.Hurry;
        return transactions;
    }

    internal PendingRequest Prepare(RequestKind kind, GroupId group, ReadOnlyMemory<byte> payload, TimeSpan? timeout)
    {
        if (payload.Length > _core.Options.MaxPayloadBytes)
        {
            ClientMetrics.Refused(ResponseOutcome.TooLarge);
            _core.Failures.Count(nameof(ResponseOutcome.TooLarge));
            throw new RequestRefusedException(
                ResponseOutcome.TooLarge, $"{payload.Length} bytes are more than this client sends ({_core.Options.MaxPayloadBytes}).");
        }

        PendingRequest request = _core.Rent();
        request.Kind = kind;
        request.Group = group;
        request.Payload = payload;
        request.CausalSession = Session;
        request.Deadline = _core.Now + TimeLimit.Finite(timeout ?? _core.Options.RequestTimeout);
        return request;
    }

    /// <summary>As <see cref="StatusAsync"/>, each node with a deadline of its own.</summary>
    internal Task<List<NodeReport>> SurveyAsync(TimeSpan patience, CancellationToken cancellation) => SurveyAsync(operation: default, only: default, patience, cancellation);

    /// <summary>
    /// A short wait keeps one silent node from delaying a survey, but a stall makes sound nodes miss it too. So if the answers do not suffice,
    /// the nodes are asked once more, and get the whole request timeout.
    /// </summary>
    internal async Task<List<NodeReport>> SurveyAsync(TimeSpan patience, Predicate<List<NodeReport>> suffice, CancellationToken cancellation)
    {
        List<NodeReport> reports = await SurveyAsync(patience, cancellation).ConfigureAwait(false);
        return suffice(reports) || reports.TrueForAll(report => report.Status is not null)
            ? reports
            : await SurveyAsync(Options.RequestTimeout, cancellation).ConfigureAwait(false);
    }

    internal async Task<List<NodeReport>> SurveyAsync(StatusOperation operation, GroupId only, TimeSpan? patience, CancellationToken cancellation)
    {
        var asked = new HashSet<NodeAddress>();
        var heard = new HashSet<NodeId>();
        var reports = new List<NodeReport>();
        List<NodeLink> next;
        lock (_core.Gate)
        {
            next = [.. _core.Links];
        }

        while (next.Count > 0)
        {
            asked.UnionWith(next.Select(link => link.Address));
            NodeReport[] answers = await Task.WhenAll(next.Select(link => AskAsync(link, operation, only, patience))).WaitAsync(cancellation).ConfigureAwait(false);
            reports.AddRange(answers.Where(report => report.Status is null || heard.Add(report.Status.Node)));
            next = heard.Count == 0
                ? LinksTo([.. _core.Fallbacks.Addresses.Select(address => address.ToString())], asked)
                : LinksTo([.. answers.SelectMany(report => report.Status?.Nodes ?? []).Where(node => !heard.Contains(node.Node)).Select(node => node.Address)], asked);
        }

        return reports;
    }

    private List<NodeLink> LinksTo(IReadOnlyList<string> addresses, HashSet<NodeAddress> except)
    {
        var links = new List<NodeLink>();
        lock (_core.Gate)
        {
            foreach (string text in addresses)
            {
                if (NodeAddress.TryParse(text, out NodeAddress? address) && except.Add(address.Value) && _core.LinkTo(address.Value) is { } link)
                {
                    links.Add(link);
                }
            }
        }

        return links;
    }

    /// <summary>Applies a command to whichever group owns the key.</summary>
    internal ValueTask<Reply<ReadOnlyMemory<byte>>> WriteKeyAsync(
        SpaceRoute space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> command, TimeSpan? timeout, CancellationToken cancellation)
    {
        PendingRequest request = Prepare(RequestKind.Command, default, command, timeout);
        request.Space = space;
        request.Key = key;
        return _core.Submit(request, cancellation);
    }

    /// <summary>Asks whichever group owns the key.</summary>
    internal ValueTask<Reply<ReadOnlyMemory<byte>>> ReadKeyAsync(
        SpaceRoute space, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> query, ReadLevel level, TimeSpan? timeout, CancellationToken cancellation)
    {
        PendingRequest request = Prepare(RequestKind.Read, default, query, timeout);
        request.Space = space;
        request.Key = key;
        request.ReadLevel = level;
        return _core.Submit(request, cancellation);
    }

    /// <summary>Asks a group about all keys of a range, on condition that it owns exactly that one.</summary>
    internal ValueTask<Reply<ReadOnlyMemory<byte>>> ReadShardAsync(
        GroupId group, ReadOnlyMemory<byte> scope, ReadOnlyMemory<byte> query, ReadLevel level, TimeSpan timeout, bool waitsOutOverload,
        CancellationToken cancellation)
    {
        PendingRequest request = Prepare(RequestKind.Read, group, query, timeout);
        request.Scope = scope;
        request.WaitsOutOverload = waitsOutOverload;
        request.ReadLevel = level;
        return _core.Submit(request, cancellation);
    }

    /// <summary>Prepares a request for a key of a space or, if the anchor names no space, for its group.</summary>
    internal PendingRequest PrepareFor(PartAnchor anchor, RequestKind kind, ReadOnlyMemory<byte> payload, TimeSpan? timeout, bool isPatient)
    {
        PendingRequest request = Prepare(kind, anchor.Space.Length == 0 ? anchor.Group : default, payload, timeout);
        request.IsPatient = isPatient;
        if (anchor.Space.Length > 0)
        {
            request.Space = RouteTo(anchor.Space);
            request.Key = anchor.Key.Bytes.ToArray();
        }

        return request;
    }

    internal SpaceRoute RouteTo(string space)
    {
        ArgumentException.ThrowIfNullOrEmpty(space);
        lock (_core.Gate)
        {
            return _core.Spaces.RouteTo(space);
        }
    }

    /// <summary>The space's map: the one that is known, or, where <paramref name="isFresh"/>, one that is read from now on.</summary>
    internal async Task<ShardMap> MapOfAsync(SpaceRoute space, bool isFresh, TimeSpan timeout, CancellationToken cancellation, bool isPatient = false)
    {
        var wish = new MapWish(_core.Runtime, isPatient);
        lock (_core.Gate)
        {
            ObjectDisposedException.ThrowIf(_core.Closing.IsCancellationRequested, this);
            if (!isFresh && space.Cache.Map is { } known)
            {
                return known;
            }

            space.Wishes.Add(wish);
            _core.Spaces.StartReading(space);
        }

        try
        {
            return await wish.Task.WaitAsync(TimeLimit.ForTimer(timeout), _core.Options.Clock, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new RequestTimedOutException($"The shard map of '{space.Name}' could not be read. {space.LastTrouble}".TrimEnd());
        }
        finally
        {
            lock (_core.Gate)
            {
                space.Wishes.Remove(wish);
            }
        }
    }

    /// <summary>Sends a change of its members to the group's leader.</summary>
    internal async Task ChangeMembershipAsync(GroupId group, ChangeMembershipOperation change, TimeSpan timeout, CancellationToken cancellation)
    {
        byte[] operation = ProtoEncoding.ToArray<ChangeMembershipOperation.Encoder, ChangeMembershipOperation>(change);
        await _core.Submit(Prepare(RequestKind.ChangeMembership, group, operation, timeout), cancellation).ConfigureAwait(false);
    }

    /// <summary>Sends an order to one node.</summary>
    /// <returns>What the node says to it; empty for most orders.</returns>
    /// <exception cref="DialException">The node cannot be reached.</exception>
    internal Task<ReadOnlyMemory<byte>> OrderAsync(NodeAddress node, RequestKind kind, GroupId group, byte[] operation, TimeSpan timeout, CancellationToken cancellation) =>
        OrderAsync(node, Prepare(kind, group, operation, timeout), cancellation);

    internal async Task<ReadOnlyMemory<byte>> OrderAsync(NodeAddress node, PendingRequest request, CancellationToken cancellation)
    {
        NodeLink link;
        lock (_core.Gate)
        {
            link = _core.LinkTo(node) ?? throw new DialException($"{node}: too many nodes are known already.");
        }

        NodeConnection connection = await link.ConnectAsync().WaitAsync(cancellation).ConfigureAwait(false);
        Reply<ReadOnlyMemory<byte>> reply = await _core.SubmitTo(connection, request).AsTask().WaitAsync(cancellation).ConfigureAwait(false);
        return reply.Result;
    }

    /// <summary>Applies a command that is not for the state machine, at a node that leads the group; it must be harmless when repeated.</summary>
    /// <returns>Its result.</returns>
    /// <exception cref="DialException">The node cannot be reached.</exception>
    internal async Task<ReadOnlyMemory<byte>> OrderAsync(NodeAddress node, GroupId group, CommandKind kind, byte[] payload, CancellationToken cancellation)
    {
        PendingRequest request = Prepare(RequestKind.Command, group, payload, timeout: null);
        request.CommandKind = kind;
        return await OrderAsync(node, request, cancellation).ConfigureAwait(false);
    }

    /// <summary>Has the config group decide.</summary>
    internal Task<ConfigResult> DecideAsync(ConfigCommand command, TimeSpan timeout, CancellationToken cancellation) =>
        ConfigGroupAccess.DecideAsync(_core, command, timeout, cancellation);

    /// <summary>Asks the config group, by a linearizable read.</summary>
    internal async Task<TAnswer> AskAsync<TAnswer>(ConfigQuery query, TimeSpan timeout, CancellationToken cancellation)
        where TAnswer : ConfigAnswer
    {
        ConfigAnswer answer = await ConfigGroupAccess.AskAsync(_core, query, ReadLevel.Strong, timeout, cancellation).ConfigureAwait(false);
        return answer as TAnswer ?? throw new ReplyUnreadableException($"expected {typeof(TAnswer).Name}.", default);
    }

    internal ClientOptions Options => _core.Options;

    private async Task<NodeReport> AskAsync(NodeLink link, StatusOperation operation, GroupId only, TimeSpan? patience)
    {
        try
        {
            NodeConnection connection = await link.ConnectAsync().ConfigureAwait(false);
            PendingRequest request = Prepare(RequestKind.Status, only, default, patience);
            request.StatusOperation = operation;
            Reply<ReadOnlyMemory<byte>> reply = await _core.SubmitTo(connection, request).ConfigureAwait(false);
            return NodeStatus.TryRead(reply.Result.Span, out NodeStatus? status)
                ? new NodeReport(link.Address, status, string.Empty)
                : new NodeReport(link.Address, null, "The node's status is malformed.");
        }
        catch (Exception trouble) when (trouble is DialException or RequestException)
        {
            return new NodeReport(link.Address, null, trouble.Message);
        }
    }

    private static async Task ConnectToAnyAsync(ClientCore core)
    {
        List<Task<NodeConnection>> open;
        lock (core.Gate)
        {
            open = [.. core.Links.Select(link => link.ConnectAsync())];
        }

        var troubles = new List<string>();
        while (open.Count > 0)
        {
            Task<NodeConnection> first = await Task.WhenAny(open).ConfigureAwait(false);
            open.Remove(first);
            try
            {
                await first.ConfigureAwait(false);
                _ = Task.WhenAll(open).ContinueWith(rest => rest.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
                return;
            }
            catch (DialException trouble)
            {
                troubles.Add(trouble.Message);
            }
        }

        troubles.AddRange(core.Options.Credentials.Take(1).Select(each => $"The public keys are those of cluster '{each.PublicKeys.Cluster}'."));
        throw new ClusterUnreachableException($"No node answered. {string.Join(" ", troubles)}");
    }
}

/// <summary>One node's status, or why there is none.</summary>
/// <param name="Address">The node that was asked.</param>
/// <param name="Status">Its answer; null when it gave none.</param>
/// <param name="Trouble">Why it gave none; empty when it did.</param>
public sealed record NodeReport(NodeAddress Address, NodeStatus? Status, string Trouble);
