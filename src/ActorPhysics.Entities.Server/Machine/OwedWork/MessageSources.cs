using System.Text;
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
    private const int ManyLanes = 16;

    /// <summary>Whether the entity has many unsent messages, or its type has its share of the next lanes.</summary>
    public static bool IsOne(EntityTables tables, ReadOnlySpan<byte> entity) =>
        HasManyUnsent(tables, entity) || HasShareOfLanes(tables, TypeOf(entity));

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

    /// <summary>Some type always has at least the average, so a queue that many types fill keeps its bound.</summary>
    private static bool HasShareOfLanes(EntityTables tables, string type)
    {
        List<string> senders = [.. NextSenders(tables, LaneState.Ready), .. NextSenders(tables, LaneState.Waiting)];
        return senders.Count >= ManyLanes
            && senders.Count(sender => sender == type) * senders.Distinct().Count() >= senders.Count;
    }

    private static List<string> NextSenders(EntityTables tables, LaneState state)
    {
        List<string> types = [];
        StoreCursor row = tables.Store.Scan(
            OwedKeys.IndexPrefix(OwedQueues.Messages, state), OwedKeys.IndexEnd(OwedQueues.Messages, state));
        while (types.Count < SampledLanes && row.MoveNext())
        {
            types.Add(TypeOf(EntityKeys.EntityOf(row.Key)));
        }

        return types;
    }

    private static string TypeOf(ReadOnlySpan<byte> entity) => Encoding.UTF8.GetString(EntityRequests.TypeOf(entity));
}
