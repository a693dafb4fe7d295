using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Membership;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Crashes;
using ActorPhysics.Entities.Events;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Migration;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>Calls, finds and watches a cluster's entities. Each node has one. Thread-safe. See docs/guide/entities.md.</summary>
public sealed class EntityClient
{
    /// <summary>Creates a client in a process that is no node. Keep it as long as the connection.</summary>
    /// <param name="register">Calls <see cref="EntityRegistration.AddEntity{TEntity}"/> as the nodes do.</param>
    /// <param name="services">Where each <see cref="IEntityReadFilter"/> is registered. All handlers run on the
    /// nodes.</param>
    public EntityClient(ActorPhysicsClient client, Action<StateMachineRegistry> register, IServiceProvider? services = null)
        : this(client ?? throw new ArgumentNullException(nameof(client)), EntityTypes.RegisteredBy(register), services)
    {
    }

    internal EntityClient(ActorPhysicsClient client, EntityTypes types, IServiceProvider? services,
        bool isOfNode = false, bool hasNodeCode = false)
    {
        TenantRule tenants = services?.GetService(typeof(TenantRule)) as TenantRule ?? TenantRule.ByConvention;
        Caller = new EntityCaller(client) { IsOfNode = isOfNode, Tenants = tenants };
        HasNodeCode = isOfNode || hasNodeCode;
        CreatedAt = (services?.GetService(typeof(TimeProvider)) as TimeProvider ?? client.Options.Clock).GetUtcNow();
        Names = new StoredNames(Caller, types);
        Rules = new NodeRules(this);
        ConsumerGauges.Watch(Caller, Caller.Consumers.Read);
        Types = types;
        Services = new HandlerServices(services, client.Options.Clock)
        {
            Flows = FlowHost.For(Caller.Runtime, types, FlowHost.LoggerOf(services)),
            Entities = this,
        };
        ReadFilters = new ReadFilters(Services);
        Timeout = client.Options.RequestTimeout;
    }

    internal EntityCaller Caller { get; }
    internal EntityTypes Types { get; }
    internal HandlerServices Services { get; }

    /// <summary>
    /// Whether this process runs the nodes' build. Any other may be outdated, so it runs no handler and asks for the
    /// rules.
    /// </summary>
    internal bool HasNodeCode { get; }

    /// <summary>Stands for the start of the process, by the application's clock.</summary>
    internal DateTimeOffset CreatedAt { get; }

    internal StoredNames Names { get; }

    internal NodeRules Rules { get; }
    internal CrashGuard Crashes { get; init; } = new();
    internal TimeSpan Timeout { get => Caller.AllowBreakpoints(field); private set; }

    /// <summary>Null in a view that sees all entities.</summary>
    internal ReadFilters? ReadFilters { get; private set; }

    /// <summary>
    /// The work whose key a call or transaction gets if it has none of its own; null if there is none.
    /// </summary>
    internal KeyScope? KeyScope => UsesAutomaticKeys ? KeyScope.Current : null;

    private bool UsesAutomaticKeys { get; set; } = true;

    /// <summary>
    /// Creates a client that needs only the classes of requests, replies, states and events. It names entity types by strings, and all handlers
    /// run on the nodes, also in a transaction. Keep it as long as the connection. See docs/guide/entities-front-end.md.
    /// </summary>
    public static EntityClient Remote(ActorPhysicsClient client) => Remote(client, services: null);

