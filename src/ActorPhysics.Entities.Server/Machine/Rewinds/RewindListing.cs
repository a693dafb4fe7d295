using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Outbox;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Server.Machine.Erasures;
using ActorPhysics.Entities.Server.Machine.OwedWork;
using ActorPhysics.Entities.Server.Upgrade.V24;
using ActorPhysics.Entities.Services;
using ActorPhysics.Nodes.Replicas.Outbox;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Rewinds;

/// <summary>Reads what operators and imports ask about rewinds, one bounded page at a time.</summary>
internal static class RewindListing
{
    private const int MaxRowsPassed = 2000;

    private static readonly EntityTable[] OwningTables =
        [EntityTable.Entities, EntityTable.Lanes, EntityTable.Receipts, EntityTable.Members];

    /// <inheritdoc cref="IOwingMachine.ReadWaiting"/>
    public static WaitingPage ReadWaiting(EntityTables tables, HoldRules rules, ByteString? from)
    {
        Catalog catalog = tables.Catalog;
        var page = new WaitingPage
        {
            Frozen = catalog.Frozen,
            Rewinds =
                { catalog.OpenPutBacks.Where(static each => each.Entities > 0).Select(static each => each.Clone()) },
            Emptied = { catalog.OpenPutBacks.Where(each => each.Entities == 0).Select(each => each.Clone()) },
        };

        // What release 0.6.0 holds is pending, and has a dead letter too.
        bool mayHaveItems = page.Rewinds.Count > 0 || rules.Paused.Released is not null
            || tables.Queues.Rows.Any(static queue => queue is { Pending: > 0, Dead: > 0 });
        page.Rewinds.Add(new OpenRewind { Id = ReleaseControl.RestoreId, LostTo = catalog.RewoundTime });
        if (from is null || !mayHaveItems)
        {
            return page;
        }

        page.Next = Walk(tables, [(byte)EntityTable.Lanes], from, (key, lane, item) =>
        {
            if (Describe(tables, rules, key, lane, item) is not { } waiting)
            {
                return 0;
            }

            page.Items.Add(waiting);
            return waiting.CalculateSize();
        });
        return page;
    }

    public static PutBackStatus ReadStatus(EntityTables tables, ReadOnlySpan<byte> entity)
    {
        MemberRow row = Members.Find(tables, entity) ?? new MemberRow();
        return new PutBackStatus
        {
            Holder = row.Holder,
            IsFrozen = row.FrozenAt != 0,
            Digest = row.Replacement?.Id == row.Holder ? row.Replacement.Digest : 0,
            IsOpen = row.FrozenAt != 0 || OpenPutBacks.Find(tables, row.Holder) is not null,
            Erasure = Tombstones.ClockOf(tables, entity),
        };
    }

    /// <summary>The entity's pending calls, and its messages to others.</summary>
    public static OwnedWork ReadPending(EntityTables tables, ByteString entity, ByteString from)
    {
        var page = new OwnedWork();
        page.Next = Walk(tables, EntityKeys.Owned(EntityTable.Lanes, entity.Span, []), from, (_, _, item) =>
        {
            if (OwnedRows.OutlastsPutBack(item) || (OwedQueues.IsOfEntities(item.Queue) && item.Call.Key == entity))
            {
                return 0;
            }

            page.Rows.Add(new OwnedRow { Pending = item });
            return item.CalculateSize();
        });
        return page;
    }

    /// <summary>The entities that have a state, work or receipts, or that an import has frozen.</summary>
    public static ScanPage ReadOwners(EntityTables tables, Scan scan)
    {
        var page = new ScanPage();
        byte[] from = scan.After.Span.SequenceCompareTo(scan.Prefix.Span) < 0
            ? scan.Prefix.ToByteArray()
            : [.. scan.After.Span, 1];
        foreach (ByteString entity in ReadOwners(tables, scan.Prefix, from))
        {
            if (page.Rows.Count == scan.Limit)
            {
                page.HasMore = true;
                break;
            }

            EntityRow row = tables.Rows.ReadHead(entity.Span);
            page.Rows.Add(new EntityRow
            {
                Key = entity,
                Version = row.Version,
                CreatedAt = row.CreatedAt,
                FrozenBy = Members.Find(tables, entity.Span) is { FrozenAt: not 0 } member ? member.Holder : 0,
            });
        }

        return page;
    }

