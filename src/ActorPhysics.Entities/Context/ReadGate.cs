using System.Collections.Immutable;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Types;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Context;

/// <summary>Asks the read filters for one read, under the request values with which that read began.</summary>
internal sealed class ReadGate
{
    // A filter may look permissions up in entities.
    private static readonly AsyncLocal<bool> IsInFilter = new();

    private readonly ImmutableSortedDictionary<string, string>? _values = RequestValues.Current;
    private readonly ReadFilters? _filters;
    private readonly EntityType _type;
    private readonly EntityReadKind _kind;

    public ReadGate(EntityClient entities, EntityType type, EntityReadKind kind)
    {
        _filters = entities.ReadFilters is { MayExist: true } filters && !IsInFilter.Value ? filters : null;
        _type = type;
        _kind = kind;
        Flow.Current?.HasUsedClient = true;
    }

    /// <summary>Whether a row was left out, so that a page may be short and its end may be a key that the caller must not see.</summary>
    public bool HasHidden { get; private set; }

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

    public async ValueTask<List<EntityRow>> KeepAllowedAsync(List<EntityRow> rows, CancellationToken cancellation)
    {
        if (_filters is null || rows is [])
        {
            return rows;
        }

        using RequestValues.Scope values = RequestValues.Replace(_values);
        IsInFilter.Value = true;
        List<EntityRow> allowed = [];
        AsyncServiceScope scope = _filters.CreateScope();
        await using (scope.ConfigureAwait(false))
        {
            IEntityReadFilter[] filters = _filters.Resolve(scope.ServiceProvider);
            foreach (EntityRow row in rows)
            {
                if (await AllAllowAsync(filters, new EntityRead(_type.Name, _type.IdOf(row.Key), _kind), cancellation).ConfigureAwait(false))
                {
                    allowed.Add(row);
                }
            }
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
}
