using System.Collections.Concurrent;
using System.Reflection;
using ActorPhysics.Serialization.Code;
using Microsoft.Extensions.DependencyInjection;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>Finds the handlers and filters that may read the time elsewhere than from <c>Now</c> or a <see cref="WatchedClock"/>.</summary>
internal static class UnwatchedClocks
{
    private static readonly ConcurrentDictionary<Type, bool> Filters = [];

    public static bool MayBeReadBy(Type entity, MethodInfo handler) =>
        entity.GetConstructors().SelectMany(each => each.GetParameters()).Any(IsOtherClock)
        || ClockSearch.MayReadClock(entity, handler, IsRuntime, isFilter: false);

    public static bool MayBeReadBy(IEntityFilter filter) => Filters.GetOrAdd(
        filter.GetType(),
        static type => ClockSearch.MayReadClock(type, type.GetInterfaceMap(typeof(IEntityFilter)).TargetMethods[0], IsRuntime, isFilter: true));

    private static bool IsOtherClock(ParameterInfo service) => service.ParameterType.IsSubclassOf(typeof(TimeProvider))
        || (service.ParameterType == typeof(TimeProvider) && service.IsDefined(typeof(FromKeyedServicesAttribute)));

    /// <summary>The simulator's probes read the true time, but only for their judge.</summary>
    private static bool IsRuntime(Assembly assembly) =>
        assembly.GetName().Name is "ActorPhysics.Entities" or "ActorPhysics.Contracts" or "ActorPhysics.Simulation";
}
