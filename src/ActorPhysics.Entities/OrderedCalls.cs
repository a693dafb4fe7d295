using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Context;

namespace ActorPhysics.Entities;

/// <summary>What the actors of entities need of their node's client. See docs/design/actors.md.</summary>
[Experimental("APINTERNAL")]
public static class OrderedCalls
{
    /// <summary>Sends several requests, of which each takes effect only after the one before it.</summary>
    /// <returns>
    /// The ended calls of the first requests. The others have had no effect. If there is none, send the first alone.
    /// </returns>
    public static Task<Task<object?>[]> AskInOrderAsync<TEntity>(
        EntityClient entities, string id,
        IReadOnlyList<(object Request, string? IdempotencyKey, CallContext? Context)> requests)
        where TEntity : Entity
    {
        ArgumentNullException.ThrowIfNull(entities);
        return new CallRun(entities, entities.Types.Require(typeof(TEntity)), id).RunAsync(requests);
    }

    /// <summary>
    /// Has an orderly stop wait for this work as for a running call, also on the nodes that stop with this one.
    /// </summary>
    public static void AwaitAtStop(EntityClient entities, Task work)
    {
        ArgumentNullException.ThrowIfNull(entities);
        entities.Caller.WorkBeforeStop = work;
    }
}
