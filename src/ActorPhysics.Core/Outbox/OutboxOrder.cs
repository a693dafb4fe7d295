using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>How an effect ended.</summary>
/// <param name="Number">In the outbox of the group that is told.</param>
/// <param name="IsDelivered">The receiver has carried it out; else it is given up.</param>
/// <param name="Reason">Why it is given up; empty when delivered.</param>
public sealed record EffectEnd(ulong Number, bool IsDelivered, uint Attempts, string Reason)
{
    /// <summary>The effect that had this number; null if the leader did not say. A replay that emits other effects gives the numbers to others.</summary>
    internal EffectId? Id { get; init; }

    public static EffectEnd Delivered(ulong number) => new(number, IsDelivered: true, 0, "");
}

/// <summary>
/// A command for the outbox of a group: effects that ended, and what a person decided about those that were given up. What is said of effects that the group
/// does not have, or not any more, changes nothing, so the same order may come again.
/// </summary>
public sealed record OutboxOrder(ImmutableArray<EffectEnd> Ended, ImmutableArray<EffectId> Requeued, ImmutableArray<EffectId> Dropped)
{
    public static OutboxOrder End(ImmutableArray<EffectEnd> ended) => new(ended, [], []);

    public static OutboxOrder Requeue(params ImmutableArray<EffectId> effects) => new([], effects, []);

    public static OutboxOrder Drop(params ImmutableArray<EffectId> effects) => new([], [], effects);
}
