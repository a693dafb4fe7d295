using System.Collections.ObjectModel;
using System.Diagnostics;
using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Client.Overload;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Entities.Processes;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Entities.Types;
using ActorPhysics.Entities.Watches;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>One page of entities.</summary>
/// <param name="Items">The states by id, in the order of the query, or else of the ids' UTF-8 bytes.</param>
/// <param name="Next">The token of the next page; null on the last. A page before the last may be short, or even empty.</param>
public sealed record EntityPage<TState>(IReadOnlyDictionary<string, TState> Items, string? Next);

/// <summary>A committed state of an entity.</summary>
/// <param name="State">Null if the entity was deleted.</param>
/// <param name="Token">Resumes the same watch after this change.</param>
public sealed record EntityChange<TState>(string Id, TState? State, string Token)
    where TState : class;

/// <summary>The stored states of one entity type. Reading them runs no handler, and every state is a copy. Thread-safe.</summary>
public sealed class EntityStates<TState>
    where TState : class
{
    private readonly EntityClient _entities;
    private readonly EntityType _type;
    private readonly Action<UnreadableEntity>? _onUnreadable;

    // Null to read each shard as it is by then.
    private readonly IShardView? _view;

    // Null unless lists and queries keep to one partition.
    private readonly ByteString? _scope;

    internal EntityStates(
        EntityClient entities, EntityType type, Action<UnreadableEntity>? onUnreadable = null, IShardView? view = null,
        ByteString? scope = null)
    {
        _entities = entities;
        _type = type;
        _onUnreadable = onUnreadable;
        _view = view;
        _scope = scope;
    }

    internal EntityType Type => _type;

    internal EntityCaller Caller => _entities.Caller;

    internal TimeSpan Timeout => _entities.Timeout;

    internal IShardView? View => _view;

    /// <summary>The transaction that a read belongs to; null if there is none.</summary>
    private EntityTransaction? Transaction =>
        ReadGate.RunningTransaction is { } running && running.Caller == Caller && _view is null ? running : null;

    /// <summary>Whether the caller has asked to skip unreadable states.</summary>
    internal bool SkipsUnreadable => _onUnreadable is not null;

    /// <summary>Returns a view whose lists, searches and watches go on past a state that this build cannot read, instead of throwing.</summary>
    /// <param name="onUnreadable">Is told of each state that is left out.</param>
    public EntityStates<TState> SkipUnreadable(Action<UnreadableEntity> onUnreadable) =>
        new(_entities, _type, onUnreadable ?? throw new ArgumentNullException(nameof(onUnreadable)), _view, _scope);

    /// <summary>
    /// Returns a view that has only the entities of one partition. Its lists and queries ask one shard, and
    /// can be part of a transaction. See docs/guide/entities-partitions.md.
    /// </summary>
    /// <param name="partition">What the ids have before their first colon.</param>
    /// <exception cref="InvalidOperationException">The type has no partitions.</exception>
    public EntityStates<TState> InPartition(string partition)
    {
        if (!Names.HasPartitions(_type.Name))
        {
            throw new InvalidOperationException(
                $"'{_type.Name}' has no partitions. They are part of a type's name, as in \"{_type.Name}@tenant\".");
        }

        return Names.RequireId(Names.Require(partition, "partition")).Contains(':', StringComparison.Ordinal)
            ? throw new ArgumentException($"A partition has no colon, and '{partition}' has one.", nameof(partition))
            : new(_entities, _type, _onUnreadable, _view, _type.PrefixOf($"{partition}:"));
    }

    /// <summary>Counts the states that the background sweep has yet to rewrite for this build's migration steps and indexes.</summary>
    public async Task<long> CountOutdatedAsync(CancellationToken cancellation = default)
    {
        await _entities.Caller.MapAsync(_entities.Timeout, cancellation).ConfigureAwait(false);
        EntityCounts[] types = await EntityCounts.ReadAsync(_entities.Caller, [_type.Schema], _entities.Timeout, cancellation).ConfigureAwait(false);
        return types.Sum(each => each.Outdated);
    }

    /// <summary>
    /// A linearizable read. In a transaction's body it is part of the transaction, and sees its changes. Returns null
    /// if the entity does not exist.
    /// </summary>
    public Task<TState?> GetAsync(string id, CancellationToken cancellation = default) =>
        Transaction is { } transaction
            ? transaction.Calls.Track(GetAsync(id, transaction, cancellation))
            : GetAsync(id, transaction: null, cancellation);

    /// <summary>
    /// Reads many entities in one request to each shard, and shows each transaction whole or not at all. In a
    /// transaction's body it is part of the transaction.
    /// </summary>
    /// <returns>The states of those that exist, in the order of the ids.</returns>
    public Task<IReadOnlyDictionary<string, TState>> GetManyAsync(
        IEnumerable<string> ids, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(ids);
        string[] distinct = [.. ids.Distinct(StringComparer.Ordinal)];
        return Transaction is { } transaction
            ? transaction.Calls.Track(GetEachAsync(transaction))
            : GetTogetherAsync();

        async Task<IReadOnlyDictionary<string, TState>> GetEachAsync(EntityTransaction within)
        {
            TState?[] states =
                await Task.WhenAll(distinct.Select(id => GetAsync(id, within, cancellation))).ConfigureAwait(false);
            return new OrderedDictionary<string, TState>(
                distinct.Zip(states, KeyValuePair.Create).Where(static each => each.Value is not null)!,
                StringComparer.Ordinal);
        }

        async Task<IReadOnlyDictionary<string, TState>> GetTogetherAsync()
        {
            using Activity? span = StartSpan("get many");
            ByteString[] keys = Array.ConvertAll(distinct, KeyOf);
            return keys is []
                ? ReadOnlyDictionary<string, TState>.Empty
                : await AtOneMomentAsync(
                    isPage: true, each => ManyStates.ReadAsync(each, keys, cancellation), cancellation)
                    .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Stores each state as a new entity, without a handler. An id that exists or was erased is skipped, so it can be
    /// repeated after a failure. It first waits for the cluster to start. See docs/guide/entities-modelling.md.
    /// </summary>
    /// <param name="progress">Is told after each batch that is stored.</param>
    /// <exception cref="RefusedException">Another entity has a unique value of a state.</exception>
    /// <exception cref="InvalidOperationException">This is no node, or the type is a process.</exception>
    public Task<CreateProgress> CreateAllAsync(
        IAsyncEnumerable<TState> states, Func<TState, string> idOf, IProgress<CreateProgress>? progress = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(states);
        ArgumentNullException.ThrowIfNull(idOf);
        return new BulkCreation(_entities, _type, progress, cancellation)
            .RunAsync(states.Select(state => (RequireInView(idOf(state)), (object)state)));
    }

    /// <inheritdoc cref="CreateAllAsync(IAsyncEnumerable{TState}, Func{TState, string}, IProgress{CreateProgress}?, CancellationToken)"/>
    public Task<CreateProgress> CreateAllAsync(
        IEnumerable<TState> states, Func<TState, string> idOf, IProgress<CreateProgress>? progress = null,
        CancellationToken cancellation = default) =>
        CreateAllAsync(states.ToAsyncEnumerable(), idOf, progress, cancellation);

    /// <summary>
    /// Lists the entities whose ids begin with a prefix. A page has every change that was acknowledged before it was
    /// asked for, and shows each transaction whole or not at all.
    /// </summary>
    /// <param name="page">Null for the first page, then <see cref="EntityPage{TState}.Next"/>.</param>
    /// <param name="limit">From 1 to 1,000.</param>
    /// <param name="asOfOneMoment">
    /// Reads all pages at the first page's moment. Ask for each within five seconds.
    /// </param>
    public Task<EntityPage<TState>> ListAsync(string prefix = "", string? page = null, int limit = 100, bool asOfOneMoment = false, CancellationToken cancellation = default) =>
        ReadAsync(new Scan { Prefix = PrefixOf(prefix) }, search: null, page, limit, asOfOneMoment, cancellation);

    /// <summary>Finds the entities whose indexed member is, or contains, a value. It waits while a new index is built.</summary>
    /// <param name="member">A member with <see cref="IndexedAttribute"/>, as in <c>seat => seat.Holder</c>.</param>
    /// <inheritdoc cref="ListAsync"/>
    public Task<EntityPage<TState>> FindAsync(
        Expression<Func<TState, object?>> member, object value, string? page = null, int limit = 100, bool asOfOneMoment = false, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(member);
        ArgumentNullException.ThrowIfNull(value);
        Expression body = member.Body is UnaryExpression { NodeType: ExpressionType.Convert } boxed ? boxed.Operand : member.Body;
        StateIndex index = Array.Find(_type.Indexes, each => body is MemberExpression { Expression: ParameterExpression } access && access.Member.Name == each.Name)
            ?? throw new ArgumentException($"{body} is no member of {typeof(TState).Name} with [Indexed].", nameof(member));
        var search = new IndexSearch(index, value);
        return ReadAsync(search.ScanOf(PrefixOf("")), search, page, limit, asOfOneMoment, cancellation);
    }

    /// <summary>Begins a query that an <see cref="OrderedIndexAttribute"/> or <see cref="IndexedAttribute"/> answers.</summary>
    /// <param name="filter">
    /// Compares members with values by ==, !=, &lt;, &lt;=, &gt;, &gt;=, StartsWith, string.CompareOrdinal or Contains, joined by &amp;&amp; or ||.
    /// The values are computed now.
    /// </param>
    /// <exception cref="ArgumentException">The filter has another form.</exception>
    public EntityQuery<TState> Where(Expression<Func<TState, bool>> filter) => new EntityQuery<TState>(this, Filter.All).Where(filter);

    /// <summary>Begins a query that needs no index, because it reads every state of the type, at a set pace.</summary>
    /// <inheritdoc cref="EntityQuery{TState}.Scan" path="/param"/>
    public EntityQuery<TState> Scan(
        Func<TState, bool> filter, int statesPerSecond = ScanSettings<TState>.DefaultStatesPerSecond, IProgress<ScanProgress>? progress = null) =>
        new EntityQuery<TState>(this, Filter.All).Scan(filter, statesPerSecond, progress);

    /// <summary>Orders by a member of an <see cref="OrderedIndexAttribute"/>. Null comes first.</summary>
    public EntityQuery<TState> OrderBy(Expression<Func<TState, object?>> member) => new EntityQuery<TState>(this, Filter.All).OrderBy(member);

    /// <summary>Orders by a member of an <see cref="OrderedIndexAttribute"/>, from the highest value down. Null comes last.</summary>
    public EntityQuery<TState> OrderByDescending(Expression<Func<TState, object?>> member) =>
        new EntityQuery<TState>(this, Filter.All).OrderByDescending(member);

    /// <summary>
    /// Has the shards remove the indexes of this type that this build does not declare, and returns their members. Call it once no other build runs,
    /// since one that declares such an index brings it back.
    /// </summary>
    /// <exception cref="InvalidOperationException">This client has only the contracts, which may lack indexes that the nodes declare.</exception>
    public async Task<IReadOnlyList<string>> DropUndeclaredIndexesAsync(CancellationToken cancellation = default) => _type.HasCode
        ? await IndexNames.DropUndeclaredAsync(_entities.Caller, _type, _entities.Timeout, cancellation).ConfigureAwait(false)
        : throw new InvalidOperationException("Drop indexes on a node. A front end's classes may lack some that the nodes declare.");

    /// <summary>
    /// Waits until the entity exists and a committed state of it meets a condition, and returns that state. It outlasts failovers, and has no
    /// time limit but the token.
    /// </summary>
    public Task<TState> WaitUntilAsync(string id, Func<TState, bool> condition, CancellationToken cancellation = default) =>
        WaitAsync(id, condition, failsOnDeletion: false, cancellation);

    internal async Task<TState> WaitAsync(string id, Func<TState, bool> condition, bool failsOnDeletion, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(condition);
        RepeatableCode.RequireOutside();
        while (true)
        {
            try
            {
                var watch = new EntityWatch(_entities, KeyOf(id), prefix: null, token: null, NewWatchGate())
                {
                    OnAbsent = failsOnDeletion ? () =>
                        DeletedProcess.ThrowIfGoneAsync(_entities, KeyOf(id), cancellation) : null,
                };
                await foreach (EntityChange<TState> change in FollowAsync(watch, cancellation).ConfigureAwait(false))
                {
                    if (change.State is { } state && condition(state))
                    {
                        return state;
                    }

                    if (change.State is null && failsOnDeletion)
                    {
                        throw DeletedProcess.Refusal(KeyOf(id));
                    }
                }
            }
            catch (RequestException fault) when (fault is RequestTimedOutException or EntityException { Failure: EntityFailure.Cliff })
            {
                // The next watch begins with the present state.
                cancellation.ThrowIfCancellationRequested();
            }
        }
    }

    /// <summary>Yields the entity's present state, if it exists, and then each committed change. It outlasts failovers and splits.</summary>
    /// <param name="after">An <see cref="EntityChange{TState}.Token"/>, to go on from there.</param>
    /// <exception cref="EntityException"><see cref="EntityFailure.Cliff"/>: changes may have been missed.</exception>
    public IAsyncEnumerable<EntityChange<TState>> WatchAsync(string id, string? after = null, CancellationToken cancellation = default) =>
        FollowAsync(new EntityWatch(_entities, KeyOf(id), prefix: null, after, NewWatchGate()), cancellation);

    /// <summary>As <see cref="WatchAsync"/>, for all entities whose ids begin with a prefix. The changes of each entity come in order.</summary>
    /// <inheritdoc cref="WatchAsync"/>
    public IAsyncEnumerable<EntityChange<TState>> WatchAllAsync(string prefix = "", string? after = null, CancellationToken cancellation = default) =>
        FollowAsync(new EntityWatch(_entities, _type.Prefix, PrefixOf(prefix), after, NewWatchGate()), cancellation);

    internal static void RequirePageSize(int limit)
    {
        if (limit is < 1 or > EntityRequests.MaxPageRows)
        {
            throw new EntityException(EntityFailure.InvalidRequest, $"A page has from 1 to {EntityRequests.MaxPageRows} entities, not {limit}.");
        }
    }

    internal ReadGate NewGate() =>
        new(_entities, _type, EntityReadKind.State, isOfTransaction: _view is TransactionView);

    internal ValueTask<TypeRules?> RequireKnownAsync(CancellationToken cancellation) =>
        _entities.RequireKnownAsync(_type, cancellation);

    internal ReadGate NewWatchGate() => _view is null
        ? NewGate()
        : throw new InvalidOperationException("A snapshot never changes. Watch the states of the EntityClient.");

    internal EntityStates<TState> In(IShardView view) => new(_entities, _type, _onUnreadable, view, _scope);

    /// <summary>Computes a result from states that all existed at one moment. It may have to begin again.</summary>
    /// <inheritdoc cref="Present.ConfirmAsync" path="/param"/>
    internal Task<T> AtOneMomentAsync<T>(
        bool isPage, Func<EntityStates<TState>, Task<T>> read, CancellationToken cancellation)
    {
        if (Transaction is { } transaction && _scope is not null)
        {
            return transaction.Calls.Track(read(In(new TransactionView(transaction, _type))));
        }

        EntityStates<TState> once = ReportingOnce();
        return _view is not null
            ? read(this)
            : CallWatch.CountAsCallAsync(
                () => OneMoment.ReadAsync(Caller, Timeout, isPage, view => read(once.In(view)), cancellation));
    }

    /// <summary>For a read that may begin again.</summary>
    internal EntityStates<TState> ReportingOnce()
    {
        HashSet<string> reported = new(StringComparer.Ordinal);
        return _onUnreadable is null ? this : SkipUnreadable(entity =>
        {
            if (reported.Add(entity.Id))
            {
                _onUnreadable(entity);
            }
        });
    }

    internal Activity? StartSpan(string operation) => EntitySpans.StartRead(_type.Name, operation);

    internal async ValueTask<OrderedSearch> NewSearchAsync(ReadGate gate, CancellationToken cancellation)
    {
        await _entities.RequireKnownAsync(_type, cancellation).ConfigureAwait(false);
        return new OrderedSearch(_entities.Caller, _type, _entities.Timeout, Skip, gate, _view, _scope);

        ByteString? Skip(EntityRow row, EntityException fault, bool showsOtherValue)
        {
            if (!showsOtherValue)
            {
                (_onUnreadable ?? throw fault)(UnreadableEntity.Of(row.Key, "state", fault, row.State));
            }

            return null;
        }
    }

    private ByteString PrefixOf(string prefix)
    {
        ByteString start = prefix == "" ? _scope ?? _type.Prefix : _type.PrefixOf(prefix);
        return _scope is null || start.Span.StartsWith(_scope.Span)
            ? start
            : throw new ArgumentException(
                $"The ids of this partition begin with '{_type.IdOf(_scope)}'.", nameof(prefix));
    }

    private ByteString KeyOf(string id) => _type.KeyOf(RequireInView(id));

    private string RequireInView(string id) => _scope is null || _type.KeyOf(id).Span.StartsWith(_scope.Span)
        ? id
        : throw new ArgumentException($"The ids of this partition begin with '{_type.IdOf(_scope)}'.", nameof(id));

    private async Task<TState?> GetAsync(string id, EntityTransaction? transaction, CancellationToken cancellation)
    {
        ByteString key = KeyOf(id);
        using Activity? span = StartSpan("get")?.SetTag(EntitySpans.IdTag, id);
        var gate = new ReadGate(_entities, _type, EntityReadKind.State, isOfTransaction: transaction is not null);
        ByteString state;
        if (transaction is null)
        {
            await gate.RequireAsync(key, cancellation).ConfigureAwait(false);
            Task<EntityRow> row = _view is Moment moment
                ? moment.LoadAsync(key, new TimeLimit(Caller.Clock, _entities.Timeout), cancellation)
                : Caller.LoadAsync(key, _entities.Timeout, cancellation);
            state = (await row.ConfigureAwait(false)).State;
        }
        else
        {
            state = await transaction.ReadAsync(_type.Name, key, gate, cancellation).ConfigureAwait(false);
        }

        if (!state.IsEmpty)
        {
            return (TState)_type.Read(id, state, _entities.Crashes);
        }

        await _entities.RequireKnownAsync(_type, cancellation).ConfigureAwait(false);
        return null;
    }

    /// <summary>Null if the state is unreadable, and the caller has asked to skip it.</summary>
    internal TState? TryRead(ByteString key, ByteString stored, IndexSearch? search = null)
    {
        try
        {
            return (TState)_type.Read(_type.IdOf(key), stored, _entities.Crashes);
        }
        catch (EntityException) when (search?.ShowsOtherValue(stored) == true)
        {
            return null;
        }
        catch (EntityException fault) when (_onUnreadable is not null)
        {
            _onUnreadable(UnreadableEntity.Of(key, "state", fault, stored));
            return null;
        }
    }

    private async IAsyncEnumerable<EntityChange<TState>> FollowAsync(EntityWatch watch, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await watch.RequireAccessAsync(cancellation).ConfigureAwait(false);
        await _entities.RequireKnownAsync(_type, cancellation).ConfigureAwait(false);
        await foreach ((ByteString key, ByteString state, string token) in watch.ReadAsync(cancellation).ConfigureAwait(false))
        {
            TState? value = state.IsEmpty ? null : TryRead(key, state);
            if (value is not null || state.IsEmpty)
            {
                yield return new EntityChange<TState>(_type.IdOf(key), value, token);
            }
        }
    }

    private async Task<EntityPage<TState>> ReadAsync(
        Scan first, IndexSearch? search, string? page, int limit, bool asOfOneMoment, CancellationToken cancellation)
    {
        using Activity? span = StartSpan(search is null ? "list" : "find");
        return await new StateList<TState>(first, search, limit, cancellation).ReadAsync(this, page, asOfOneMoment)
            .ConfigureAwait(false);
    }
}
