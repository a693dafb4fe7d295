namespace ActorPhysics.Entities;

/// <summary>
/// Decides which entities a caller may read through <see cref="EntityClient.States{TState}"/> and <see cref="EntityClient.Events{TEvent}"/>.
/// Register it as a service in each process that reads, also in a front end. See docs/guide/entities-context.md.
/// </summary>
public interface IEntityReadFilter
{
    /// <summary>
    /// Is asked about each entity, under the reader's <see cref="RequestValues"/>. After false, a read of that one entity throws a
    /// <see cref="RefusedException"/>, and a read of many leaves it out. An exception fails the whole read.
    /// </summary>
    ValueTask<bool> AllowsAsync(EntityRead read, CancellationToken cancellation);
}

/// <summary>An entity that a caller is about to see. It need not exist.</summary>
/// <param name="Type">The name under which the entity is registered.</param>
public sealed record EntityRead(string Type, string Id, EntityReadKind Kind);

/// <summary>What a caller would see of an entity.</summary>
public enum EntityReadKind
{
    /// <summary>Its state, by a read, list, query, count or watch, the items of its maps and lists, or the progress of its calls.</summary>
    State = 0,

    /// <summary>Its events.</summary>
    Events = 1,
}
