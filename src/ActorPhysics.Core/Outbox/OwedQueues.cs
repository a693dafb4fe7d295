using System.Diagnostics.CodeAnalysis;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Core.Outbox;

/// <summary>Names the queues of owed work. Each destination has one under its own name.</summary>
[Experimental("APINTERNAL")]
public static class OwedQueues
{
    /// <summary>The timers of entities that have fallen due.</summary>
    public const string Timers = "$timers";

    /// <summary>Messages between entities, and the answers to their calls.</summary>
    public const string Messages = OutboundEffect.EntityDestination;

    /// <summary>Has only dead letters, which name the erasures that a restore could not finish.</summary>
    public const string Erasures = "$erasures";

    /// <summary>Has only dead letters, which record the periods in which repeating timers and schedules have not run.</summary>
    public const string Periods = "$periods";

    public static string Of(OutboundEffect effect) => effect is { Destination: Messages, OrderingKey: "" } ? Timers : effect.Destination;

    /// <summary>Whether the queue is that of another system.</summary>
    public static bool IsDestination(string queue) => queue is not (Timers or Messages or Erasures or Periods);

    /// <summary>Whether entities handle the queue's items, and no other system.</summary>
    public static bool IsOfEntities(string queue) => queue is Timers or Messages;
}
