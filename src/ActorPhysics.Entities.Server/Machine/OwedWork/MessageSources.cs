using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>Tells who fills a shard's queue of messages. Only the leader asks, so a sample is enough.</summary>
internal static class MessageSources
{
    private const ulong ManyOfEntity = 64;
    private const int SampledLanes = 64;
    private const int ManyLanesOfType = 16;

    /// <summary>Whether the entity has many unsent messages, or its type has many lanes that are next.</summary>
    public static bool IsOne(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        ReadOnlySpan<byte> type = entity[..(entity.IndexOf((byte)'/') + 1)];
        return HasManyUnsent(tables, entity)
            || LanesOf(tables, type, LaneState.Ready) + LanesOf(tables, type, LaneState.Waiting) >= ManyLanesOfType;
    }

    private static bool HasManyUnsent(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        byte[] prefix = OwedKeys.MessageLane(entity, receiver: []);
        ulong unsent = 0;
        StoreCursor row = tables.Store.Scan(prefix, KeyBounds.After(prefix));
        while (unsent < ManyOfEntity && row.MoveNext())
        {
            LaneRow lane = LaneRow.Parser.ParseFrom(row.Value);
            unsent += lane.End - lane.Head.Position;
        }

        return unsent >= ManyOfEntity;
    }

    private static int LanesOf(EntityTables tables, ReadOnlySpan<byte> type, LaneState state)
    {
        int lanes = 0;
        StoreCursor row = tables.Store.Scan(
            OwedKeys.IndexPrefix(OwedQueues.Messages, state), OwedKeys.IndexEnd(OwedQueues.Messages, state));
        for (int left = SampledLanes; left > 0 && row.MoveNext(); left--)
        {
            lanes += EntityKeys.EntityOf(row.Key).StartsWith(type) ? 1 : 0;
        }

        return lanes;
    }
}
