using System.Buffers.Binary;
using System.IO.Hashing;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Events;

/// <summary>
/// The events of entities. Each lies in its entity's history, and has an entry in its type's feed. Only an erasure removes them, so that feed has
/// no cliff. See docs/design/events.md.
/// </summary>
internal static class EventRows
{
    /// <summary>What precedes the entity in a key of the feed: the table, the hash of the type, the clock and the group.</summary>
    public const int FeedHeadBytes = PositionAt + (2 * sizeof(ulong));

    private const int PositionAt = 1 + sizeof(ulong);

    // It decides replicated state, so it cannot change.
    private const int MaxErasedClocks = 64;

    public static void Add(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, IEnumerable<Message> events)
    {
        HistoryHead head = HeadOf(tables, entity);
        foreach (Message each in events)
        {
            Append(tables, context, entity, head, new EventRow { Event = each });
            if (head.FirstRecordedStep == 0 && each.Name == StepItems.EnteredEvent && context.MachineVersion >= EntityVersions.Release06)
            {
                head.FirstRecordedStep = head.Count;
            }
        }

        tables.Put(HeadKeyOf(entity), head);
    }

    /// <summary>Hides the entity's events, and tells their consumers by a mark. Returns the numbers of those that are to be removed.</summary>
    public static (long First, long Last) MarkErased(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity)
    {
        HistoryHead head = HeadOf(tables, entity);
        (long First, long Last) erased = (head.ErasedThrough + 1, head.Count);
        if (head.Count > 0)
        {
            var mark = new EventRow { Event = new Message() };
            long oldest = Math.Max(erased.First, head.Count - MaxErasedClocks + 1);
            for (long number = head.Count; number >= oldest && context.MachineVersion >= EntityVersions.Release05; number--)
            {
                mark.ErasedClocks.Add(ErasedEvents.HashOfClock(Read(tables, entity, number).Clock));
            }

            head.ErasedThrough = head.Count;
            Append(tables, context, entity, head, mark);
            tables.Put(HeadKeyOf(entity), head);
        }

        return erased;
    }

    /// <summary>Removes erased events. One row with the hashes of their clocks stays in the place of the last.</summary>
    public static void Remove(in ErasureStep step, long first, long last)
    {
        Stack<uint> newestFirst = [];
        for (long number = first; number <= last; number++)
        {
            byte[] key = KeyOf(step.Entity, number);
            if (step.Tables.Find(key, EventRow.Parser) is { } row)
            {
                step.Tables.Store.Delete(key);
                step.Tables.Store.Delete([.. FeedKeyOf(step.Entity, row.Clock, row.Group), .. step.Entity]);
                newestFirst.Push(ErasedEvents.HashOfClock(row.Clock));
            }
        }

        if (newestFirst.Count > 0 && step.Context.MachineVersion >= EntityVersions.Release06)
        {
            step.Tables.Put(KeyOf(step.Entity, last), new EventRow { Number = last + 1, ErasedClocks = { newestFirst } });
        }
    }

    /// <summary>The clock of the mark of the entity's last erasure; 0 if it has none.</summary>
    public static ulong ErasedAt(EntityTables tables, ReadOnlySpan<byte> entity) =>
        HeadOf(tables, entity).ErasedThrough is > 0 and var last ? Read(tables, entity, last + 1).Clock : 0;

    public static HistoryHead HeadOf(EntityTables tables, ReadOnlySpan<byte> entity) =>
        tables.Find(HeadKeyOf(entity), HistoryHead.Parser) ?? new HistoryHead();

    /// <param name="number">Of an event that is not erased.</param>
    public static EventRow Read(EntityTables tables, ReadOnlySpan<byte> entity, long number) => tables.Find(KeyOf(entity, number), EventRow.Parser)!;

