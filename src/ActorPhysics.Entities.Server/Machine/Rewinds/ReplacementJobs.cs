using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Machine.Steps;
using ActorPhysics.Entities.Server.Machine.Timers;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>
/// Drops the work and the receipts of an entity that is put back, and adds those that its import has staged. What
/// exceeds one step is a job of the shard, so no entity depends on the importing process for being whole.
/// </summary>
internal static class ReplacementJobs
{
    // Of rows that are dropped, and of those that are added. It decides replicated state, so it cannot change.
    private const int RowsPerStep = 200;

    public static bool IsUnderWay(EntityTables tables, ReadOnlySpan<byte> entity) => Find(tables, entity) is not null;

    /// <summary>The row has its new state by now.</summary>
    public static void Begin(in EntityWrite write, Replacement replacement)
    {
        EntityTables tables = write.Tables;
        MemberRow member = Members.Find(tables, write.Entity)!;
        Abandon(tables, write.Entity);
        PutBacksFeature.Forget(tables, write.Entity);
        ItemRows.DropAll(tables, write.Entity, write.Row);
        write.Row.Collections.Add(member.StagedItems?.Collections ?? []);
        CancelTimers(tables, write.Entity, replacement.KeepsTimers);

        var job = new ReplacementJob
        {
            DroppingFrom = StartOf(EntityTable.Lanes, write.Entity),
            StagedWork = member.StagedWork,
        };
        tables.Replacements.Add(KeyOf(write.Entity), EntityRequests.Encode(job));
        member.StagedItems = null;
        member.StagedWork = null;
        member.Replacement = replacement;
        Members.Save(tables, write.Entity, member);
    }

    public static void Step(EntityTables tables, in ApplyContext context)
    {
        if (tables.Replacements.TakeFirst() is ({ } key, { } job))
        {
            Continue(tables, context, EntityKeys.EntityOf(key), ReplacementJob.Parser.ParseFrom(job));
        }
    }

    public static void Continue(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity)
    {
        ReplacementJob job = Find(tables, entity)!;
        tables.Store.Delete(KeyOf(entity));
        Continue(tables, context, entity, job);
    }

    public static void Abandon(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        if (Find(tables, entity) is { } job)
        {
            ItemRows.DropAll(tables, entity, job.StagedWork ?? new EntityRow());
            tables.Store.Delete(KeyOf(entity));
        }
    }

    /// <summary>Whether a replacement has undone the letter. A pass through all letters removes those.</summary>
    public static bool IsUndone(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem letter) =>
        letter.Number < Members.Find(tables, entity)?.ReplacedClock && !Stays(tables, entity, letter);

    private static void Continue(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, ReplacementJob job)
    {
        bool isDropped = job.DroppingFrom.IsEmpty || TryDropAll(tables, context, entity, job);
        if (!isDropped || AddPage(tables, context, entity, job))
        {
            tables.Replacements.Add(KeyOf(entity), EntityRequests.Encode(job));
        }
    }

    private static void CancelTimers(EntityTables tables, ReadOnlySpan<byte> entity, bool keepsThoseOfHandlers)
    {
        if (!keepsThoseOfHandlers)
        {
            TimerCancellations.Begin(tables, entity, erases: false);
            return;
        }

        foreach (string name in StepItems.Timers)
        {
            TimerRows.Remove(tables, entity, name);
        }
    }

    private static bool TryDropAll(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, ReplacementJob job)
    {
        if (job.DroppingFrom[0] == (byte)EntityTable.Lanes)
        {
            job.DroppingFrom = DropLanes(tables, context, entity, job.DroppingFrom)
                ?? StartOf(EntityTable.Gathers, entity);
        }

        if (job.DroppingFrom[0] == (byte)EntityTable.Gathers)
        {
            job.DroppingFrom = DropRows(tables, entity, job.DroppingFrom) ?? StartOf(EntityTable.Receipts, entity);
        }

        if (job.DroppingFrom[0] == (byte)EntityTable.Receipts)
        {
            job.DroppingFrom = DropRows(tables, entity, job.DroppingFrom) ?? ByteString.Empty;
        }

        if (!job.DroppingFrom.IsEmpty)
        {
            return false;
        }

        tables.Store.Delete(StepsFeature.KeyOf(entity));
        MemberRow member = Members.Find(tables, entity)!;
        member.ReplacedClock = tables.Tick(context.Time);
        member.ReplacedAt = context.Time.UnixMilliseconds;
        Members.Save(tables, entity, member);
        DeadLetterErasures.RequirePass(tables, context.MachineVersion);
        return true;
    }

