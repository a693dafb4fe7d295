using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Entities.Types;

/// <summary>The rules for the class of an entity, apart from its handlers.</summary>
internal static class EntityClasses
{
    /// <summary>Returns the type of the entity's state.</summary>
    /// <exception cref="NotSupportedException">The class cannot be an entity.</exception>
    public static Type StateOf(Type entity)
    {
        if (entity.IsAbstract || entity.GetConstructors() is [])
        {
            throw new NotSupportedException("It must be a concrete class with a public constructor.");
        }

        Type state = TypeShape.Lineage(entity).FirstOrDefault(each => each.IsGenericType && each.GetGenericTypeDefinition() == typeof(Entity<>))
            ?.GenericTypeArguments[0] ?? throw new NotSupportedException("It must derive from Entity<TState>.");

        // The parameters of a primary constructor become fields that end in ">P".
        if (TypeShape.Lineage(entity).Where(each => each != typeof(Entity)).SelectMany(each => each.GetFields(TypeShape.Declared))
            .FirstOrDefault(each => !each.IsInitOnly && !each.Name.EndsWith(">P", StringComparison.Ordinal)) is { } mutable)
        {
            string name = mutable.Name.Split('>')[0].TrimStart('<');
            throw new NotSupportedException($"'{name}' would be forgotten after each call. Move it into {state.Name}, or make it readonly.");
        }

        return state;
    }
}
