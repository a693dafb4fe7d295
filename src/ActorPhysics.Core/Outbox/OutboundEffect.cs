using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Protocol.Outbox;

/// <summary>What a command wants done in the outside world: it is part of the replicated state until that is done.</summary>
/// <param name="Id">Where it came from; the idempotency key of every delivery.</param>
/// <param name="Destination">Who delivers it, by the name that the hosts know.</param>
/// <param name="OrderingKey">Effects of one key and group leave one after the other, in order; empty: in no order.</param>
/// <param name="EmittedAt">The time of the entry that emitted it.</param>
/// <param name="Owner">The key of the command that emitted it, with which it changes its group; null outside of spaces.</param>
public sealed record OutboundEffect(
    EffectId Id, string Destination, string OrderingKey, ReadOnlyMemory<byte> Payload, LogTime EmittedAt, SpaceKey? Owner)
{
    /// <summary>The destination of timers and of messages between entities, which every node delivers.</summary>
    internal const string EntityDestination = "$entity";

    private const int OverheadBytes = 256;

    /// <summary>What it counts for in the bounds of an outbox.</summary>
    public long CostBytes => OverheadBytes + Payload.Length + Destination.Length + OrderingKey.Length;
}

/// <summary>An effect that a group has to deliver.</summary>
/// <param name="Number">Its place in the order of the group's outbox; never given twice in a group.</param>
/// <param name="Owed">The entry by which this group owes it: that of the command, of the parcel that brought it, or of the order to try again.</param>
public sealed record OwedEffect(ulong Number, OutboundEffect Effect, Coordinate Owed);

/// <summary>An effect that was given up: it may have been carried out or not, and a person decides what becomes of it.</summary>
/// <param name="Attempts">How often it was tried.</param>
/// <param name="Reason">What the last attempt came to.</param>
public sealed record DeadEffect(OutboundEffect Effect, uint Attempts, LogTime GivenUpAt, string Reason)
{
    /// <summary>Whether it is known that no later effect with its ordering key has been delivered.</summary>
    internal bool IsInOrder { get; init; }
}