    /// <summary>
    /// Returns where to go on; null at the end. A call may end between two steps, and queue its answer. So the end is a
    /// step that has seen all lanes.
    /// </summary>
    private static ByteString? DropLanes(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, ByteString from)
    {
        ByteString start = StartOf(EntityTable.Lanes, entity);
        byte[] next = from.ToByteArray();
        for (int left = RowsPerStep; tables.Store.Scan(next, KeyBounds.After(start.Span)) is var row && row.MoveNext();)
        {
            next = row.Key.ToArray();
            LaneRow lane = LaneRow.Parser.ParseFrom(row.Value);
            if (Stays(tables, entity, lane.Head))
            {
                next = [.. next, 0];
                continue;
            }

            if (left-- == 0)
            {
                return ByteString.CopyFrom(next);
            }

            if (lane.Head.UnsentAnswers is { } held)
            {
                ItemRows.DropAll(tables, entity, new EntityRow { Collections = { held.Map } });
            }

            Places.Leave(tables, context, lane);
            tables.Lanes.RemoveHead(context, next, lane);
        }

        return from == start ? null : start;
    }

    /// <summary>Returns where to go on; null at the end.</summary>
    private static ByteString? DropRows(EntityTables tables, ReadOnlySpan<byte> entity, ByteString from)
    {
        ByteString start = StartOf((EntityTable)from[0], entity);
        List<byte[]> keys = [];
        StoreCursor row = tables.Store.Scan(from.Span, KeyBounds.After(start.Span));
        bool hasMore;
        while ((hasMore = row.MoveNext()) && keys.Count < RowsPerStep)
        {
            keys.Add(row.Key.ToArray());
        }

        ByteString? next = hasMore ? ByteString.CopyFrom(row.Key) : null;
        foreach (byte[] key in keys.Where(key => !OwnedRows.OutlastsPutBack(key.AsSpan(start.Length))))
        {
            tables.Store.Delete(key);
        }

        return next;
    }

    /// <summary>Returns whether there is more.</summary>
    private static bool AddPage(
        EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, ReplacementJob job)
    {
        if (job.StagedWork?.Collections is not [var staged])
        {
            return false;
        }

        ItemPage page = ItemRows.Read(
            tables, entity, new ReadItems { Collection = staged.Id, From = job.AddingFrom, Limit = RowsPerStep });
        var sender = new EntityRow { Turns = { job.Turns } };
        ulong frozenAt = Members.Find(tables, entity)!.FrozenAt;
        foreach (Item item in page.Items)
        {
            OwnedRows.Add(tables, context, entity, OwnedRow.Parser.ParseFrom(item.Value), sender, frozenAt);
        }

        if (!page.HasMore)
        {
            ItemRows.DropAll(tables, entity, job.StagedWork);
            return false;
        }

        job.AddingFrom = ByteString.CopyFrom([.. page.Items[^1].Key.Span, 0]);
        job.Turns.Clear();
        job.Turns.Add(sender.Turns);
        return true;
    }

    /// <summary>The firing of a timer that stays belongs to that timer.</summary>
    private static bool Stays(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item) =>
        OwnedRows.OutlastsPutBack(item)
        || (item.Call.Origin is { TimerToken: not 0 } firing
            && TimerRows.FindAwaited(tables, entity, firing) is not null);

    private static ByteString StartOf(EntityTable table, ReadOnlySpan<byte> entity) =>
        ByteString.CopyFrom(EntityKeys.Owned(table, entity, []));

    private static ReplacementJob? Find(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Replacements.IsEmpty ? null : tables.Find(KeyOf(entity), ReplacementJob.Parser);

    /// <summary>All jobs are due at once, so the entity alone finds its own.</summary>
    private static byte[] KeyOf(ReadOnlySpan<byte> entity) =>
        EntityKeys.Timed(EntityTable.Replacements, time: 0, entity);
}
