using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Machine;

/// <summary>The stored replies. An erasure takes their data and leaves the receipts themselves, so that no repeat takes effect.</summary>
internal sealed class ReceiptsFeature : Feature
{
    // Each outcome adds at most one row to sweep.
    private const int SweptPerOutcome = 4;
    private const string ErasedRefusal = "The request was refused, and the reason has been erased.";

    public override Table[] Tables =>
    [
        Table.BesideState(EntityTable.Receipts, afterDeletion: Remains.Data, afterErasure: Remains.RowsWithoutData),
        Table.BesideState(EntityTable.Sweeps, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData).ByTime(),
    ];

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        foreach (Receipt receipt in write.Row.Callers.SelectMany(caller => caller.Receipts).Where(receipt => Receipts.HasData(receipt.Reply)))
        {
            receipt.Reply = Erased(receipt.Reply);
        }

        rest.NextReceipt = ByteString.CopyFrom(ReceiptsOf(write.Entity));
    }

    public override bool ContinueErasure(EntityTables tables, ReadOnlySpan<byte> entity, ErasureRow rest, ulong clock)
    {
        if (!rest.NextReceipt.IsEmpty)
        {
            rest.NextReceipt = EraseReplies(tables, entity, rest.NextReceipt.Span, before: clock);
        }

        return !rest.NextReceipt.IsEmpty;
    }

    public override void Expire(in EntityWrite write) => Receipts.Sweep(write.Tables, SweptPerOutcome * write.Commit.Outcomes.Count);

    /// <summary>Returns where to go on; empty at the end.</summary>
    /// <param name="before">The clock of the erasure. Later replies stay.</param>
    private static ByteString EraseReplies(EntityTables tables, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> from, ulong before)
    {
        List<(byte[] Key, Receipt Receipt)> rows = [];
        StoreCursor cursor = tables.Store.Scan(from, EntityKeys.After(ReceiptsOf(entity)));
        bool hasMore;
        while ((hasMore = cursor.MoveNext()) && rows.Count < ErasuresFeature.RowsPerStep)
        {
            rows.Add((cursor.Key.ToArray(), Receipt.Parser.ParseFrom(cursor.Value)));
        }

        ByteString next = hasMore ? ByteString.CopyFrom(cursor.Key) : ByteString.Empty;
        foreach ((byte[] key, Receipt receipt) in rows.Where(each => each.Receipt.Clock < before && Receipts.HasData(each.Receipt.Reply)))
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
