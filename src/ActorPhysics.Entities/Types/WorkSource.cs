using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Types;

/// <summary>What a handler was given, as the cause of the ids of its work.</summary>
/// <param name="HasIds">False in a unit test.</param>
/// <param name="Origin">Null in a transaction.</param>
/// <param name="Firing">The id of the firing, if the origin is a timer.</param>
internal readonly record struct WorkSource(bool HasIds, Origin? Origin = null, ByteString? Firing = null)
{
    /// <summary>Whether the entity has been through a restore or a put-back. Only a delivery knows that.</summary>
    public bool WasRewound { get; init; }

    /// <summary>The effect id of the timer's firing or the message; null for a client's request.</summary>
    public ByteString? Id => Origin switch
    {
        { TimerToken: not 0 } => Firing,
        { Caller: 0 } => EffectIds.OfReceipt(Origin.Receipt),
        _ => null,
    };
}
