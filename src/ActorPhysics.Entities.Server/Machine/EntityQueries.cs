using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Machine.Collections;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.Events;
using ActorPhysics.Entities.Server.Machine.Feed;
using ActorPhysics.Entities.Server.Machine.Indexes;
using ActorPhysics.Entities.Server.Machine.Limits;
using ActorPhysics.Entities.Server.Machine.Receipts;
using ActorPhysics.Entities.Server.Machine.Reports;
using ActorPhysics.Entities.Server.Machine.Rewinds;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using Operation = ActorPhysics.Wire.Protos.Entities.EntityRequest.OperationOneofCase;

namespace ActorPhysics.Entities.Server.Machine;

/// <summary>Answers the valid queries of the <c>entities</c> machine, one bounded page at a time.</summary>
internal static class EntityQueries
{
    /// <summary>A page ends with the row that reaches this size.</summary>
    public const int PageBytes = 256 * 1024;

    private const int MaxDeletedPassed = 2048;
    private const int MaxDueTimersCounted = 10_000;

    public static IMessage Answer(EntityTables tables, EntityRequest request) => request.OperationCase switch
    {
        Operation.Load => WithoutCallers(tables.RowOf(request.Key.Span), key: []),
        Operation.PutBackStatus => RewindListing.ReadStatus(tables, request.Key.Span),
        Operation.PendingFrom => RewindListing.ReadPending(tables, request.Key, request.PendingFrom),
        Operation.Items => ItemRows.Read(tables, request.Key.Span, request.Items),
        Operation.Receipt => ReceiptTable.Find(tables, request.Key.Span, request.Receipt.Span) ?? new Receipt(),
        Operation.TicketStatus => GateMessages.StatusOf(tables, request.Key, request.TicketStatus),
        Operation.Scan when request.Scan.Keys.Count > 0 => ReadKeys(tables, request.Scan),
        Operation.Scan when request.Scan.ListsOwners => RewindListing.ReadOwners(tables, request.Scan),
        Operation.Scan => Scan(tables, request.Scan),
        Operation.Report => TypeReports.Read(tables, request.Report),
        Operation.Unsettled => UnfinishedErasures.ReadPage(tables, request.Unsettled),
        Operation.CountAt => Count(tables, request.CountAt),
        Operation.History => EventRows.ReadHistory(tables, request.Key.Span, request.History),
        Operation.DetailsBefore => EntityInspection.Read(tables, request.Key, request.DetailsBefore),
        _ when request.Feed.ReadFeed is { } feed =>
            request.ReadsEvents ? EventRows.ReadFeed(tables, feed) : ChangeFeed.Read(tables, feed, request.OmitsStates),
        _ => new StreamReply { Outcome = StreamOutcome.Done, Clock = tables.Clock, EpochGaps = tables.EpochGaps.Stored },
    };

    public static EntityRow WithoutCallers(EntityRow row, ReadOnlySpan<byte> key) => new()
    {
        Version = row.Version,
        State = row.State,
        ChangedAt = row.ChangedAt,
        Key = ByteString.CopyFrom(key),
        Collections = { row.Collections },
        LastErasure = row.LastErasure,
    };

    public static ScanPage Scan(EntityTables tables, Scan scan)
    {
        TypeRow? type = tables.FindType(scan.Prefix.Span);
        var page = new ScanPage { HasAllStamps = IndexValues.AreStampsComplete(type), Stamps = { type?.Stamps ?? [] } };
        if (scan.HasChangedSince)
        {
            ChangeFeed.ReadChanges(tables, scan, page);
            return page;
        }

        bool isIndexed = scan.Index.Length > 0;
        if (isIndexed && type is { Entities: > 0 } && IndexValues.FindIndex(type, scan.Index) is var index and not { BuildFrom.IsEmpty: true })
        {
            page.IsIndexIncomplete = true;
            page.DeclareAt = index is null ? Scan(tables, new Scan { Prefix = IndexRows.PrefixOf(type), Limit = 1 }).Rows[0].Key : ByteString.Empty;
            return page;
        }

        if (scan.Range is not null)
        {
            StampRows.ReadOutdated(tables, scan, page);
            OrderedRows.Read(tables, scan, page);
            return page;
        }

        byte[] table = isIndexed ? EntityKeys.Index(Encoding.UTF8.GetBytes(scan.Index), scan.Value.Span, []) : EntityKeys.Row([]);
        byte[] prefix = [.. table, .. scan.Prefix.Span];
        byte[] from = scan.After.Span.SequenceCompareTo(scan.Prefix.Span) < 0 ? prefix : [.. table, .. scan.After.Span, 0];
        int bytes = 0;
        int deleted = 0;
        for (StoreCursor cursor = tables.Store.Scan(from, KeyBounds.After(prefix)); !page.HasMore && cursor.MoveNext();)
        {
            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(cursor.Key);
            EntityRow row = isIndexed ? tables.RowOf(entity) : tables.Rows.ReadAt(cursor);
            page.HasMore = row.Version != 0 && (page.Rows.Count == scan.Limit || bytes >= PageBytes);
            if (row.Version != 0 && !page.HasMore)
            {
                page.Rows.Add(WithoutCallers(row, entity));
                bytes += entity.Length + row.State.Length;
            }
            else if (row.Version == 0 && scan.TakesShortPage && ++deleted == MaxDeletedPassed)
            {
                page.HasMore = true;
                page.PassedThrough = ByteString.CopyFrom(entity);
            }
        }

        return page;
    }

    private static ScanPage ReadKeys(EntityTables tables, Scan scan)
    {
        var page = new ScanPage();
        int bytes = 0;
        foreach (ByteString key in scan.Keys.Where(key => key.Span.SequenceCompareTo(scan.After.Span) > 0))
        {
            page.HasMore = bytes >= PageBytes;
            if (page.HasMore)
            {
                break;
            }

            EntityRow row = scan.ListsOwners ? tables.Rows.ReadHead(key.Span) : tables.RowOf(key.Span);
            if (row.Version != 0 || (scan.ListsOwners && Tombstones.Find(tables, key.Span) is not null))
            {
                page.Rows.Add(WithoutCallers(scan.ListsOwners ? new EntityRow() : row, key.Span));
                bytes += key.Length + page.Rows[^1].State.Length;
            }
        }

        return page;
    }

    private static Catalog Count(EntityTables tables, ulong now)
    {
        Catalog catalog = tables.Catalog.Clone();
        StoreCursor due = tables.DueTimers.Through(now);
        for (int left = MaxDueTimersCounted; left > 0 && due.MoveNext(); left--)
        {
            catalog.Rows.First(type => type.Name.Span.SequenceEqual(EntityRequests.TypeOf(EntityKeys.EntityOf(due.Key)))).FiredTimers++;
        }

        return catalog;
    }
}
