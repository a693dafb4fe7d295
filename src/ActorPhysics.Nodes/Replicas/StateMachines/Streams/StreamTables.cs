using System.Buffers;
using System.Buffers.Binary;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Streams;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>One shard's heads, events, feeds and clocks in the store, kept consistent with each other.</summary>
internal sealed class StreamTables
{
    public const int ClocksBytes = 2 * sizeof(ulong);

    /// <summary>How much one command removes, in the units of <see cref="CostOf"/>. It decides replicated state, so it cannot change.</summary>
    public const int StepBudget = 1024;

    // A shard uses only one clock in so many. It decides replicated state, so it cannot change.
    private const ulong ClockStride = 64;

    public StreamTables(StateStore store)
    {
        Store = store;
        Lost = new LostClocks(store);
        EpochGaps = new EpochGaps(store, StreamKeys.EpochGaps[0]);
        Rewind = new StreamRewind(store);
        if (store.TryGet(StreamKeys.Clocks, out ReadOnlyMemory<byte> clocks))
        {
            RaiseClocks(clocks.Span);
        }
    }

    public StateStore Store { get; }

    public LostClocks Lost { get; }

    public EpochGaps EpochGaps { get; }

    public StreamRewind Rewind { get; }

    /// <summary>Invariant: at least every clock that any shard has shown while it owned one of this shard's keys.</summary>
    public ulong Clock { get; private set; }

    /// <summary>Invariant: at least the clock of every cliff marker here, and at most <see cref="Clock"/>.</summary>
    public ulong TrimClock { get; private set; }

    public static long FirstSequence(StreamHead head) => Math.Max(head.DeletedThrough, head.TrimmedThrough) + 1;

    public static ulong ClockIn(ReadOnlySpan<byte> clocks) => BinaryPrimitives.ReadUInt64BigEndian(clocks);

    public static int CostOf(int bytes, int tags = 0) => 1 + tags + (bytes / 4096);

    /// <summary>Advances the clock; <see cref="SaveClocks"/> must follow.</summary>
    public ulong Tick(in ApplyContext context)
    {
        LogTime now = context.Time;
        ulong last = Clock;
        ulong step = Lost.IsOpen && Rewind.IsAhead(Clock, now) ? Rewind.LeapAt(now) : 1;
        Clock = Math.Max(Clock + step, now.UnixMilliseconds << StreamRequests.ClockCounterBits);
        if (context.MachineVersion >= StreamRequests.OwnClocksVersion)
        {
            // Shards with the same slot get different remainders, so that their events have different sequence offsets after a merge.
            ulong remainder = context.Coordinate.Group.Value / StreamRequests.SlotsPerClock % ClockStride;
            Clock += (ClockStride + remainder - (Clock % ClockStride)) % ClockStride;
            if (EpochGaps.IsNewEpoch(context.Coordinate))
            {
                EpochGaps.Begin(context.Coordinate, last, Clock);
            }
        }

        Lost.CloseBefore(Clock);
        return Clock;
    }

    public byte[] EncodeClocks()
    {
        byte[] clocks = new byte[ClocksBytes];
        BinaryPrimitives.WriteUInt128BigEndian(clocks, new UInt128(Clock, TrimClock));
        return clocks;
    }

    public void RaiseClocks(ReadOnlySpan<byte> clocks)
    {
        Clock = Math.Max(Clock, ClockIn(clocks));
        TrimClock = Math.Max(TrimClock, BinaryPrimitives.ReadUInt64BigEndian(clocks[sizeof(ulong)..]));
    }

    public void SaveClocks() => Store.PutOwned(StreamKeys.Clocks, EncodeClocks());

    public StreamHead HeadOf(ReadOnlySpan<byte> stream) => Find(StreamKeys.Head(stream), StreamHead.Parser) ?? new StreamHead();

    public void Save(ReadOnlySpan<byte> stream, StreamHead head)
    {
        byte[] encoded = new byte[head.CalculateSize()];
        head.WriteTo(encoded.AsSpan());
        Store.PutOwned(StreamKeys.Head(stream), encoded);
    }

    public ConsumerRecord? ConsumerOf(ReadOnlySpan<byte> stream, ByteString name) => Find(StreamKeys.Consumer(stream, name.Span), ConsumerRecord.Parser);

    public EventRecord? EventOf(ReadOnlySpan<byte> stream, long sequence) => Find(StreamKeys.Event(stream, sequence), EventRecord.Parser);