    /// <inheritdoc cref="Remote(ActorPhysicsClient)"/>
    /// <param name="services">Where each <see cref="IEntityReadFilter"/> is registered.</param>
    public static EntityClient Remote(ActorPhysicsClient client, IServiceProvider? services)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new EntityClient(client, new EntityTypes { HasOnlyContracts = true }, services);
    }

    /// <summary>
    /// Returns a view of this client whose reads see all tenants, and pass no <see cref="IEntityReadFilter"/>.
    /// </summary>
    public EntityClient WithoutReadFilters()
    {
        var view = (EntityClient)MemberwiseClone();
        view.ReadFilters = null;
        return view;
    }

    /// <summary>
    /// Returns a view of this client whose calls and transactions take effect in each repeat of an HTTP request, an
    /// event or a call. Use it to count attempts, or for changes that a failed run undoes.
    /// </summary>
    public EntityClient WithoutAutomaticKeys()
    {
        var view = (EntityClient)MemberwiseClone();
        view.UsesAutomaticKeys = false;
        return view;
    }

    /// <summary>Returns a view of this client with another timeout for each call, transaction or page. The default is 10 seconds.</summary>
    public EntityClient WithTimeout(TimeSpan timeout)
    {
        var view = (EntityClient)MemberwiseClone();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(view.Timeout = TimeLimit.Finite(timeout), TimeSpan.Zero, nameof(timeout));
        return view;
    }

    /// <exception cref="EntityException">The type is not registered, or the id is empty or too long.</exception>
    public EntityRef Get<TEntity>(string id)
        where TEntity : Entity => new(this, Types.Require(typeof(TEntity)), id);

    /// <summary>Returns a handle by the name under which the nodes have registered the entity's class.</summary>
    /// <inheritdoc cref="Get{TEntity}"/>
    public EntityRef Get(string type, string id) => new(this, Types.Require(type), id);

    /// <summary>Returns the events that the entities of one type have recorded.</summary>
    /// <typeparam name="TEvent">The class of the wanted events, or their base type or interface. Their classes lie in its assembly.</typeparam>
    /// <param name="type">The name under which the entity is registered.</param>
    public EntityEvents<TEvent> Events<TEvent>(string type)
        where TEvent : class => new(this, Types.Require(type));

    /// <summary>Returns the stored states of an entity type, to read, find and watch.</summary>
    /// <param name="type">The registered name. Needed only by a remote client, or if several entity types have this state.</param>
    public EntityStates<TState> States<TState>(string? type = null)
        where TState : class => Types.All.Where(each => each.State == typeof(TState) && (type ?? each.Name) == each.Name).ToArray() switch
        {
            [var only] => new EntityStates<TState>(this, only),
            [] when Types.HasOnlyContracts && type is not null => new EntityStates<TState>(this, Types.Require(type, typeof(TState))),
            [] => throw Types.Unknown($"the state {typeof(TState).Name}"),
            var several => throw new ArgumentException($"Name one of the types with this state: {string.Join(", ", several.Select(each => each.Name))}.", nameof(type)),
        };

    /// <summary>
    /// Takes a snapshot, in which all gets, lists, queries and sums see one moment. It has every acknowledged change,
    /// shows each transaction whole or not at all, and holds up no other call.
    /// </summary>
    public async Task<EntitySnapshot> SnapshotAsync(CancellationToken cancellation = default)
    {
        ReadGate.RequireOutsideTransaction();
        var deadline = new TimeLimit(Caller.Clock, Timeout);
        return new EntitySnapshot(this, await Moment.TakeAsync(Caller, deadline, cancellation).ConfigureAwait(false));
    }

    /// <summary>Lists the timers, messages and calls of a type that fail, each with its last reason. See docs/operations/processes.md.</summary>
    /// <param name="type">The name under which the entity is registered.</param>
    public async Task<FailureList> ReadFailuresAsync(string type, CancellationToken cancellation = default)
    {
        EntityType known = Types.Require(type);
        var gate = new ReadGate(this, known, EntityReadKind.State);
        await RequireKnownAsync(known, cancellation).ConfigureAwait(false);
        TypeReport report = await ClusterReport.ReadAsync(Caller, new() { Prefix = known.Prefix }, Timeout, cancellation).ConfigureAwait(false);
        List<FailingWork> allowed = [];
        foreach (FailureRow row in report.Failures)
        {
            if (await gate.AllowsAsync(row.Key, cancellation).ConfigureAwait(false))
            {
                allowed.Add(new FailingWork(known.IdOf(row.Key), row));
            }
        }

        return new FailureList(allowed, report.MayHaveMoreFailures);
    }

    /// <summary>
    /// Reads the members and quorums with which a reply's certificate is verified. It asks every node, so keep the result for all replies of that
    /// group and config epoch. See docs/guide/entities-certificates.md.
    /// </summary>
    /// <param name="frontier">The reply's <see cref="Reply{T}.Frontier"/>.</param>
    /// <returns>Null if no node that answers has that configuration, as after a change of the shard's members.</returns>
    public async Task<GroupConfiguration?> ReadConfigurationAsync(Coordinate frontier, CancellationToken cancellation = default) =>
        (await Caller.Client.StatusAsync(cancellation: cancellation).ConfigureAwait(false))
            .SelectMany(node => node.Status?.Groups ?? [])
            .Where(group => group.Group == frontier.Group && group.Configuration?.Epoch == frontier.ConfigEpoch)
            .MaxBy(group => (group.IsConfigurationCommitted, group.LeaderEpoch))?.Configuration;

    /// <summary>
    /// A read of a misspelt or renamed type would find nothing. Returns the type's rules, or null if the nodes have
    /// none.
    /// </summary>
    /// <exception cref="EntityException">The nodes have no such type, or refuse it.</exception>
    internal async ValueTask<TypeRules?> RequireKnownAsync(EntityType type, CancellationToken cancellation)
    {
        if (!HasNodeCode)
        {
            return await Rules.RequireTypeAsync(type, Timeout, cancellation).ConfigureAwait(false);
        }

        await Names.RequireTypeAsync(type, Timeout, cancellation).ConfigureAwait(false);
        return type.Rules;
    }

    /// <summary>Runs calls on any entities as one strictly serializable transaction. If the body throws, nothing changes.</summary>
    /// <param name="body">It runs again after a conflict, so it must have no other side effects.</param>
    /// <exception cref="RequestException">It did not commit in time. Check <see cref="RequestException.MayHaveTakenEffect"/>.</exception>
    public Task<T> TransactAsync<T>(Func<EntityTransaction, Task<T>> body, CancellationToken cancellation = default) => TransactAsync(idempotencyKey: null, "", body, cancellation);

    /// <inheritdoc cref="TransactAsync{T}(Func{EntityTransaction, Task{T}}, CancellationToken)"/>
    public Task TransactAsync(Func<EntityTransaction, Task> body, CancellationToken cancellation = default) => TransactAsync(idempotencyKey: null, "", body, cancellation);

    /// <inheritdoc cref="TransactAsync{T}(Func{EntityTransaction, Task{T}}, CancellationToken)"/>
    /// <param name="idempotencyKey">
    /// For at least 24 hours, a repeat under this key gets the first result or refusal. All transactions of one tenant
    /// share one set of keys.
    /// </param>
    /// <param name="request">What the caller asks for, such as the body of an HTTP request. Another one under the same key is refused.</param>
    public async Task<T> TransactAsync<T>(string? idempotencyKey, object request, Func<EntityTransaction, Task<T>> body, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(body);
        RepeatableCode.RequireOutside();

        // The name of an anonymous type changes from build to build.
        Type type = request.GetType();
        RequestFingerprint? keyed = idempotencyKey is null ? null : new(idempotencyKey, type.Name.StartsWith('<') ? "" : type.Name, request);
        KeyScope? scope = KeyScope;
        try
        {
            if (keyed is null && scope is not null)
            {
                var transaction = new KeyedTransaction<T>(this, body, cancellation);
                var limits = new StepLimits(Timeout, cancellation);
                return await scope.RunAsync(this, (run, use) => run.TransactAsync(use, transaction, limits))
                    .ConfigureAwait(false);
            }

            if (scope is not null)
            {
                await scope.NoteOwnKeyAsync(this, ByteString.Empty, idempotencyKey!, new(Timeout, cancellation))
                    .ConfigureAwait(false);
            }
            else
            {
                // Without a key, a repeat gets a new result.
                KeyScope.Current?.NoteRead(this);
            }

            var runner = new TransactionRunner<T>(
                this, body, keyed is null ? null : new TransactionKey(this, keyed), cancellation);
            return await runner.RunAsync().ConfigureAwait(false);
        }
        catch (RefusedException refusal)
        {
            refusal.IsReply = true;
            throw;
        }
    }

    /// <inheritdoc cref="TransactAsync{T}(string, object, Func{EntityTransaction, Task{T}}, CancellationToken)"/>
    public Task TransactAsync(string? idempotencyKey, object request, Func<EntityTransaction, Task> body, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(body);
        return TransactAsync(idempotencyKey, request, RunAsync, cancellation);

        async Task<bool> RunAsync(EntityTransaction transaction)
        {
            await body(transaction).ConfigureAwait(true);
            return true;
        }
    }
}
