using ActorPhysics.Entities.Types;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Context;

/// <summary>Finds an application's read filters. Thread-safe.</summary>
internal sealed class ReadFilters(HandlerServices services)
{
    private readonly bool _areRegistered = services.GetService<IServiceProviderIsService>()?.IsService(typeof(IEntityReadFilter)) == true;

    // A class that is both kinds of filter is easily registered as an IEntityFilter only, and must guard reads all the same.
    private volatile bool _mayBeAmongHandlerFilters = services.HasFilters;
    private volatile bool _isAmongHandlerFilters;

    public bool MayExist => _areRegistered || _mayBeAmongHandlerFilters;

    /// <summary>Whether the application has one for certain.</summary>
    public bool Exist()
    {
        if (!_areRegistered && _mayBeAmongHandlerFilters && !_isAmongHandlerFilters)
        {
            AsyncServiceScope scope = CreateScope();
            AmongHandlerFilters(scope.ServiceProvider);
            _ = scope.DisposeAsync().AsTask();
        }

        return _areRegistered || _isAmongHandlerFilters;
    }

    public AsyncServiceScope CreateScope() => services.CreateAsyncScope();

    public IEntityReadFilter[] Resolve(IServiceProvider scope)
    {
        IEntityReadFilter[] registered = [.. scope.GetServices<IEntityReadFilter>()];
        return _mayBeAmongHandlerFilters ? [.. registered.Union(AmongHandlerFilters(scope))] : registered;
    }

    private IEntityReadFilter[] AmongHandlerFilters(IServiceProvider scope)
    {
        try
        {
            IEntityReadFilter[] found = [.. scope.GetServices<IEntityFilter>().OfType<IEntityReadFilter>()];
            _isAmongHandlerFilters |= found.Length > 0;
            _mayBeAmongHandlerFilters = _isAmongHandlerFilters;
            return found;
        }
        catch (Exception) when (!_isAmongHandlerFilters)
        {
            // A filter for handlers may be impossible to create outside one, and that must not fail reads.
            return [];
        }
    }
}
