using System.Collections.Immutable;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Keys;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Context;

/// <summary>
/// Keeps one read within its tenant and asks the read filters, under the request values with which that read began.
/// </summary>
internal sealed class ReadGate
{
    // A filter may look permissions up in entities.
    private static readonly AsyncLocal<bool> IsInFilter = new();

    private readonly ImmutableSortedDictionary<string, string>? _values = RequestValues.Current;
    private readonly EntityClient _entities;
    private readonly EntityType _type;
    private readonly EntityReadKind _kind;

    // Null if the read may see all entities.
    private readonly ReadFilters? _filters;

    /// <param name="isOfTransaction">Whether <see cref="RunningTransaction"/> makes the read, and checks it.</param>
    public ReadGate(EntityClient entities, EntityType type, EntityReadKind kind, bool isOfTransaction = false)
    {
        if (!isOfTransaction)
        {
            RequireOutsideTransaction();
            KeyScope.Current?.NoteRead(entities);
            Flow.Current?.HasUncheckedRead = true;
        }

        bool mayHide = !entities.HasNodeCode || entities.Caller.Tenants.KeepsApart
            || entities.ReadFilters is { MayExist: true };
        _filters = mayHide && !IsInFilter.Value ? entities.ReadFilters : null;
        _entities = entities;
        _type = type;
        _kind = kind;
        Flow.Current?.HasUsedClient = true;
    }

    /// <summary>Whether a row was left out, so that a page may be short and its end may be a key that the caller must not see.</summary>
    public bool HasHidden { get; private set; }

    /// <summary>The transaction whose body or handler is reading; null if there is none.</summary>
    public static EntityTransaction? RunningTransaction =>
        Flow.Current is { Transaction: { } transaction, HasEnded: false } && !IsInFilter.Value ? transaction : null;

    /// <summary>
    /// Beyond a partition, a commit cannot check that no other entity has come to match.
    /// </summary>
    public static void RequireOutsideTransaction()
    {
        if (RunningTransaction is not null)
        {
            throw new InvalidOperationException(
                "This read cannot be part of a transaction. A get can, and so can a query after InPartition, on the "
                + "transaction's own client. Add InPartition, or read before the transaction or the handler's call, "
                + "and get the results again inside.");
        }
    }

    /// <exception cref="RefusedException">The caller may not read the entity.</exception>
    public async ValueTask RequireAsync(ByteString key, CancellationToken cancellation)
    {
        // The reader of a collection may have been made outside the handler that uses it.
        Flow.Current?.HasUsedClient = true;
        if (!await AllowsAsync(key, cancellation).ConfigureAwait(false))
        {
            throw new RefusedException($"This caller may not read '{key.ToStringUtf8()}'.") { IsReply = true, IsFromFilter = true };
        }
    }

    public async ValueTask<bool> AllowsAsync(ByteString key, CancellationToken cancellation) =>
        _filters is null || await KeepAllowedAsync([new EntityRow { Key = key }], cancellation).ConfigureAwait(false) is not [];

    /// <exception cref="RefusedException">The entities belong to tenants, and the caller has none.</exception>
    public async ValueTask<List<EntityRow>> KeepAllowedAsync(List<EntityRow> rows, CancellationToken cancellation)
    {
        if (_filters is null || rows is [])
        {
            return rows;
        }

        List<EntityRow> allowed = rows;
        if (await FindTenantsAsync(_filters, cancellation).ConfigureAwait(false) is { } tenants)
        {
            string tenant = tenants.TenantIn(_values ?? RequestValues.None) ?? throw WithoutTenant(tenants);
            allowed = rows.FindAll(row => tenants.OwnerOf(_type.IdOf(row.Key)) == tenant);
        }

        if (_filters.MayExist)
        {
            allowed = await AskFiltersAsync(_filters, allowed, cancellation).ConfigureAwait(false);
        }

        HasHidden |= allowed.Count < rows.Count;
        return allowed;
    }

    private static async ValueTask<bool> AllAllowAsync(IEntityReadFilter[] filters, EntityRead read, CancellationToken cancellation)
    {
        foreach (IEntityReadFilter filter in filters)
        {
            if (!await filter.AllowsAsync(read, cancellation).ConfigureAwait(false))
            {
                return false;
            }
        }

        return true;
    }

    private RefusedException WithoutTenant(TenantRule tenants)
    {
        string reason =
            $"The entities of '{_type.Name}' belong to tenants, and this read has no request value '{tenants.Name}'. "
            + "Set it, or read all tenants through entities.WithoutReadFilters().";
        return new RefusedException(reason) { IsReply = true, IsFromFilter = true };
    }

    /// <summary>Null unless the type's entities belong to tenants.</summary>
    private async ValueTask<TenantRule?> FindTenantsAsync(ReadFilters filters, CancellationToken cancellation)
    {
        if (_entities.HasNodeCode)
        {
            return _entities.Caller.Tenants is { KeepsApart: true } own && !_type.Rules.IsSharedByTenants ? own : null;
        }

        NodeRules.Learnt nodes = await _entities.Rules.ReadAsync(_entities.Timeout, cancellation)
            .ConfigureAwait(false);
        if (nodes.Schemas.Rules is { HasReadFilters: true } && !filters.Exist())
        {
            throw new InvalidOperationException(
                "The nodes have a read filter, and this process has none. Register it here too, by "
                + "services.AddSingleton<IEntityReadFilter, YourFilter>(), or read through "
                + "entities.WithoutReadFilters().");
        }

        return nodes.Tenants.KeepsApart && nodes.Find(_type.Name) is not { IsSharedByTenants: true }
            ? nodes.Tenants
            : null;
    }

    private async ValueTask<List<EntityRow>> AskFiltersAsync(
        ReadFilters registered, List<EntityRow> rows, CancellationToken cancellation)
    {
        using RequestValues.Scope values = RequestValues.Replace(_values);
        IsInFilter.Value = true;
        List<EntityRow> allowed = [];
        AsyncServiceScope scope = registered.CreateScope();
        await using (scope.ConfigureAwait(false))
        {
            IEntityReadFilter[] filters = registered.Resolve(scope.ServiceProvider);
            foreach (EntityRow row in rows)
            {
                if (await AllAllowAsync(filters, new EntityRead(_type.Name, _type.IdOf(row.Key), _kind), cancellation)
                    .ConfigureAwait(false))
                {
                    allowed.Add(row);
                }
            }
        }

        return allowed;
    }
}
