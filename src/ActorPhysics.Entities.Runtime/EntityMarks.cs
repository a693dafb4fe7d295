using ActorPhysics.Entities.Machine;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Runtime;

/// <summary>What messages and repairs must know of an entity beside its row.</summary>
/// <param name="AreRead">False if the batch has neither.</param>
/// <param name="PutBackToken">See <see cref="PutBacksFeature.TokenOf"/>.</param>
internal readonly record struct EntityMarks(bool AreRead, Tombstone? Erasure, ulong PutBackToken)
{
    /// <summary>The effect id of the timer's firing with which the batch begins; null if it has none.</summary>
    public ByteString? Firing { get; init; }

    public static EntityMarks Read(EntityTables tables, ReadOnlySpan<byte> entity, List<PendingCall> batch)
    {
        TimerRow? timer = batch is [{ Origin: { TimerToken: not 0 } origin }, ..] ? TimerRows.FindAwaited(tables, entity, origin) : null;
        ByteString? firing = timer is null ? null : EffectIds.OfFiring(entity, timer);
        if (batch.TrueForAll(static each => each.Call is { Queued: null, Repair: null }))
        {
            return new EntityMarks { Firing = firing };
        }

        ulong token = batch[0].Call.Repair?.PutBack is null ? 0 : PutBacksFeature.TokenOf(tables, entity);
        return new EntityMarks(AreRead: true, Tombstones.Find(tables, entity), token) { Firing = firing };
    }
}
