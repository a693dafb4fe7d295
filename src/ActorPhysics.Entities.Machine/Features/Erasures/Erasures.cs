using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>
/// Removes what a deletion leaves of an entity: its events, its states in the feed and the data of its stored replies. The receipts themselves
/// stay, so no repeat takes effect. What exceeds one step goes at the leader's time entries. See docs/design/events.md.
/// </summary>
internal static class Erasures
{
    private const int RowsPerStep = 2048;
    private const string ErasedRefusal = "The request was refused, and the reason has been erased.";

    public static bool HasData(CallReply reply) => !reply.IsErased && (!reply.Json.IsEmpty || reply.Reason.Length > 0);

    /// <summary>Call before the outcome stores anything.</summary>
    public static void Begin(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, EntityRow row)
    {
        foreach (Receipt receipt in row.Callers.SelectMany(caller => caller.Receipts).Where(receipt => HasData(receipt.Reply)))
        {
            receipt.Reply = Erased(receipt.Reply);
        }

        foreach (TimerRow timer in TimerRows.ReadAll(tables, entity))
        {
            DeadLetters.Remove(tables, OwedKeys.Dead((timer.IsDead ? EffectIds.OfFiring(entity, timer) : timer.DeadLetter).Span, entity));
        }

        ChangeFeed.Erase(tables, entity);
        row.PatchedChanges = 0;
        (long first, long last) = EventRows.MarkErased(tables, context, entity);
        var work = new ErasureRow { NextEvent = first, LastEvent = last, NextReceipt = ByteString.CopyFrom(ReceiptsOf(entity)) };
        Continue(tables, EntityKeys.Timed(EntityTable.Erasures, tables.Tick(context.Time), entity), work);
    }

    public static void Step(EntityTables tables)
    {
        ErasureRow? work = null;
        if (tables.Erasures.TakeWhile(row => work is null && (work = ErasureRow.Parser.ParseFrom(row.Value)) is not null) is [var key])
        {
            Continue(tables, key, work!);
        }
    }

    private static void Continue(EntityTables tables, byte[] key, ErasureRow work)
    {
        ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
        for (int left = RowsPerStep; left > 0 && work.NextEvent <= work.LastEvent; left--)
        {
            EventRows.Remove(tables, entity, work.NextEvent++);
        }

        if (!work.NextReceipt.IsEmpty)
        {
            work.NextReceipt = EraseReplies(tables, entity, work.NextReceipt.Span, before: EntityKeys.TimeOf(key));
        }

        if (work.NextEvent <= work.LastEvent || !work.NextReceipt.IsEmpty)
        {
            tables.Erasures.Add(key, EntityRequests.Encode(work));
        }
    }

    /// <summary>Returns where to go on; empty at the end.</summary>
    /// <param name="before">The clock of the erasure. Later replies stay.</param>
    private static ByteString EraseReplies(EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> from, ulong before)
    {
        List<(byte[] Key, Receipt Receipt)> rows = [];
        StoreCursor cursor = tables.Store.Scan(from, EntityKeys.After(ReceiptsOf(entity)));
        bool hasMore;
        while ((hasMore = cursor.MoveNext()) && rows.Count < RowsPerStep)
        {
            rows.Add((cursor.Key.ToArray(), Receipt.Parser.ParseFrom(cursor.Value)));
        }

        ByteString next = hasMore ? ByteString.CopyFrom(cursor.Key) : ByteString.Empty;
        foreach ((byte[] key, Receipt receipt) in rows.Where(each => each.Receipt.Clock < before && HasData(each.Receipt.Reply)))
        {
            receipt.Reply = Erased(receipt.Reply);
            tables.Put(key, receipt);
        }

        return next;
    }

    private static CallReply Erased(CallReply reply) =>
        new(reply) { Json = ByteString.Empty, Reason = reply.Kind == ReplyKind.Done ? "" : ErasedRefusal, IsErased = true };

    private static byte[] ReceiptsOf(ReadOnlySpan<byte> entity) => EntityKeys.Owned(EntityTable.Receipts, entity, []);
}
