using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Receipts;

/// <summary>The stored replies. An erasure takes their data and leaves the receipts themselves, so that no repeat takes effect.</summary>
internal sealed class ReceiptsFeature : Feature
{
    // Each outcome adds at most one row to sweep.
    private const int SweptPerOutcome = 4;

    public override Table[] Tables =>
    [
        Table.BesideState(EntityTable.Receipts, afterDeletion: Remains.Data, afterErasure: Remains.RowsWithoutData)
            .Rewound(),
        Table.BesideState(EntityTable.Sweeps, afterDeletion: Remains.RowsWithoutData, afterErasure: Remains.RowsWithoutData).ByTime(),
    ];

    public override void OnErase(in EntityWrite write, ErasureRow rest)
    {
        foreach (Receipt receipt in write.Row.Callers.SelectMany(caller => caller.Receipts).Where(receipt => ReceiptTable.HasData(receipt.Reply)))
        {
            receipt.Reply = Erased(receipt.Reply);
        }

        rest.NextReceipt = ByteString.CopyFrom(ReceiptsOf(write.Entity));
    }

    public override bool ContinueErasure(in ErasureStep step)
    {
        if (!step.Rest.NextReceipt.IsEmpty)
        {
            step.Rest.NextReceipt = EraseReplies(step);
        }

        return !step.Rest.NextReceipt.IsEmpty;
    }

    public override void Expire(in EntityWrite write) => ReceiptTable.Sweep(write.Tables, SweptPerOutcome * write.Commit.Outcomes.Count);

    public override void OnMerge(EntityTables tables, Catalog arriving) =>
        tables.ChangeCatalog().ResultsUntil = Math.Max(tables.Catalog.ResultsUntil, arriving.ResultsUntil);

    public override ulong NextDue(EntityTables tables) => TransactionResults.NextSweep(tables);

    public override void Step(EntityTables tables, in ApplyContext context) => TransactionResults.Sweep(tables, context.Time);

    /// <summary>Returns where to go on; empty at the end.</summary>
    private static ByteString EraseReplies(in ErasureStep step)
    {
        EntityTables tables = step.Tables;
        ulong before = step.Clock;
        byte[] prefix = ReceiptsOf(step.Entity);
        List<(byte[] Key, Receipt Receipt)> rows = [];
        StoreCursor cursor = tables.Store.Scan(step.Rest.NextReceipt.Span, KeyBounds.After(prefix));
        bool hasMore;
        while ((hasMore = cursor.MoveNext()) && rows.Count < ErasuresFeature.RowsPerStep)
        {
            rows.Add((cursor.Key.ToArray(), Receipt.Parser.ParseFrom(cursor.Value)));
        }

        ByteString next = hasMore ? ByteString.CopyFrom(cursor.Key) : ByteString.Empty;
        foreach ((byte[] key, Receipt receipt) in rows.Where(each => each.Receipt.Clock < before && ReceiptTable.HasData(each.Receipt.Reply)))
        {
            if (TransactionResults.IsLink(key.AsSpan(prefix.Length), step.Context))
            {
                TransactionResults.OrderErasure(step, receipt.Reply.Json);
            }

            receipt.Reply = Erased(receipt.Reply);
            tables.Put(key, receipt);
        }

        return next;
    }

    private static CallReply Erased(CallReply reply) =>
        new(reply)
        {
            Json = ByteString.Empty,
            Reason = reply.Kind == ReplyKind.Done ? "" : ReceiptRules.ErasedRefusal,
            Caller = null,
            IsErased = true
        };

    private static byte[] ReceiptsOf(ReadOnlySpan<byte> entity) => EntityKeys.Owned(EntityTable.Receipts, entity, []);
}
