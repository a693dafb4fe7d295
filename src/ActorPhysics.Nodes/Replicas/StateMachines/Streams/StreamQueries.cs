using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;
using Operation = ActorPhysics.Wire.Protos.Streams.StreamRequest.OperationOneofCase;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>Answers the valid queries of the <c>stream</c> machine, one bounded page at a time.</summary>
internal static class StreamQueries
{
    public static StreamReply Answer(StreamTables tables, StreamRequest request)
    {
        ReadOnlySpan<byte> stream = request.Stream.Span;
        var reply = new StreamReply { Outcome = StreamOutcome.Done, Head = stream.IsEmpty ? null : tables.HeadOf(stream) };
        switch (request.OperationCase)
        {
            case Operation.Read:
                reply.Outcome = Read(tables, stream, request.Read, reply);
                break;
            case Operation.ReadFeed:
                Read(tables, request.ReadFeed, reply);
                break;
            case Operation.ReadClock:
                reply.Clock = tables.Clock;
                reply.Lost = tables.Lost.Stored;
                reply.EpochGaps = tables.EpochGaps.Stored;
                break;
            case Operation.ListConsumers:
                List(tables, StreamKeys.Consumer(stream, []), request.ListConsumers, reply, (_, value) => reply.Consumers.Add(ConsumerRecord.Parser.ParseFrom(value)));
                break;
            case Operation.ListBlobs:
                List(tables, StreamKeys.Blob(stream, []), request.ListBlobs, reply, (name, _) => reply.Names.Add(ByteString.CopyFrom(name)));
                break;
            case Operation.GetBlob when tables.Store.TryGet(StreamKeys.Blob(stream, request.GetBlob.Span), out ReadOnlyMemory<byte> blob):
                reply.Blob = UnsafeByteOperations.UnsafeWrap(blob);
                break;
        }

        return reply;
    }

    private static StreamOutcome Read(StreamTables tables, ReadOnlySpan<byte> stream, ReadEvents read, StreamReply reply)
    {
        if (read.Consumer is { } consumer && tables.ConsumerOf(stream, consumer.Name)?.Epoch != consumer.Epoch)
        {
            return StreamOutcome.Fenced;
        }

        long first = StreamTables.FirstSequence(reply.Head);
        long from = read.From == 0 ? first : read.SkipDeleted ? Math.Max(read.From, reply.Head.DeletedThrough + 1) : read.From;
        long to = Math.Min(read.To, reply.Head.LastSequence);
        if (from > to)
        {
            return StreamOutcome.Done;
        }

        if (from < first)
        {
            return StreamOutcome.Cliff;
        }

        var page = new Page(reply, read.Limit);
        for (StoreCursor cursor = tables.Store.Scan(StreamKeys.Event(stream, from), StreamKeys.Event(stream, to + 1)); cursor.MoveNext() && page.TryAdd(cursor.Value.Length);)
        {
            reply.Events.Add(EventRecord.Parser.ParseFrom(cursor.Value));
        }

        return StreamOutcome.Done;
    }

    private static void Read(StreamTables tables, ReadFeed read, StreamReply reply)
    {
        // Retention may have moved a cliff marker past the reader's end, taking events before that end.
        reply.Clock = Math.Max(read.ThroughClock, tables.TrimClock);
        ReadOnlySpan<byte> feed = read.Names ? StreamKeys.NameFeed : read.FeedCase == ReadFeed.FeedOneofCase.Tag ? StreamKeys.TagFeed(read.Tag.Span) : StreamKeys.AllFeed;
        StoreCursor cursor = tables.Store.Scan(
            StreamKeys.After(StreamKeys.FeedEntry(feed, read.AfterClock, read.AfterGroup, [])), StreamKeys.After(StreamKeys.FeedEntry(feed, reply.Clock, ulong.MaxValue, [])));
        for (var page = new Page(reply, read.Limit); cursor.MoveNext();)
        {
            var entry = new FeedEntry { Stream = ByteString.CopyFrom(StreamKeys.StreamOf(cursor.Key)) };
            (entry.Clock, entry.Group) = StreamKeys.PositionOf(cursor.Key);
            long sequence = BinaryPrimitives.ReadInt64BigEndian(cursor.Value);
            entry.Event = read.Names ? null : tables.EventOf(entry.Stream.Span, sequence);
            if (entry.Event is null && !read.Names)
            {
                entry.TrimmedSequence = sequence;
            }

            if (!page.TryAdd(entry.CalculateSize()))
            {
                break;
            }

            reply.Entries.Add(entry);
        }
    }

    private static void List(StreamTables tables, byte[] table, ListNames list, StreamReply reply, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> add)
    {
        byte[] prefix = [.. table, .. list.Prefix.Span];
        byte[] from = list.After.IsEmpty ? prefix : [.. table, .. list.After.Span, 0];
        var page = new Page(reply, limit: 0);

        // Values count a little, because the store reads them too.
        for (StoreCursor cursor = tables.Store.Scan(from, StreamKeys.After(prefix)); cursor.MoveNext() && page.TryAdd(cursor.Key.Length + (cursor.Value.Length / 64));)
        {
            add(StreamKeys.SuffixOf(cursor.Key), cursor.Value);
        }
    }

    /// <summary>The room left in a reply. The first item always fits.</summary>
    private sealed class Page(StreamReply reply, int limit)
    {
        private int _items;
        private int _bytes;

        public bool TryAdd(int bytes)
        {
            _bytes += bytes;
            reply.HasMore = _items > 0 && (_items == limit || _items == StreamLimits.MaxPageEvents || _bytes > StreamLimits.MaxPageBytes);
            _items++;
            return !reply.HasMore;
        }
    }
}
