using System.Diagnostics;
using System.Linq.Expressions;
using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Moments;
using ActorPhysics.Entities.Queries;

namespace ActorPhysics.Entities;

/// <summary>A query that indexes or an explicit scan answer. It is immutable. See docs/guide/entities-queries.md.</summary>
public sealed class EntityQuery<TState>
    where TState : class
{
    private const int ShortResult = 1000;

    private readonly EntityStates<TState> _states;
    private readonly Filter _filter;
    private readonly ScanSettings<TState>? _scan;
    private readonly MemberInfo? _order;
    private readonly bool _isDescending;

    internal EntityQuery(
        EntityStates<TState> states, Filter filter, ScanSettings<TState>? scan = null, MemberInfo? order = null,
        bool isDescending = false)
    {
        _states = states;
        _filter = filter;
        _scan = scan;
        _order = order;
        _isDescending = isDescending;
    }

    /// <inheritdoc cref="EntityStates{TState}.Where"/>
    public EntityQuery<TState> Where(Expression<Func<TState, bool>> filter)
    {
        ArgumentNullException.ThrowIfNull(filter);
        return new(_states, _filter.And(FilterParser.Parse(filter.Body)), _scan, _order, _isDescending);
    }

    /// <summary>Tests each state that the rest of the query selects with a condition that needs no index.</summary>
    /// <param name="filter">Any code. It runs in this process, when the query is read.</param>
    /// <param name="statesPerSecond">How many states the shards send in a second, together. At least 1.</param>
    /// <param name="progress">Is told after each batch.</param>
    /// <exception cref="InvalidOperationException">The query has a scan already.</exception>
    public EntityQuery<TState> Scan(
        Func<TState, bool> filter, int statesPerSecond = ScanSettings<TState>.DefaultStatesPerSecond, IProgress<ScanProgress>? progress = null)
    {
        ArgumentNullException.ThrowIfNull(filter);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(statesPerSecond);
        return _scan is null
            ? new(_states, _filter, new ScanSettings<TState>(filter, statesPerSecond, progress), _order, _isDescending)
            : throw new InvalidOperationException("A query has one scan. Join the conditions by &&.");
    }

    /// <inheritdoc cref="EntityStates{TState}.OrderBy"/>
    public EntityQuery<TState> OrderBy(Expression<Func<TState, object?>> member) =>
        new(_states, _filter, _scan, MemberOf(member));

    /// <inheritdoc cref="EntityStates{TState}.OrderByDescending"/>
    public EntityQuery<TState> OrderByDescending(Expression<Func<TState, object?>> member) =>
        new(_states, _filter, _scan, MemberOf(member), isDescending: true);

    /// <summary>
    /// Reads one page, in the query's order. It has every change that was acknowledged before it was asked for, and
    /// shows each transaction whole or not at all.
    /// </summary>
    /// <param name="page">
    /// Null for the first page, then <see cref="EntityPage{TState}.Next"/>. With that very string, no entity of an earlier page comes again. With a
    /// copy of it, one can that has moved ahead in the query's order.
    /// </param>
    /// <param name="limit">From 1 to 1,000.</param>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public async Task<EntityPage<TState>> ReadAsync(string? page = null, int limit = 100, CancellationToken cancellation = default)
    {
        EntityStates<TState>.RequirePageSize(limit);
        using Activity? span = _states.StartSpan("query");
        if (FindScanOrder() is { } order)
        {
            return await FoldAsync(matches => order.ReadPageAsync(matches, page, limit), cancellation)
                .ConfigureAwait(false);
        }

        return await _states.AtOneMomentAsync(
            isPage: true, states =>
                In(states).ReadPageAsync(page, limit, cancellation), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Yields each match of one moment with its id, in the query's order. The client's timeout applies to each batch,
    /// not to the whole.
    /// </summary>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    /// <exception cref="EntityException">
    /// <see cref="EntityFailure.Cliff"/>: the shards have lost the moment, and the results have changed since.
    /// </exception>
    public IAsyncEnumerable<KeyValuePair<string, TState>> ReadAllAsync(CancellationToken cancellation = default)
    {
        ScanOrder? order = FindScanOrder();
        if (order is null && ReadGate.RunningTransaction is null)
        {
            QueryUnion union = Plan();
            return _states.View is null
                ? StreamAsync(union, _states.NewGate(), cancellation)
                : NewReader(union).ReadAllAsync(cancellation);
        }

        return ReadWholeAsync(order, cancellation);
    }

    /// <summary>Returns the first match with its id, in the query's order; null if there is none.</summary>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public Task<KeyValuePair<string, TState>?> FirstOrDefaultAsync(CancellationToken cancellation = default)
    {
        return _states.AtOneMomentAsync(isPage: true, states => FindAsync(In(states)), cancellation);

        async Task<KeyValuePair<string, TState>?> FindAsync(EntityQuery<TState> query)
        {
            EntityPage<TState> page = await query.ReadAsync(limit: 1, cancellation: cancellation).ConfigureAwait(false);
            while (page is { Items.Count: 0, Next: { } next })
            {
                page = await query.ReadAsync(next, limit: 1, cancellation).ConfigureAwait(false);
            }

            return page.Items.Count == 0 ? null : page.Items.First();
        }
    }

    /// <summary>Counts the matches, at a cost that follows their number. It reads no state where the rows of ordered indexes suffice.</summary>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public async Task<long> CountAsync(CancellationToken cancellation = default)
    {
        using Activity? span = _states.StartSpan("count");
        if (_scan is not null || Plan().FindCountableRanges() is not { } ranges)
        {
            return await FoldAsync(matches => matches.LongCountAsync(cancellation).AsTask(), cancellation)
                .ConfigureAwait(false);
        }

        return await _states.AtOneMomentAsync(isPage: false, CountRowsAsync, cancellation).ConfigureAwait(false);

        async Task<long> CountRowsAsync(EntityStates<TState> states)
        {
            OrderedSearch search = await states.NewSearchAsync(states.NewGate(), cancellation).ConfigureAwait(false);
            long count = 0;
            foreach (QueryPlan range in ranges)
            {
                count += await search.CountAsync(range, cancellation).ConfigureAwait(false);
            }

            return count;
        }
    }

    /// <summary>Reads all matches and adds up a value of each. The sum of none is zero.</summary>
    /// <exception cref="OverflowException">The sum does not fit its type.</exception>
    public async Task<T> SumAsync<T>(Func<TState, T> value, CancellationToken cancellation = default)
        where T : INumberBase<T>
    {
        return await FoldValuesAsync("sum", value, AddAsync, cancellation).ConfigureAwait(false);

        ValueTask<T> AddAsync(IAsyncEnumerable<T> all) =>
            all.AggregateAsync(T.Zero, static (sum, next) => checked(sum + next), cancellation);
    }

    /// <summary>Reads all matches and returns their least value, as LINQ does: it skips nulls, and returns null if there is no value.</summary>
    /// <exception cref="InvalidOperationException">Nothing matches, and <typeparamref name="T"/> cannot be null.</exception>
    public async Task<T?> MinAsync<T>(Func<TState, T> value, CancellationToken cancellation = default) =>
        await FoldValuesAsync("min", value, all => all.MinAsync(comparer: null, cancellation), cancellation)
            .ConfigureAwait(false);

    /// <summary>Reads all matches and returns their greatest value, as LINQ does: it skips nulls, and returns null if there is no value.</summary>
    /// <inheritdoc cref="MinAsync"/>
    public async Task<T?> MaxAsync<T>(Func<TState, T> value, CancellationToken cancellation = default) =>
        await FoldValuesAsync("max", value, all => all.MaxAsync(comparer: null, cancellation), cancellation)
            .ConfigureAwait(false);

    /// <summary>Reads all matches and counts them by group. A group without a match is absent.</summary>
    /// <exception cref="InvalidOperationException">A key is null, or there are more than 10,000 groups.</exception>
    public Task<IReadOnlyDictionary<TKey, long>> CountByAsync<TKey>(Func<TState, TKey> key, CancellationToken cancellation = default)
        where TKey : notnull => SumByAsync(key, static _ => 1L, cancellation);

    /// <summary>Reads all matches and adds up a value by group. A group without a match is absent.</summary>
    /// <exception cref="InvalidOperationException">A key is null, or there are more than 10,000 groups.</exception>
    /// <exception cref="OverflowException">A sum does not fit its type.</exception>
    public async Task<IReadOnlyDictionary<TKey, T>> SumByAsync<TKey, T>(
        Func<TState, TKey> key, Func<TState, T> value, CancellationToken cancellation = default)
        where TKey : notnull
        where T : INumberBase<T>
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(value);
        using Activity? span = _states.StartSpan("group");
        return await FoldAsync(matches => GroupSums.AddAsync(matches, key, value), cancellation).ConfigureAwait(false);
    }

    /// <exception cref="ArgumentException">No index fits.</exception>
    internal IdWalk<TState> WalkById() => _order is null
        ? new(_states, Plan().InOrderOfIds, _filter, _scan)
        : throw new InvalidOperationException("A job goes through its receivers by their ids, so its query takes no OrderBy.");

    private static MemberInfo MemberOf(Expression<Func<TState, object?>> member)
    {
        ArgumentNullException.ThrowIfNull(member);
        return Operands.MemberIn(member.Body)
            ?? throw new ArgumentException($"{member.Body} is no member of {typeof(TState).Name}.", nameof(member));
    }

    /// <summary>Null unless the query is a scan in an order that no index has.</summary>
    private ScanOrder? FindScanOrder() =>
        _scan is not null && _order is not null && NewPlanner().TryPlan(_filter) is null
            ? new ScanOrder(_states.Type, _order, _isDescending)
            : null;

    private EntityQuery<TState> In(EntityStates<TState> states) => new(states, _filter, _scan, _order, _isDescending);

    private Task<EntityPage<TState>> ReadPageAsync(string? page, int limit, CancellationToken cancellation) =>
        NewReader(string.IsNullOrEmpty(page) ? Plan() : NewPlanner().Resume(_filter, page))
            .ReadPageAsync(page, limit, cancellation);

    /// <summary>A short result needs no moment that the shards keep, because it can be read again.</summary>
    private async IAsyncEnumerable<KeyValuePair<string, TState>> StreamAsync(
        QueryUnion union, ReadGate gate, [EnumeratorCancellation] CancellationToken cancellation)
    {
        EntityStates<TState> once = _states.ReportingOnce();
        EntityPage<TState>? first = _scan is not null ? null : await once.AtOneMomentAsync(
            isPage: true,
            states => new QueryReader<TState>(states, union, scan: null, gate)
                .ReadPageAsync(null, ShortResult, cancellation),
            cancellation).ConfigureAwait(false);
        using LastingMoment? moment = first is { Next: null } ? null : new LastingMoment(_states.Caller);
        IAsyncEnumerable<KeyValuePair<string, TState>> matches = moment is null
            ? first!.Items.ToAsyncEnumerable()
            : new QueryReader<TState>(once.In(moment), union, _scan, gate).ReadAllAsync(cancellation);
        await foreach (KeyValuePair<string, TState> match in matches.ConfigureAwait(false))
        {
            cancellation.ThrowIfCancellationRequested();
            yield return match;
        }
    }

    /// <param name="order">Null if the matches come in the query's order.</param>
    private async IAsyncEnumerable<KeyValuePair<string, TState>> ReadWholeAsync(
        ScanOrder? order, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // A transaction's body goes on in its own flow.
        List<KeyValuePair<string, TState>> all = await FoldAsync(
            matches => (order?.Sort(matches) ?? matches).ToListAsync(cancellation).AsTask(), cancellation)
            .ConfigureAwait(ReadGate.RunningTransaction is not null);
        foreach (KeyValuePair<string, TState> match in all)
        {
            yield return match;
        }
    }

    /// <summary>Computes one result from the matches of one moment.</summary>
    private Task<T> FoldAsync<T>(
        Func<IAsyncEnumerable<KeyValuePair<string, TState>>, Task<T>> fold, CancellationToken cancellation)
    {
        EntityQuery<TState> unsorted = FindScanOrder() is null ? this : new(_states, _filter, _scan);
        return _states.AtOneMomentAsync(
            isPage: false,
            states => fold(unsorted.In(states).NewReader(unsorted.Plan()).ReadAllAsync(cancellation)),
            cancellation);
    }

    private async Task<TResult> FoldValuesAsync<T, TResult>(
        string operation, Func<TState, T> value, Func<IAsyncEnumerable<T>, ValueTask<TResult>> fold,
        CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(value);
        using Activity? span = _states.StartSpan(operation);
        return await FoldAsync(matches => fold(matches.Select(match => value(match.Value))).AsTask(), cancellation)
            .ConfigureAwait(false);
    }

    private QueryReader<TState> NewReader(QueryUnion union) => new(_states, union, _scan, _states.NewGate());

    private QueryPlanner NewPlanner() => new(_states.Type, _order?.Name, _isDescending, mayScan: _scan is not null);

    private QueryUnion Plan() => NewPlanner().Plan(_filter);
}
