using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>The rule for what waits after a rewind, and an operator's decisions about single items.</summary>
internal static class WaitingWork
{
    /// <summary>The id of the rewind for whose release the item waits; null if it does not wait.</summary>
    public static ulong? FindRewind(
        EntityTables tables, HoldRules rules, ReadOnlySpan<byte> entity, LaneRow lane, OwedItem item)
    {
        if (item.Queue == OwedQueues.Timers || item.Ending != Ending.None || IsReleased(tables, item)
            || OwnedRows.OutlastsPutBack(item))
        {
            return null;
        }

        if (FindPutBack(tables, entity, item) is { } open
            && (item.Queue == OwedQueues.Messages ? lane.Leaves == open.Id : !rules.Sent.Contains(item.Queue)))
        {
            return open.Id;
        }

        return rules.IsHeldByRestore(item.Queue) ? ReleaseControl.RestoreId : null;
    }

    /// <summary>Whether only an entity of its sender's put-back may handle the message.</summary>
    public static bool StaysInside(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem message) =>
        FindPutBack(tables, entity, message) is not null && !IsReleased(tables, message)
            && !OwnedRows.OutlastsPutBack(message);

    /// <summary>A release from before a restore does not count.</summary>
    public static bool IsReleased(EntityTables tables, OwedItem item) => item.ReleasedAt > tables.Catalog.RewoundClock;

    /// <returns>How many of the items were there.</returns>
    public static int Decide(EntityTables tables, in ApplyContext context, DecideWaiting order)
    {
        if (context.MachineVersion < EntityVersions.Release07)
        {
            return 0;
        }

        int decided = 0;
        tables.NoteEpoch(context);
        foreach (ItemAddress address in order.Items)
        {
            if (Find(tables, address) is var (lane, item))
            {
                bool isDecided = order.Drops
                    ? TryDrop(tables, context, address, lane, item)
                    : TryRelease(tables, context, address, item);
                decided += isDecided ? 1 : 0;
            }
        }

        tables.Save();
        return decided;
    }

    private static OpenRewind? FindPutBack(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item) =>
        Members.FindOpen(tables, entity) is { } open && !open.Released.Contains(item.Queue) ? open : null;

    private static (LaneRow Lane, OwedItem Item)? Find(EntityTables tables, ItemAddress address)
    {
        if (address.Lane.Span is not [(byte)EntityTable.Lanes, ..]
            || tables.Lanes.Find(address.Lane.Span) is not { } lane)
        {
            return null;
        }

        OwedItem? item = lane.Head.Position == address.Position
            ? lane.Head
            : tables.Find(OwedKeys.Item(address.Lane.Span, address.Position), OwedItem.Parser);
        return item is { Ending: Ending.None, Queue: not OwedQueues.Timers } && item.Number == address.Number
            ? (lane, item)
            : null;
    }

    private static bool TryRelease(EntityTables tables, in ApplyContext context, ItemAddress address, OwedItem item)
    {
        item.ReleasedAt = Math.Max(tables.Tick(context.Time), tables.Catalog.RewoundClock + 1);
        tables.Lanes.Replace(address.Lane.Span, item);
        if (tables.Lanes.Find(address.Lane.Span) is { State: LaneState.Held } lane)
        {
            // The leader looks at a lane that it finds at a new place.
            tables.Lanes.Move(address.Lane.Span, lane, LaneState.Held, tables.Clock);
        }

        return true;
    }

    /// <summary>
    /// No receiver can have handled a message that waits, so even the head of a lane leaves without a settlement.
    /// </summary>
    private static bool TryDrop(
        EntityTables tables, in ApplyContext context, ItemAddress address, LaneRow lane, OwedItem item)
    {
        ReadOnlySpan<byte> key = address.Lane.Span;
        if (item.Queue != OwedQueues.Messages)
        {
            Sends.End(tables, context, OwedKeys.Item(key, item.Position), Ending.Dropped);
            return true;
        }

        if (FindRewind(tables, HoldRules.None, EntityKeys.EntityOf(key), lane, item) is null)
        {
            return false;
        }

        if (item == lane.Head)
        {
            tables.Lanes.RemoveHead(context, key, lane);
        }
        else
        {
            tables.Lanes.RemoveFollower(key, item);
        }

        var dropped = new Settlement
        {
            Reason = "An operator has dropped the request, which may have been handled before a put-back.",
        };
        Sends.Conclude(tables, context, EntityKeys.EntityOf(key), item, dropped, isDropped: true);
        return true;
    }
}
