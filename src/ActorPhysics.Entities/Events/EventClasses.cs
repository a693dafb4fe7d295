using System.Collections.Frozen;
using System.Reflection;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Entities.Events;

/// <summary>Finds the class of a stored event by its name, in the assembly of the type that a reader asks for.</summary>
internal static class EventClasses<TEvent>
{
    private static readonly string StepEvent = EventCodec.NameOf(typeof(StepEntered));

    private static readonly FrozenDictionary<string, Type[]> ByName = typeof(TEvent).Assembly.GetTypes()
        .Where(type => type is { IsAbstract: false, ContainsGenericParameters: false })
        .GroupBy(EventCodec.NameOf, StringComparer.Ordinal)
        .ToFrozenDictionary(same => same.Key, same => same.Where(typeof(TEvent).IsAssignableFrom).ToArray(), StringComparer.Ordinal);

    /// <summary>Null if the reader does not want this class.</summary>
    /// <exception cref="EntityException">This build does not know the name. A later one may want such events, so none is skipped.</exception>
    public static Type? Find(string name) => ByName.GetValueOrDefault(name) switch
    {
        [] => null,
        [var only] => only,
        null when name == EntityRequests.PutBackEvent || name == StepEvent || typeof(TEvent) == typeof(StepEntered) => null,
        null => throw new EntityException(
            EntityFailure.UnknownRequest,
            $"The assembly {Name.Name}, which holds {typeof(TEvent).Name}, has no class for the event {name} in this build. "
            + $"If it was renamed or moved, put [EventName(\"{name}\")] on it."),
        _ => throw new EntityException(EntityFailure.IncompatibleState, $"Several kinds of {typeof(TEvent).Name} have the name {name}."),
    };

    private static AssemblyName Name => typeof(TEvent).Assembly.GetName();
}
