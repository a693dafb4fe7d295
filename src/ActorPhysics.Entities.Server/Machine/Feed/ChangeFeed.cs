using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Space;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Entities;
using ActorPhysics.Wire.Protos.Streams;
using ActorPhysics.Wire.Space;
using Google.Protobuf;

namespace ActorPhysics.Entities.Server.Machine.Feed;

/// <summary>A shard's recent changes, for watchers. Positions are those of a stream's feed (docs/design/streams.md), and so is the reader.</summary>
internal static class ChangeFeed
{
    public const long KeptBytes = 8 * 1024 * 1024;

    private const ulong KeptMs = 24 * 60 * 60_000;
    private const int RowOverheadBytes = 128;
    private const int MaxRowsPassed = 2048;
    private const int TrimStepBytes = 32 * 1024;
    private const int TrimStepRows = 512;

    public static int CostOf(ReadOnlySpan<byte> key, ReadOnlySpan<byte> state) => RowOverheadBytes + key.Length + state.Length;

    /// <summary>Returns the clock of the change.</summary>
    /// <param name="state">Empty for a deletion, or <see cref="PastStates.Mark"/>.</param>
    public static ulong Add(EntityTables tables, in ApplyContext context, ReadOnlySpan<byte> entity, ReadOnlySpan<byte> state)
    {
        byte[] key = EntityKeys.Feed(tables.Tick(context.Time), context.Coordinate.Group.Value, entity);
        tables.Feed.Add(key, state);
        tables.FeedBytes += CostOf(key, state);
        return tables.Clock;
    }

    public static void Trim(in EntityWrite write)
    {
        EntityTables tables = write.Tables;
        ulong oldest = (Math.Max(tables.Horizon, KeptMs) - KeptMs) << StreamRequests.ClockCounterBits;
        if (tables.FeedBytes > KeptBytes || tables.Feed.Earliest < oldest)
        {
            int rows = write.Context.MachineVersion >= EntityVersions.Release05 ? TrimStepRows + write.Commit.Outcomes.Count : int.MaxValue;
            ulong before = tables.FeedBytes > KeptBytes ? ulong.MaxValue : oldest;
            TrimTo(tables, Math.Min(tables.FeedBytes, KeptBytes) - TrimStepBytes, before, rows);
        }
    }

    /// <summary>An entry without a key marks a cliff.</summary>
    public static StreamReply Read(EntityTables tables, ReadFeed read, bool omitsStates)
    {
        var reply = new StreamReply { Outcome = StreamOutcome.Done, Clock = read.ThroughClock };
        ReadOnlySpan<byte> watched = read.Tag.Span;
        bool isType = EntityRequests.TypeOf(watched).Length == watched.Length - 1;
        if (!isType && tables.Rows.ReadHead(watched) is { Version: not 0 } row && IsSeen(row.ChangedAt, read))
        {
            return reply;
        }

        if (tables.FindType(watched) is { } type && CliffOf(type, read, isType) is > 0 and var cliff && !IsSeen(cliff, read))
        {
            reply.HasCliffsByRange = isType && type.Cliffs.Count > 0;
            reply.Entries.Add(new FeedEntry { Clock = read.AfterClock, Group = read.AfterGroup });
            return reply;
        }

        StoreCursor cursor = tables.Store.Scan(
            KeyBounds.After(EntityKeys.Feed(read.AfterClock, read.AfterGroup, [])),
                KeyBounds.After(EntityKeys.Feed(read.ThroughClock, ulong.MaxValue, [])));
        ulong lastClock = 0;
        for (int bytes = 0, rows = 0; !reply.HasMore && cursor.MoveNextOrPause(); rows++, lastClock = EntityKeys.TimeOf(cursor.Key))
        {
            if (read.TakesShortPage && rows >= MaxRowsPassed && EntityKeys.TimeOf(cursor.Key) > lastClock)
            {
                reply.PassedClock = lastClock;
                break;
            }

            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(cursor.Key);
            if (cursor.IsPaused)
            {
                rows = MaxRowsPassed;
            }
            else if (isType ? entity.StartsWith(watched) : entity.SequenceEqual(watched))
            {
                bool isBlank = omitsStates || FeedErasures.Hides(tables, cursor.Key);
                var change = new EventRecord { Data = isBlank ? ByteString.Empty : StateOf(tables, cursor.Key, cursor.Value) };
                reply.Entries.Add(new FeedEntry { Stream = ByteString.CopyFrom(entity), Clock = EntityKeys.TimeOf(cursor.Key), Group = EntityKeys.GroupOf(cursor.Key), Event = change });
                bytes += CostOf(cursor.Key, change.Data.Span);
                reply.HasMore = bytes >= EntityQueries.PageBytes || reply.Entries.Count == read.Limit;
            }
        }

        return reply;
    }