    public EventRecord? OldestOf(ReadOnlySpan<byte> stream, StreamHead head)
    {
        if (head.Events == 0)
        {
            return null;
        }

        // A lookup is cheaper than a scan, and most streams have no gaps.
        if (EventOf(stream, FirstSequence(head)) is { } next)
        {
            return next;
        }

        StoreCursor cursor = Store.Scan(StreamKeys.Event(stream, FirstSequence(head)), StreamKeys.Event(stream, long.MaxValue));
        return cursor.MoveNext() ? EventRecord.Parser.ParseFrom(cursor.Value) : null;
    }

    public void Add(ReadOnlySpan<byte> stream, StreamHead head, in EventView record)
    {
        // Sequence numbers and clocks only rise, so these keys are new, unless the event has a tag twice.
        byte[] room = ArrayPool<byte>.Shared.Rent(record.SizeBytes);
        var encoded = new ProtoWriter(room);
        EventView.Encoder.Encode(ref encoded, record);
        Store.Add(StreamKeys.Event(stream, record.Sequence), room.AsSpan(0, encoded.Position));
        ArrayPool<byte>.Shared.Return(room);

        byte[] sequence = SortableNumber.Bytes(record.Sequence);
        Store.Add(StreamKeys.FeedEntry(StreamKeys.AllFeed, record.Clock, record.Group, stream), sequence);
        bool isFirstTag = true;
        foreach (ReadOnlySpan<byte> tag in record.Tags)
        {
            byte[] entry = StreamKeys.FeedEntry(StreamKeys.TagFeed(tag), record.Clock, record.Group, stream);
            if (isFirstTag)
            {
                Store.Add(entry, sequence);
            }
            else
            {
                Store.PutOwned(entry, sequence);
            }

            isFirstTag = false;
        }

        if (head.LastSequence == 0)
        {
            Store.Add(StreamKeys.FeedEntry(StreamKeys.NameFeed, record.Clock, record.Group, stream), sequence);
        }

        head.LastSequence = record.Sequence;
        head.Events++;
        head.Bytes += record.Data.Length;
    }

    /// <summary>Removes the stream's oldest event, and its feed entries with it.</summary>
    public void Delete(ReadOnlySpan<byte> stream, StreamHead head, EventRecord oldest)
    {
        for (int feed = 0; feed <= oldest.Tags.Count; feed++)
        {
            Store.Delete(StreamKeys.FeedEntry(FeedOf(oldest, feed), oldest, stream));
        }

        head.DeletedThrough = oldest.Sequence;
        Remove(stream, head, oldest);
    }

    /// <summary>Removes the stream's oldest event. Its feed entries stay as cliff markers, and replace the stream's earlier markers in those feeds.</summary>
    public void Trim(ReadOnlySpan<byte> stream, StreamHead head, EventRecord oldest)
    {
        for (int feed = 0; feed <= oldest.Tags.Count; feed++)
        {
            ReadOnlySpan<byte> prefix = FeedOf(oldest, feed);
            (byte[] pointer, byte[] marker) = (StreamKeys.Marker(stream, prefix), StreamKeys.FeedEntry(prefix, oldest, stream));

            // They are equal if the event has a tag twice.
            if (Store.TryGet(pointer, out ReadOnlyMemory<byte> earlier) && !earlier.Span.SequenceEqual(marker))
            {
                Store.Delete(earlier.Span);
            }

            Store.PutOwned(pointer, marker);
        }

        head.TrimmedThrough = oldest.Sequence;
        Remove(stream, head, oldest);
        TrimClock = Math.Max(TrimClock, oldest.Clock);
        SaveClocks();
    }

    private static ReadOnlySpan<byte> FeedOf(EventRecord record, int feed) => feed == 0 ? StreamKeys.AllFeed : StreamKeys.TagFeed(record.Tags[feed - 1].Span);

    private void Remove(ReadOnlySpan<byte> stream, StreamHead head, EventRecord record)
    {
        Store.Delete(StreamKeys.Event(stream, record.Sequence));
        head.Events--;
        head.Bytes -= record.Data.Length;
    }

    private T? Find<T>(ReadOnlySpan<byte> key, MessageParser<T> parser)
        where T : class, IMessage<T> => Store.TryGet(key, out ReadOnlyMemory<byte> value) ? parser.ParseFrom(value.Span) : null;
}