    /// <summary>
    /// Those with a prefix, in order, from a key on. A cursor in each table follows the smallest key.
    /// </summary>
    public static IEnumerable<ByteString> ReadOwners(EntityTables tables, ByteString prefix, byte[] from)
    {
        ByteString?[] next = Array.ConvertAll(OwningTables, table => Find(table, from));
        while (next.OfType<ByteString>().Min(EntityScan.KeyOrder) is { } entity)
        {
            yield return entity;
            for (int i = 0; i < next.Length; i++)
            {
                next[i] = next[i] == entity ? Find(OwningTables[i], [.. entity.Span, 1]) : next[i];
            }
        }

        ByteString? Find(EntityTable table, byte[] start) =>
            tables.Store.Scan([(byte)table, .. start], KeyBounds.After([(byte)table, .. prefix.Span])) is var row
                && row.MoveNext()
                ? ByteString.CopyFrom(EntityKeys.EntityOf(row.Key))
                : null;
    }

    /// <summary>What an operator compares with the receiver's records.</summary>
    public static WaitingItem Describe(ByteString owner, OwedItem item)
    {
        Message request = item.Call.Message;
        bool isMessage = item.Queue == OwedQueues.Messages;
        return new WaitingItem
        {
            Queue = item.Queue,
            Owner = owner,
            Receiver = isMessage ? item.Call.Key : ByteString.Empty,
            Key = item.OwnKey.Length > 0 ? item.OwnKey : EffectIds.Decode(item.Id).ToString(),
            RequestName = !isMessage && item.Call.AnswerToken != 0 ? AnswerNames.RequestIn(request.Name) : request.Name,
            Request = item is { AfterErasure: not 0, OutlastsErasure: false } ? ByteString.Empty
                : isMessage ? (request.Parts.FirstOrDefault() ?? request).Json : CallBodies.Of(request),
            Since = item.Since,
        };
    }

    private static WaitingItem? Describe(
        EntityTables tables, HoldRules rules, ByteString key, LaneRow lane, OwedItem item)
    {
        ByteString owner = ByteString.CopyFrom(EntityKeys.EntityOf(key.Span));
        ulong? own = RewindOf(item);
        if ((own ?? RewindOf(lane.Head)) is not { } rewind || item.Ending != Ending.None
            || Members.IsFrozen(tables, owner.Span))
        {
            return null;
        }

        item.AfterErasure = ErasedWork.MarkOf(tables, owner.Span, item);
        WaitingItem waiting = Describe(owner, item);
        waiting.Rewind = rewind;
        waiting.IsReleased = own is null;
        waiting.Address = new ItemAddress { Lane = key, Position = item.Position, Number = item.Number };
        if (!item.HeldAs.IsEmpty)
        {
            waiting.Letter = EffectIds.Decode(item.HeldAs).ToString();
        }

        return waiting;

        ulong? RewindOf(OwedItem each) => each is { HeldAs.IsEmpty: false, Ending: Ending.None }
            ? RepeatedTimers.RewindId
            : WaitingWork.FindRewind(tables, rules, owner.Span, lane, each);
    }

    /// <summary>
    /// Goes through a page of the items in the lanes with a prefix, and returns where to go on; empty at the end.
    /// </summary>
    /// <param name="from">An <see cref="OwedKeys.Item"/>; empty at first.</param>
    /// <param name="visit">Gets the lane's key, and returns the bytes that it has added to the page.</param>
    private static ByteString Walk(
        EntityTables tables, byte[] prefix, ByteString from, Func<ByteString, LaneRow, OwedItem, int> visit)
    {
        byte[] first = from.Length > sizeof(ulong) ? OwedKeys.LaneOfItem(from.Span) : prefix;
        int rows = 0;
        int bytes = 0;
        byte[] start = first.AsSpan().StartsWith(prefix) ? first : prefix;
        for (StoreCursor row = tables.Store.Scan(start, KeyBounds.After(prefix)); row.MoveNext();)
        {
            ByteString key = ByteString.CopyFrom(row.Key);
            LaneRow lane = LaneRow.Parser.ParseFrom(row.Value);
            ulong resumed = key.Span.SequenceEqual(first)
                ? BinaryPrimitives.ReadUInt64BigEndian(from.Span[^sizeof(ulong)..])
                : 0;
            for (ulong position = Math.Max(lane.Head.Position, resumed); position < lane.End; position++)
            {
                byte[] place = OwedKeys.Item(key.Span, position);
                if (++rows > MaxRowsPassed || bytes >= EntityQueries.PageBytes)
                {
                    return ByteString.CopyFrom(place);
                }

                if ((position == lane.Head.Position ? lane.Head : tables.Find(place, OwedItem.Parser)) is { } item)
                {
                    bytes += visit(key, lane, item);
                }
            }
        }

        return ByteString.Empty;
    }
}
