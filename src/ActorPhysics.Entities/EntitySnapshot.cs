using ActorPhysics.Entities.Moments;

namespace ActorPhysics.Entities;

/// <summary>
/// The states of all entities at one moment. It lasts while it is read at least every five seconds, for up to 15
/// minutes, and needs no disposal. Thread-safe. See docs/guide/entities-queries.md.
/// </summary>
public sealed class EntitySnapshot
{
    private readonly EntityClient _entities;
    private readonly Moment _moment;

    internal EntitySnapshot(EntityClient entities, Moment moment)
    {
        _entities = entities;
        _moment = moment;
    }

    /// <summary>
    /// Returns the states of a type at this moment. Once the snapshot has ended, a read throws an
    /// <see cref="EntityException"/> with <see cref="EntityFailure.Cliff"/>.
    /// </summary>
    /// <inheritdoc cref="EntityClient.States{TState}" path="/param"/>
    public EntityStates<TState> States<TState>(string? type = null)
        where TState : class => _entities.States<TState>(type).In(_moment);
}
