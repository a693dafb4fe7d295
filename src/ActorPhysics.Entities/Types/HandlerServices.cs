using ActorPhysics.Entities.Context;
using ActorPhysics.Entities.Flows;
using ActorPhysics.Entities.Transactions;
using ActorPhysics.Wire.Protos.Entities;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Types;

internal enum HandlerCause
{
    Client,

    /// <summary>Also an answer.</summary>
    Message,
    Timer,
}

/// <summary>What an entity's constructor can ask for: the application's services, and the clock that its timers go by.</summary>
internal sealed record HandlerServices(IServiceProvider? Application, TimeProvider Time) : IKeyedServiceProvider
{
    public FlowHost Flows
    {
        get => field ??= new FlowHost(FlowHost.LoggerOf(Application));
        init;
    }

    /// <summary>The flow for the handler, from a caller that may have to abandon it. Without one, the handler has no time limit.</summary>
    public Flow? Flow { get; init; }

    /// <summary>Null in a unit test.</summary>
    public EntityClient? Entities { get; init; }

    public HandlerCause Cause { get; init; }

    /// <summary>Null where the handler cannot call other entities.</summary>
    public IEnclosingTransaction? Enclosing { get; init; }

    public WorkSource Source { get; init; }

    /// <summary>Null unless the entity is a process.</summary>
    public WaitEnds? WaitEnds { get; init; }

    public bool HasFilters { get; } = Application?.GetService<IServiceProviderIsService>()?.IsService(typeof(IEntityFilter)) == true;

    public TenantRule Tenants { get; } = Application?.GetService<TenantRule>() ?? TenantRule.ByConvention;

    public object? GetService(Type serviceType) => serviceType == typeof(TimeProvider) ? Time : Application?.GetService(serviceType);

    public object? GetKeyedService(Type serviceType, object? serviceKey) => (Application as IKeyedServiceProvider)?.GetKeyedService(serviceType, serviceKey);

    public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
        GetKeyedService(serviceType, serviceKey) ?? throw new InvalidOperationException($"No service {serviceType.Name} is registered under the key '{serviceKey}'.");
}
