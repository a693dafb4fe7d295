using ActorPhysics.Entities.Machine;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Runtime;

/// <summary>What messages and repairs must know of an entity beside its row.</summary>
/// <param name="AreRead">False if the batch has neither.</param>
/// <param name="PutBackToken">See <see cref="PutBacksFeature.TokenOf"/>.</param>
internal readonly record struct EntityMarks(bool AreRead, Tombstone? Erasure, ulong PutBackToken)
{
    public static EntityMarks Read(EntityTables tables, ReadOnlySpan<byte> entity, List<PendingCall> batch)
    {
        if (batch.TrueForAll(static each => each.Call is { Queued: null, Repair: null }))
        {
            return default;
        }

        ulong token = batch[0].Call.Repair?.PutBack is null ? 0 : PutBacksFeature.TokenOf(tables, entity);
        return new EntityMarks(AreRead: true, Tombstones.Find(tables, entity), token);
    }
}