    /// <summary>The number of the first event from that time on that is not erased, or else the next number.</summary>
    public static long FindFirstSince(EntityTables tables, ReadOnlySpan<byte> entity, ulong time)
    {
        HistoryHead head = HeadOf(tables, entity);
        (long low, long high) = (head.ErasedThrough + 1, head.Count + 1);
        while (low < high)
        {
            long middle = low + ((high - low) / 2);
            (low, high) = Read(tables, entity, middle).Time < time ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    public static HistoryPage ReadHistory(EntityTables tables, ReadOnlySpan<byte> entity, ReadHistory read)
    {
        var page = new HistoryPage();
        long after = Math.Max(read.After, HeadOf(tables, entity).ErasedThrough);
        if (after > read.After && FindErasedClock(tables, entity, read.After + 1) is { } erased)
        {
            page.ErasedClock = erased;
        }

        StoreCursor cursor = tables.Store.Scan(KeyOf(entity, after + 1), KeyBounds.After(HeadKeyOf(entity)));
        for (int bytes = 0; !page.HasMore && cursor.MoveNext(); bytes += cursor.Value.Length)
        {
            page.HasMore = page.Events.Count == EntityRequests.MaxPageRows || bytes >= EntityQueries.PageBytes;
            if (!page.HasMore)
            {
                page.Events.Add(EventRow.Parser.ParseFrom(cursor.Value));
            }
        }

        return page;
    }

    /// <summary>Reads a page of an entity's events, newest first.</summary>
    /// <param name="before">An event's number; 0 to begin with the newest.</param>
    public static HistoryPage ReadBackwards(EntityTables tables, ReadOnlySpan<byte> entity, long before, int most)
    {
        var page = new HistoryPage();
        HistoryHead head = HeadOf(tables, entity);
        long number = before == 0 ? head.Count : Math.Min(before - 1, head.Count);
        for (int bytes = 0; number > head.ErasedThrough && page.Events.Count < most && bytes < EntityQueries.PageBytes; number--)
        {
            EventRow row = Read(tables, entity, number);
            page.Events.Add(row);
            bytes += row.CalculateSize();
        }

        page.HasMore = number > head.ErasedThrough;
        return page;
    }

    public static StreamReply ReadFeed(EntityTables tables, ReadFeed read)
    {
        var reply = new StreamReply { Outcome = StreamOutcome.Done, Clock = read.ThroughClock };
        ReadOnlySpan<byte> type = read.Tag.Span;
        bool isErasing = !tables.Erasures.IsEmpty;
        StoreCursor cursor = tables.Store.Scan(
            KeyBounds.After(FeedKeyOf(type, read.AfterClock, read.AfterGroup)),
            KeyBounds.After(FeedKeyOf(type, read.ThroughClock, ulong.MaxValue)));
        for (int bytes = 0; !reply.HasMore && cursor.MoveNextOrPause();)
        {
            if (cursor.IsPaused)
            {
                // After a merge, events may share a clock, so a page ends only between two clocks.
                ulong passed = BinaryPrimitives.ReadUInt64BigEndian(cursor.Key[PositionAt..]) - 1;
                if (read.TakesShortPage && passed > (reply.Entries.LastOrDefault()?.Clock ?? read.AfterClock))
                {
                    reply.PassedClock = passed;
                    break;
                }

                continue;
            }

            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(cursor.Key);
            long number = BinaryPrimitives.ReadInt64BigEndian(cursor.Value);
            if (entity.StartsWith(type) && !(isErasing && number <= HeadOf(tables, entity).ErasedThrough)
                && tables.Store.TryGet(KeyOf(entity, number), out ReadOnlyMemory<byte> row))
            {
                reply.Entries.Add(new FeedEntry
                {
                    Stream = ByteString.CopyFrom(entity),
                    Clock = BinaryPrimitives.ReadUInt64BigEndian(cursor.Key[PositionAt..]),
                    Group = BinaryPrimitives.ReadUInt64BigEndian(cursor.Key[(PositionAt + sizeof(ulong))..]),
                    Event = new EventRecord { Data = UnsafeByteOperations.UnsafeWrap(row) },
                });
                bytes += cursor.Key.Length + row.Length;
                reply.HasMore = bytes >= EntityQueries.PageBytes || reply.Entries.Count == read.Limit;
            }
        }

        return reply;
    }

    private static void Append(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, HistoryHead head, EventRow row)
    {
        row.Time = context.Time.UnixMilliseconds;
        row.Number = ++head.Count;
        row.Clock = tables.Tick(context.Time);
        row.Group = context.Coordinate.Group.Value;
        tables.Store.Add(KeyOf(entity, row.Number), EntityRequests.Encode(row));
        tables.Store.Add([.. FeedKeyOf(entity, row.Clock, row.Group), .. entity], SortableNumber.Bytes(row.Number));
    }

    /// <summary>The event's own row is still there while a large erasure is under way.</summary>
    private static uint? FindErasedClock(EntityTables tables, ReadOnlySpan<byte> entity, long number)
    {
        StoreCursor cursor = tables.Store.Scan(KeyOf(entity, number), KeyBounds.After(HeadKeyOf(entity)));
        EventRow next = cursor.MoveNext() ? EventRow.Parser.ParseFrom(cursor.Value) : new EventRow();
        return next.Number == number ? ErasedEvents.HashOfClock(next.Clock) : ErasedEvents.ErasedClockIn(next, number);
    }

    private static byte[] HeadKeyOf(ReadOnlySpan<byte> entity) => EntityKeys.Owned(EntityTable.Histories, entity, []);

    private static byte[] KeyOf(ReadOnlySpan<byte> entity, long number) =>
        EntityKeys.Owned(EntityTable.Histories, entity, SortableNumber.Bytes(number));

    /// <summary>Without the entity at its end.</summary>
    /// <param name="key">An entity's key, or "type/".</param>
    private static byte[] FeedKeyOf(ReadOnlySpan<byte> key, ulong clock, ulong group)
    {
        byte[] head = new byte[FeedHeadBytes];
        head[0] = (byte)EntityTable.EventFeed;
        XxHash64.Hash(EntityRequests.TypeOf(key), head.AsSpan(1));
        BinaryPrimitives.WriteUInt128BigEndian(head.AsSpan(PositionAt), new UInt128(clock, group));
        return head;
    }
}