    /// <summary>
    /// Adds each state with the scan's prefix that the feed has after <see cref="Scan.ChangedSince"/>.
    /// </summary>
    public static void ReadChanges(EntityTables tables, Scan scan, ScanPage page)
    {
        ulong since = scan.ChangedSince;

        // An erasure takes states out of the feed.
        page.HasMore = tables.Catalog.LastErasure > since || tables.FindType(scan.Prefix.Span)?.TrimmedThrough > since;
        StoreCursor cursor = tables.Store.Scan(
            KeyBounds.After(EntityKeys.Feed(since, ulong.MaxValue, [])), [(byte)EntityTable.Feed + 1]);
        for (int bytes = 0; !page.HasMore && cursor.MoveNext(); page.HasMore = bytes >= EntityQueries.PageBytes)
        {
            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(cursor.Key);
            ByteString state = ByteString.Empty;
            if (entity.StartsWith(scan.Prefix.Span))
            {
                state = StateOf(tables, cursor.Key, cursor.Value);
                page.Rows.Add(new EntityRow { Key = ByteString.CopyFrom(entity), State = state });
            }

            bytes += cursor.Key.Length + state.Length;
        }
    }

    private static ulong CliffOf(TypeRow type, ReadFeed read, bool isType)
    {
        if (!isType)
        {
            return FeedCliffs.Of(type, read.Tag.Span);
        }

        return SpaceMapping.TryFromMessage(read.Range, out KeyRange range) ? FeedCliffs.Of(type, range) : type.TrimmedThrough;
    }

    // After a merge, changes of two groups may share a clock.
    private static bool IsSeen(ulong clock, ReadFeed read) => clock < read.AfterClock || (clock == read.AfterClock && read.AfterGroup == ulong.MaxValue);

    private static ByteString StateOf(EntityTables tables, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => value.SequenceEqual(PastStates.Mark)
        ? PastStates.Read(tables, EntityKeys.EntityOf(key), EntityKeys.TimeOf(key))
        : ByteString.CopyFrom(value);

    private static void TrimTo(EntityTables tables, long bytes, ulong before, int rows)
    {
        List<(byte[] Key, int Bytes)> pastStates = [];
        tables.Feed.TakeWhile(row =>
        {
            if (tables.FeedBytes <= bytes || EntityKeys.TimeOf(row.Key) >= before || rows-- == 0)
            {
                return false;
            }

            ReadOnlySpan<byte> entity = EntityKeys.EntityOf(row.Key);
            tables.FeedBytes -= CostOf(row.Key, row.Value);
            if (row.Value.SequenceEqual(PastStates.Mark) && PastStates.KeyOf(entity, EntityKeys.TimeOf(row.Key)) is var key
                && tables.Store.TryGet(key, out ReadOnlyMemory<byte> past))
            {
                tables.FeedBytes -= CostOf(key, past.Span);
                pastStates.Add((key, past.Length));
            }

            FeedCliffs.NoteTrimmed(tables, entity, EntityKeys.TimeOf(row.Key));
            return true;
        });
        pastStates.ForEach(past => tables.Store.Remove(past.Key, past.Bytes));
    }
}
