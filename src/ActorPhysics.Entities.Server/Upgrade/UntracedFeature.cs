using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Events;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Upgrade;

/// <summary>
/// Finds what an erasure of release 0.4.0 may have left. Such an erasure looks like a deletion, so the shard notes from when on it can tell the two
/// apart. See docs/design/erasure.md.
/// </summary>
internal sealed class UntracedFeature : Feature
{
    private const int RowsPerPage = 512;

    private static readonly byte[] Results = [(byte)EntityTable.Receipts, .. ReceiptRules.TransactionPrefix];
    private static readonly byte[][] Prefixes = [[(byte)EntityTable.Followers], [(byte)EntityTable.Lanes], [(byte)EntityTable.DeadLetters], Results];

    public override Table[] Tables => [];

    /// <inheritdoc cref="IErasingMachine.FindUntraced"/>
    public static UntracedPage Find(EntityTables tables, ByteString from)
    {
        var page = new UntracedPage();
        ulong traced = Earlier(tables.Catalog.TracedFrom, tables.Catalog.LastErasure) is > 0 and var known ? known : ulong.MaxValue;
        bool haveResultsExpired = tables.Sweeps.Earliest > (traced >> StreamRequests.ClockCounterBits) + TransactionResults.LinkLifetimeMs;
        int rows = 0;
        int bytes = 0;
        foreach (byte[] prefix in Prefixes.SkipWhile(prefix => !from.IsEmpty && !from.Span.StartsWith(prefix)).SkipLast(haveResultsExpired ? 1 : 0))
        {
            StoreCursor row = tables.Store.Scan(from.Span.StartsWith(prefix) ? from.Span : prefix, KeyBounds.After(prefix));
            while (!page.HasResults && row.MoveNext())
            {
                if (++rows > RowsPerPage || bytes >= EntityQueries.PageBytes)
                {
                    page.Next = new SearchPosition { From = ByteString.CopyFrom(row.Key) };
                    return page;
                }

                bytes += row.Value.Length;
                if (prefix == Results)
                {
                    page.HasResults = IsUnlinked(row.Key, Receipt.Parser.ParseFrom(row.Value), traced);
                }
                else if (ItemIn(row) is var item && item.Number < traced && MayBeOfErased(tables, EntityKeys.EntityOf(row.Key), item))
                {
                    page.Entities.Add(Encoding.UTF8.GetString(EntityKeys.EntityOf(row.Key)));
                }
            }
        }

        return page;
    }

    public override void BeforeCommit(in EntityWrite write)
    {
        EntityTables tables = write.Tables;
        if (tables.Catalog.TracedFrom == 0 && write.Context.MachineVersion >= EntityVersions.Release06)
        {
            tables.ChangeCatalog().TracedFrom = Earlier(tables.Catalog.LastErasure, tables.Tick(write.Context.Time));
        }
    }

    public override void OnMerge(EntityTables tables, Catalog arriving) =>
        tables.ChangeCatalog().TracedFrom = Earlier(tables.Catalog.TracedFrom, arriving.TracedFrom);

    /// <summary>Of two clocks, where 0 stands for none.</summary>
    private static ulong Earlier(ulong one, ulong other) => one == 0 || other == 0 ? Math.Max(one, other) : Math.Min(one, other);

    private static OwedItem ItemIn(StoreCursor row) => (EntityTable)row.Key[0] switch
    {
        EntityTable.Lanes => LaneRow.Parser.ParseFrom(row.Value).Head,
        EntityTable.DeadLetters => DeadRow.Parser.ParseFrom(row.Value).Item,
        _ => OwedItem.Parser.ParseFrom(row.Value),
    };

    private static bool MayBeOfErased(EntityTables tables, ReadOnlySpan<byte> entity, OwedItem item) =>
        item.AfterErasure == 0 && Tombstones.Find(tables, entity) is null
        && (tables.Rows.ReadHead(entity).Version == 0 || item.Number < EventRows.ErasedAt(tables, entity));

    /// <summary>Later releases mark the shared receipt of a key, in the field that its reply does not use.</summary>
    private static bool IsUnlinked(ReadOnlySpan<byte> key, Receipt receipt, ulong traced)
    {
        ReadOnlySpan<byte> entity = EntityKeys.EntityOf(key);
        bool isShared = key.SequenceEqual(EntityKeys.Owned(EntityTable.Receipts, entity, entity[ReceiptRules.TransactionPrefix.Length..]));
        bool isUnmarked = receipt.Reply is { Kind: ReplyKind.Done, Reason: "" } or { Kind: ReplyKind.Refused, Json.IsEmpty: true };
        return isShared && isUnmarked && receipt.Clock < traced && !receipt.Reply.IsErased && ReceiptRules.HasData(receipt.Reply);
    }
}
