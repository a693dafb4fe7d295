using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Protocol.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>The timers, messages and calls that were given up, by their ids.</summary>
internal static class DeadLetters
{
    /// <summary>It decides replicated state, so it cannot change.</summary>
    public const string UnknownReason = "It was given up.";

    private const int LongestReason = 300;

    /// <summary>A reason as operators see it: with the entity and the request.</summary>
    public static string Describe(OwedItem item, string reason)
    {
        string text = $"{item.Call.Key.ToStringUtf8()} {item.Call.Message.Name}: {reason}";
        return text.Length <= LongestReason ? text : text[..(char.IsHighSurrogate(text[LongestReason - 1]) ? LongestReason - 1 : LongestReason)];
    }

    /// <summary>Adds the letter of work that has left its lane, so that later work may overtake it.</summary>
    public static void AddInOrder(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem item, Settlement end)
    {
        if (context.MachineVersion >= EntityVersions.Release07 && item.Order == 0)
        {
            item.Order = item.Number;
        }

        Add(tables, entity, item, end, context.Time);
    }

    public static void Add(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item, Settlement end, LogTime now)
    {
        byte[] key = OwedKeys.Dead(item.Id.Span, entity);

        // A forced requeue of its cause may have made it again.
        Remove(tables, key);
        var dead = new DeadRow { Item = item, GivenUpAt = now.UnixMilliseconds, Reason = end.Reason, IsInDoubt = end.IsInDoubt };
        dead.IsAnswered = end.HasLostReply;
        dead = DeadLetterErasures.IsOfErased(tables, key, dead) ? DeadLetterErasures.Erase(dead) : dead;
        tables.Put(key, dead);
        tables.Queues.CountDead(dead.Item, change: 1);
        LetterOrder.Add(tables, entity, dead.Item);
        RequeueDoubts.CountLetter(tables, entity, item, change: 1);
    }

    /// <summary>The letter lacks the request and its step's tag, since it is only there to be seen and dropped.</summary>
    public static void NoteLostReply(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, OwedItem call, Settlement end)
    {
        if (end.HasLostReply && context.MachineVersion >= EntityVersions.Release06)
        {
            var named = new EntityCall { Key = call.Call.Key, Message = new Message { Name = call.Call.Message.Name } };
            Add(tables, entity, new OwedItem(call) { Call = named, OutlastsErasure = false, Order = 0 }, end, context.Time);
        }
    }

    public static void Remove(EntityTables tables, ReadOnlySpan<byte> key)
    {
        if (tables.Find(key, DeadRow.Parser) is { } dead)
        {
            tables.Store.Delete(key);
            tables.Queues.CountDead(dead.Item, change: -1);
            LetterOrder.Remove(tables, EntityKeys.EntityOf(key), dead.Item);
            RequeueDoubts.CountLetter(tables, EntityKeys.EntityOf(key), dead.Item, change: -1);
        }
    }

    public static DeadEffect ToEffect(ReadOnlySpan<byte> key, DeadRow dead) =>
        new(OwedListing.ToEffect(EntityKeys.EntityOf(key), dead.Item), dead.Item.Attempts, new LogTime(dead.GivenUpAt), dead.Reason);
}
