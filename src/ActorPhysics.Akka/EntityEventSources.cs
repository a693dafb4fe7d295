using ActorPhysics.Entities;
using Akka;
using Akka.Streams.Dsl;

namespace ActorPhysics.Akka;

/// <summary>The events of entities for Akka.Streams.</summary>
public static class EntityEventSources
{
    /// <summary>Returns <see cref="EntityEvents{TEvent}.FollowAsync"/> as a source. It reads only as fast as the stream asks.</summary>
    /// <param name="after">An <see cref="EntityEvent{TEvent}.Token"/>, to go on from there.</param>
    public static Source<EntityEvent<TEvent>, NotUsed> AsSource<TEvent>(this EntityEvents<TEvent> events, string? after = null)
        where TEvent : class
    {
        ArgumentNullException.ThrowIfNull(events);

        // The read filters get the request values of this caller, which the stream's actor does not have.
        IAsyncEnumerable<EntityEvent<TEvent>> followed = events.FollowAsync(after);
        return Source.From(() => followed);
    }
}
