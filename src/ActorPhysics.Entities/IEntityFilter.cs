namespace ActorPhysics.Entities;

/// <summary>
/// Runs around every handler, for authorization and logging. Register it as a service; several run in the order of their registration. Like a
/// handler, it may run more than once for one call. See docs/guide/entities-context.md.
/// </summary>
public interface IEntityFilter
{
    /// <summary>Throw a <see cref="RefusedException"/> to turn the call away. What the handler throws counts even if the filter catches it.</summary>
    /// <param name="handle">Runs the further filters and the handler. Await it once.</param>
    ValueTask InvokeAsync(EntityInvocation invocation, Func<ValueTask> handle);
}

/// <summary>The call that a handler is about to get.</summary>
/// <param name="Type">The name under which the entity is registered.</param>
/// <param name="Request">The handler's argument.</param>
/// <param name="IsFromClient">False for a timer, a message or an answer, which follows from a call that has passed the filters before.</param>
public sealed record EntityInvocation(string Type, string Id, object Request, bool IsFromClient)
{
    /// <summary>
    /// Whether the call repeats an idempotency key under other request values. No handler runs then, and the filters only decide whether the caller
    /// gets the stored reply.
    /// </summary>
    public bool IsRepeat { get; init; }

    internal bool IsSharedByTenants { get; init; }
}
