using System.Buffers.Text;
using System.IO.Hashing;
using System.Linq.Expressions;
using System.Text;
using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Queries;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>A query that an <see cref="OrderedIndexAttribute"/> answers. It is immutable. See docs/entities-queries.md.</summary>
public sealed class EntityQuery<TState>
    where TState : class
{
    private readonly EntityStates<TState> _states;
    private readonly Condition[] _conditions;
    private readonly string? _order;
    private readonly bool _isDescending;

    internal EntityQuery(EntityStates<TState> states, Condition[] conditions, string? order = null, bool isDescending = false)
    {
        _states = states;
        _conditions = conditions;
        _order = order;
        _isDescending = isDescending;
    }

    /// <inheritdoc cref="EntityStates{TState}.Where"/>
    public EntityQuery<TState> Where(Expression<Func<TState, bool>> filter)
    {
        ArgumentNullException.ThrowIfNull(filter);
        return new(_states, [.. _conditions, .. Conditions.In(filter.Body)], _order, _isDescending);
    }

    /// <inheritdoc cref="EntityStates{TState}.OrderBy"/>
    public EntityQuery<TState> OrderBy(Expression<Func<TState, object?>> member) => new(_states, _conditions, NameOf(member));

    /// <inheritdoc cref="EntityStates{TState}.OrderByDescending"/>
    public EntityQuery<TState> OrderByDescending(Expression<Func<TState, object?>> member) =>
        new(_states, _conditions, NameOf(member), isDescending: true);

    /// <summary>Reads one page, in the query's order. It has every change that was acknowledged before it was asked for.</summary>
    /// <param name="page">Null for the first page, then <see cref="EntityPage{TState}.Next"/>.</param>
    /// <param name="limit">From 1 to 1,000.</param>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public async Task<EntityPage<TState>> ReadAsync(string? page = null, int limit = 100, CancellationToken cancellation = default)
    {
        EntityStates<TState>.RequirePageSize(limit);
        QueryPlan plan = Plan();
        byte[] mark = MarkOf(plan);
        if (!string.IsNullOrEmpty(page))
        {
            byte[] token = Base64Url.IsValid(page) ? Base64Url.DecodeFromChars(page) : [];
            plan = token.Length > mark.Length && token.Length < EntityRequests.MaxPositionBytes && token.AsSpan().StartsWith(mark)
                ? plan.After(ByteString.CopyFrom(token.AsSpan(mark.Length)))
                : throw new EntityException(EntityFailure.InvalidRequest, "The token is of no page of this query.");
        }

        (List<EntityRow> rows, ByteString? next) = await ReadAllowedAsync(plan, limit, cancellation).ConfigureAwait(false);
        return new EntityPage<TState>(_states.ReadAll(rows), next is null ? null : Base64Url.EncodeToString([.. mark, .. next.Span]));
    }

    /// <summary>Counts the matches, at a cost that follows their number. It reads no state.</summary>
    /// <exception cref="ArgumentException">No index fits. The message names the one to add.</exception>
    public async Task<long> CountAsync(CancellationToken cancellation = default)
    {
        QueryPlan plan = Plan();
        OrderedSearch search = await _states.NewSearchAsync(_states.NewGate(), cancellation).ConfigureAwait(false);
        return await search.CountAsync(plan, cancellation).ConfigureAwait(false);
    }

    private static string NameOf(Expression<Func<TState, object?>> member)
    {
        ArgumentNullException.ThrowIfNull(member);
        return Conditions.MemberIn(member.Body)
            ?? throw new ArgumentException($"{member.Body} is no member of {typeof(TState).Name}.", nameof(member));
    }

    /// <summary>The bounds are no part of it, since one such as "an hour ago" moves between pages.</summary>
    private static byte[] MarkOf(QueryPlan plan) =>
        XxHash32.Hash([.. Encoding.UTF8.GetBytes($"{plan.Index.StoredName} {plan.Range.IsDescending}"), .. plan.EqualValues]);

    /// <summary>A token holds the values and the id of a row, so a page that has passed hidden rows ends at one that the caller has seen.</summary>
    private async Task<(List<EntityRow> Rows, ByteString? Next)> ReadAllowedAsync(QueryPlan plan, int limit, CancellationToken cancellation)
    {
        ReadGate gate = _states.NewGate();
        OrderedSearch search = await _states.NewSearchAsync(gate, cancellation).ConfigureAwait(false);
        (List<EntityRow> rows, ByteString? next) = await search.ReadAsync(plan, limit, cancellation).ConfigureAwait(false);
        if (!gate.HasHidden)
        {
            return (rows, next);
        }

        while (next is not null && rows.Count < limit)
        {
            (List<EntityRow> more, next) = await search.ReadAsync(plan.After(next), EntityRequests.MaxPageRows, cancellation).ConfigureAwait(false);
            rows = [.. rows.UnionBy(more, row => row.Key)];
        }

        return next is null && rows.Count <= limit ? (rows, null) : (rows[..limit], rows[limit - 1].Position);
    }

    private QueryPlan Plan() => QueryPlan.For(_states.Type, _conditions, _order, _isDescending);
}
