using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.OwedWork;

/// <summary>
/// What an entity still owes when it is erased. A call or message may be a refund, so it is delivered. Its mark passes to its answer, and keeps
/// that from storing anything. See docs/design/erasure.md.
/// </summary>
internal static class ErasedWork
{
    // These decide replicated state, so they cannot change.
    private const int RowsPerStep = 128;
    private const int BytesPerStep = 1024 * 1024;

    /// <summary>The item's mark, even if the erasure's steps have yet to reach it. It is 0 for any other item.</summary>
    public static uint MarkOf(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item) =>
        item.AfterErasure == 0 && item.Number < tables.Catalog.LastErasure && item.Number < Tombstones.ClockOf(tables, entity)
            ? ErasedAnswers.Answered
            : item.AfterErasure;

    /// <summary>Whether the item is a call that the steps of an erasure have yet to cancel.</summary>
    public static bool AwaitsCancellation(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item) =>
        !tables.Erasures.IsEmpty && !OwedQueues.IsOfEntities(item.Queue)
        && Tombstones.Find(tables, entity) is { } last && item.Number < last.Clock
        && (last.CancelsCalls || IsCancelling(tables, entity, since: item.Number));

    /// <summary>Whether a message to itself from the time of the entity's last erasure is about to be delivered.</summary>
    public static bool IsOwnMessageDue(EntityTables tables, ByteString entity)
    {
        var own = new OwedItem { Queue = OwedQueues.Messages, Call = new EntityCall { Key = entity } };
        return Tombstones.Find(tables, entity.Span) is { } last
            && tables.Lanes.Find(OwedKeys.Lane(entity.Span, own)) is { State: LaneState.Ready, Head.Attempts: 0 } lane
            && lane.Head.Since <= last.Time
            && !SteeringFeature.IsPaused(tables, entity.Span);
    }

    /// <summary>The followers come first, because one may become the head of its lane between two steps.</summary>
    public static ByteString StartOf(ReadOnlySpan<byte> entity) => ByteString.CopyFrom(EntityKeys.Owned(EntityTable.Followers, entity, []));

    /// <summary>Returns whether there is more.</summary>
    public static bool Continue(in ErasureStep step)
    {
        if (step.Rest.NextOwed.Span is [(byte)EntityTable.Followers, ..])
        {
            step.Rest.NextOwed = MarkPage(step, EntityTable.Followers) ?? ByteString.CopyFrom(EntityKeys.Owned(EntityTable.Lanes, step.Entity, []));
        }

        if (step.Rest.NextOwed.Span is [(byte)EntityTable.Lanes, ..])
        {
            step.Rest.NextOwed = MarkPage(step, EntityTable.Lanes) ?? ByteString.Empty;
        }

        return !step.Rest.NextOwed.IsEmpty;
    }

    /// <summary>A plain erasure replaces the tombstone of one that cancels calls, whose steps may still go on.</summary>
    private static bool IsCancelling(EntityTables tables, ReadOnlySpan<byte> entity, ulong since)
    {
        for (StoreCursor row = tables.Erasures.From(Math.Max(since, tables.Erasures.Earliest)); row.MoveNext();)
        {
            if (EntityKeys.EntityOf(row.Key).SequenceEqual(entity) && ErasureRow.Parser.ParseFrom(row.Value).CancelsCalls)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns where to go on; null at the end.</summary>
    private static ByteString? MarkPage(in ErasureStep step, EntityTable table)
    {
        List<byte[]> keys = [];
        StoreCursor row = step.Tables.Store.Scan(step.Rest.NextOwed.Span, KeyBounds.After(EntityKeys.Owned(table, step.Entity, [])));
        bool hasMore;
        for (int bytes = 0; (hasMore = row.MoveNext()) && keys.Count < RowsPerStep && bytes < BytesPerStep; bytes += row.Value.Length)
        {
            keys.Add(row.Key.ToArray());
        }

        ByteString? next = hasMore ? ByteString.CopyFrom(row.Key) : null;
        foreach (byte[] key in keys)
        {
            Mark(step, key, table == EntityTable.Lanes ? step.Tables.Lanes.Find(key) : null);
        }

        return next;
    }

    /// <param name="lane">Null if the key is a follower's.</param>
    private static void Mark(in ErasureStep step, byte[] key, LaneRow? lane)
    {
        EntityTables tables = step.Tables;
        OwedItem item = lane?.Head ?? tables.Find(key, OwedItem.Parser)!;
        if (item.Number > step.Clock)
        {
            return;
        }

        item.LastFailure = "";
        item.Checkpoint = ByteString.Empty;
        bool cancels = step.Rest.CancelsCalls && !OwedQueues.IsOfEntities(item.Queue);
        if (item.Call.Origin is { } firing)
        {
            // Its timer is gone, so its queue drops it.
            item.Call = new EntityCall { Key = item.Call.Key, Origin = new Origin { TimerToken = firing.TimerToken }, Message = new Message() };
            item.Ending = item.Ending == Ending.None ? Ending.None : Ending.Cancelled;
        }
        else
        {
            tables.Queues.Change(item.Queue).OfErased += item.AfterErasure == 0 ? 1 : 0;
            KeptLetters.KeepByDefault(item, step.Context.MachineVersion);
            item.AfterErasure = Math.Max(item.AfterErasure, cancels ? ErasedAnswers.Unanswered : ErasedAnswers.Answered);
        }

        tables.Put(key, (IMessage?)lane ?? item);
        if (cancels && item.Ending == Ending.None)
        {
            Sends.End(tables, step.Context, lane is null ? key : OwedKeys.Item(key, item.Position), Ending.Cancelled);
        }
    }
}
