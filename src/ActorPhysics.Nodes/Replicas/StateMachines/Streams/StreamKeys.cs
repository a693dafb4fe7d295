using System.Buffers.Binary;
using ActorPhysics.Machines;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Streams;

/// <summary>The keys of the <c>stream</c> machine's store. Numbers are big-endian, so keys sort by them. docs/design/streams.md has the table.</summary>
internal static class StreamKeys
{
    private const int PositionBytes = 16;
    private const int HeaderBytes = 1 + sizeof(ushort);

    /// <summary>It belongs to no stream, and sorts first.</summary>
    public static ReadOnlySpan<byte> Clocks => "!"u8;

    /// <summary>It belongs to no stream either.</summary>
    public static ReadOnlySpan<byte> LostClocks => "#"u8;

    /// <summary>Nor does this one.</summary>
    public static ReadOnlySpan<byte> Rewind => "$"u8;

    /// <summary>The key of the shard's gaps between epochs. It belongs to no stream.</summary>
    public static ReadOnlySpan<byte> EpochGaps => "%"u8;

    public static ReadOnlySpan<byte> AllFeed => "a\0\0"u8;
    public static ReadOnlySpan<byte> NameFeed => "n\0\0"u8;
    public static ReadOnlySpan<byte> Heads => "h"u8;

    public static ReadOnlySpan<byte> Consumers => "c"u8;

    public static byte[] TagFeed(ReadOnlySpan<byte> tag) => Key('t', tag, []);

    public static byte[] Head(ReadOnlySpan<byte> stream) => [.. Heads, .. stream];

    public static byte[] Event(ReadOnlySpan<byte> stream, long sequence)
    {
        Span<byte> number = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(number, sequence);
        return Key('e', stream, number);
    }

    public static byte[] Consumer(ReadOnlySpan<byte> stream, ReadOnlySpan<byte> name) => Key('c', stream, name);

    public static byte[] Blob(ReadOnlySpan<byte> stream, ReadOnlySpan<byte> key) => Key('b', stream, key);

    /// <summary>Holds the key of the stream's cliff marker in a feed.</summary>
    public static byte[] Marker(ReadOnlySpan<byte> stream, ReadOnlySpan<byte> feed) => Key('m', stream, feed);

    public static byte[] Due(ulong timeMs, ReadOnlySpan<byte> stream) => Key('d', SortableNumber.Bytes((long)timeMs), stream);

    public static byte[] FeedEntry(ReadOnlySpan<byte> feed, EventRecord record, ReadOnlySpan<byte> stream) => FeedEntry(feed, record.Clock, record.Group, stream);

    public static byte[] FeedEntry(ReadOnlySpan<byte> feed, ulong clock, ulong group, ReadOnlySpan<byte> stream)
    {
        Span<byte> position = stackalloc byte[PositionBytes];
        BinaryPrimitives.WriteUInt128BigEndian(position, new UInt128(clock, group));
        return Join(feed, position, stream);
    }

    /// <summary>A bound above all keys that continue the prefix with UTF-8, which has no byte 0xFF.</summary>
    public static byte[] After(ReadOnlySpan<byte> prefix) => [.. prefix, byte.MaxValue];

    public static ReadOnlySpan<byte> StreamOf(ReadOnlySpan<byte> key) => (char)key[0] switch
    {
        'h' => key[1..],
        'd' => SuffixOf(key),
        'a' or 'n' or 't' => SuffixOf(key)[PositionBytes..],
        _ => ScopeOf(key),
    };

    public static (ulong Clock, ulong Group) PositionOf(ReadOnlySpan<byte> feedEntry) =>
        (BinaryPrimitives.ReadUInt64BigEndian(SuffixOf(feedEntry)), BinaryPrimitives.ReadUInt64BigEndian(SuffixOf(feedEntry)[sizeof(ulong)..]));

    public static ulong TimeOf(ReadOnlySpan<byte> due) => BinaryPrimitives.ReadUInt64BigEndian(ScopeOf(due));

    public static ReadOnlySpan<byte> SuffixOf(ReadOnlySpan<byte> key) => key[(HeaderBytes + ScopeOf(key).Length)..];

    private static ReadOnlySpan<byte> ScopeOf(ReadOnlySpan<byte> key) => key.Slice(HeaderBytes, BinaryPrimitives.ReadUInt16BigEndian(key[1..]));

    private static byte[] Key(char table, ReadOnlySpan<byte> scope, ReadOnlySpan<byte> suffix) => Join([(byte)table, (byte)(scope.Length >> 8), (byte)scope.Length], scope, suffix);

    // A collection expression with this many parts compiles to a list that grows.
    private static byte[] Join(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<byte> third)
    {
        byte[] key = new byte[first.Length + second.Length + third.Length];
        first.CopyTo(key);
        second.CopyTo(key.AsSpan(first.Length));
        third.CopyTo(key.AsSpan(first.Length + second.Length));
        return key;
    }
}
