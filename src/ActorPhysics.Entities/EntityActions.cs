using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities;

/// <summary>
/// What else a handler can do, as in <c>this.Record(new Shipped())</c>. These are extension methods, so that they hide no
/// member of an existing entity.
/// </summary>
public static class EntityActions
{
    /// <summary>
    /// Returns a handle whose calls are part of this handler's call: all their changes commit together, or none does.
    /// See docs/guide/entities-partitions.md.
    /// </summary>
    public static EntityRef Get<TEntity>(this Entity caller, string id)
        where TEntity : Entity
    {
        ArgumentNullException.ThrowIfNull(caller);
        HandlerContext context = caller.Context;
        EntityTransaction transaction = caller.CurrentRun!.OpenTransaction();
        context.RequireReach(context.Type.Types.Require(typeof(TEntity)), id);
        return transaction.Get<TEntity>(id);
    }

    /// <summary>
    /// Returns the states of a type, for gets and for queries of a partition. What they read stays true until this
    /// handler's call has committed.
    /// </summary>
    /// <param name="type">The registered name. Needed only if several entity types have this state.</param>
    public static EntityStates<TState> States<TState>(this Entity reader, string? type = null)
        where TState : class
    {
        ArgumentNullException.ThrowIfNull(reader);
        HandlerContext context = reader.Context;
        reader.CurrentRun!.OpenTransaction();
        return context.Entities!.States<TState>(type);
    }

    /// <summary>
    /// Sends a request to another entity once this call is committed. Its reply, refusal or time-out comes back as one
    /// <see cref="Answer{TRequest, TReply}"/>. See docs/guide/entities-asking.md.
    /// </summary>
    /// <param name="request">An <see cref="IRequest{TReply}"/>. It takes effect once, in order with this entity's messages to that one.</param>
    /// <param name="timeout">
    /// Ends the wait, unless it is <see cref="Timeout.InfiniteTimeSpan"/>. The request is still delivered, before any later message.
    /// Its reply then comes as a <see cref="LateAnswer{TRequest, TReply}"/>.
    /// </param>
    public static void Ask<TEntity>(this Entity asker, string id, object request, TimeSpan timeout)
        where TEntity : Entity
    {
        ArgumentNullException.ThrowIfNull(asker);
        asker.Context.Ask(typeof(TEntity), id, request, timeout);
    }

    /// <summary>Asks up to 256 entities. One <see cref="Answers{TRequest, TReply}"/> comes back when all have answered, or the time is up.</summary>
    /// <inheritdoc cref="Ask"/>
    public static void AskAll<TEntity, TRequest>(this Entity asker, IEnumerable<(string Id, TRequest Request)> requests, TimeSpan timeout)
        where TEntity : Entity
        where TRequest : notnull
    {
        ArgumentNullException.ThrowIfNull(asker);
        ArgumentNullException.ThrowIfNull(requests);
        asker.Context.AskAll(typeof(TEntity), typeof(TRequest), [.. requests.Select(each => (each.Id, (object)each.Request))], timeout);
    }

    /// <summary>
    /// Adds an event to the entity's history, committed with this call. It outlasts <c>Delete</c>. See docs/guide/entities-events.md.
    /// </summary>
    /// <param name="happened">It is stored under the full name of its class, or its <see cref="EventNameAttribute"/>.</param>
    public static void Record(this Entity entity, object happened)
    {
        ArgumentNullException.ThrowIfNull(entity);
        ArgumentNullException.ThrowIfNull(happened);
        entity.Context.Record(happened);
    }

    /// <summary>
    /// As <c>Delete</c>, and also removes the entity's events, past states and stored replies. A repeated request still takes effect only once.
    /// See docs/guide/entities-erasure.md.
    /// </summary>
    public static void Erase(this Entity entity) => entity.Erase(cancelCalls: false);

    /// <inheritdoc cref="Erase(Entity)"/>
    /// <param name="cancelCalls">Whether the pending calls of earlier handlers get no further attempt. Otherwise they are still made.</param>
    public static void Erase(this Entity entity, bool cancelCalls)
    {
        ArgumentNullException.ThrowIfNull(entity);
        entity.Context.Erase(cancelCalls);
    }

    /// <summary>
    /// As <see cref="Erase(Entity)"/>, and in the same commit the entity goes on with an anonymous state, such as one with only its balance.
    /// The timers, items and events that the handler adds afterwards are kept too. See docs/guide/entities-erasure.md.
    /// </summary>
    /// <param name="state">It becomes <c>State</c>, and must hold no personal data.</param>
    /// <param name="cancelCalls">Whether the pending calls of earlier handlers get no further attempt. Otherwise they are still made.</param>
    public static void EraseAndKeep<TState>(this Entity<TState> entity, TState state, bool cancelCalls = false)
        where TState : class, new()
    {
        ArgumentNullException.ThrowIfNull(entity);
        ArgumentNullException.ThrowIfNull(state);
        entity.Context.EraseAndKeep(state, cancelCalls);
    }
}
