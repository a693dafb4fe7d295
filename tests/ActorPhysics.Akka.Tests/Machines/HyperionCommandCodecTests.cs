using System.Buffers;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using ActorPhysics.Akka.Machines;
using ActorPhysics.Wire.Machines;
using Hyperion;

namespace ActorPhysics.Akka.Tests.Machines;

public sealed class HyperionCommandCodecTests
{
    public abstract record Order;

    public sealed record Buy(string What, int Count) : Order;

    public sealed record Sell(string What) : Order;

    public sealed record Return(string What) : Order;

    public sealed class Link
    {
        public Link? Next { get; set; }

        public int Value { get; set; }
    }

    public sealed record Holder(object? Value);

    public sealed class Basket : List<int>
    {
        public string? Owner { get; set; }
    }

    public static class Before
    {
        public enum Speed { Slow, Fast }

        public sealed record Transfer(string From, string To, Speed Urgency);
    }

    public static class Renamed
    {
        public sealed record Transfer(string Source, string Destination, Before.Speed Urgency);
    }

    public static class Renumbered
    {
        public enum Speed { Fast, Slow }

        public sealed record Transfer(string From, string To, Speed Urgency);
    }

    public static class Reordered
    {
        public sealed record Transfer(Before.Speed Urgency, string To, string From);
    }

    [Fact]
    public void A_cycle_and_a_value_that_is_too_deep_are_refused()
    {
        var codec = new HyperionCommandCodec<Link>();
        var ring = new Link();
        ring.Next = new Link { Next = ring };

        Assert.Contains("cycle", Assert.Throws<NotSupportedException>(() => Encode(codec, ring)).Message, StringComparison.Ordinal);
        Assert.Contains("10000 levels", Assert.Throws<NotSupportedException>(() => Encode(codec, Chain(10_001))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_deepest_value_comes_back_on_a_small_stack()
    {
        var codec = new HyperionCommandCodec<Link>();
        Link? decoded = null;
        var thread = new Thread(() => codec.TryDecode(Encode(codec, Chain(10_000)), out decoded, out _), maxStackSize: 256 * 1024);
        thread.Start();
        thread.Join();

        Assert.Equal(10_000, LengthOf(decoded));
    }

    [Theory]
    [InlineData(30_000, true, true)]
    [InlineData(3_000, false, false)]
    [InlineData(300_000, true, false)]
    public void Nested_bytes_are_read_within_a_bound(int levels, bool isWhole, bool isRead)
    {
        // The manifest of the first known type for each link, then null, then each link's value.
        byte[] bytes = [.. Enumerable.Repeat<byte[]>([254, 0, 0], levels).SelectMany(each => each), 0, .. new byte[isWhole ? levels * sizeof(int) : 0]];

        Assert.Equal(isRead, new HyperionCommandCodec<Link>().TryDecode(bytes, out Link? decoded, out _));
        Assert.Equal(isRead ? levels : 0, LengthOf(decoded));
    }

    [Fact]
    public void An_array_that_claims_more_items_than_there_are_bytes_is_not_allocated()
    {
        var codec = new HyperionCommandCodec<Link[]>();
        long before = GC.GetAllocatedBytesForCurrentThread();

        Assert.False(codec.TryDecode([254, 0, 0, 0, 0, 0, 4], out _, out _));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1_000_000);
    }

    [Fact]
    public void A_value_that_is_shared_beyond_the_size_limit_is_refused()
    {
        object shared = new string('x', 1 << 20);
        for (int i = 0; i < 40; i++)
        {
            shared = new[] { shared, shared };
        }

        var codec = new HyperionCommandCodec<Holder>(typeof(object[]));
        Assert.Contains("too large", Assert.Throws<NotSupportedException>(() => Encode(codec, new Holder(shared))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void What_would_not_come_back_is_refused()
    {
        var codec = new HyperionCommandCodec<Holder>(typeof(HashSet<string>), typeof(Basket), typeof(ConcurrentStack<int>));
        (Holder Value, string Reason)[] cases =
        [
            (null!, "null"),
            (new(new Sell("bread")), "known types"),
            (new(new HashSet<string>(StringComparer.OrdinalIgnoreCase)), "comparer"),
            (new(new Basket { Owner = "ann" }), "Owner"),
            (new(new ConcurrentStack<int>([1, 2])), "order"),
            (new("\uD83D"), "surrogate"),
        ];

        Assert.All(cases, each => Assert.Contains(each.Reason, Assert.Throws<NotSupportedException>(() => Encode(codec, each.Value)).Message, StringComparison.Ordinal));
    }

    [Fact]
    public void The_bytes_are_those_of_plain_Hyperion()
    {
        Type[] known =
        [
            typeof(Buy), typeof(List<Order>), typeof(HashSet<string>), typeof(Dictionary<string, int>), typeof(System.Collections.DictionaryEntry), typeof(LinkedList<int>),
            typeof(Stack<int>), typeof(ImmutableHashSet<int>), typeof(ImmutableSortedSet<string>), typeof(Basket), typeof(int[,]), typeof(DayOfWeek), typeof(TimeSpan), typeof(Link),
        ];
        object[] values =
        [
            new List<Order> { new Buy("bread", 2), new Buy("\U0001F600", 1) }, new HashSet<string>(StringComparer.Ordinal) { "b", "a" }, new Dictionary<string, int> { ["b"] = 1, ["a"] = 2 },
            new LinkedList<int>([1, 2]), new Stack<int>([1, 2]), ImmutableHashSet.Create(1, 256, 2), ImmutableSortedSet.Create(StringComparer.Ordinal, "a", "B"), new Basket { 1 },
            new int[2, 3], DayOfWeek.Friday, TimeSpan.FromDays(1), Chain(200), new byte[] { 1, 2 }, new long[] { 1, 2 }, new string?[] { "a", null }, 1.5m, Guid.Empty,
        ];
        var codec = new HyperionCommandCodec<Holder>(known);
        var plain = new Serializer(new SerializerOptions(false, false, null, null, [typeof(Holder), .. known], true, null, true, DisabledTypeFilter.Instance));

        Assert.All(values, value =>
        {
            using var expected = new MemoryStream();
            plain.Serialize(new Holder(value), expected);
            Assert.Equal(expected.ToArray(), Encode(codec, new Holder(value)));
            Assert.True(codec.TryDecode(expected.ToArray(), out Holder? decoded, out _));
            Assert.IsType(value.GetType(), decoded.Value);
        });
    }

    [Fact]
    public void Collections_that_enumerate_by_hashes_are_written_in_the_order_of_their_keys()
    {
        string[] keys = [.. Enumerable.Range(100, 30).Select(number => $"key-{number}")];
        var codec = new HyperionCommandCodec<Holder>(
            typeof(ImmutableHashSet<string>), typeof(ImmutableDictionary<string, int>), typeof(ConcurrentDictionary<string, int>), typeof(KeyValuePair<string, int>));
        ImmutableDictionary<string, int> map = keys.ToImmutableDictionary(key => key, key => key.Length);

        Assert.All((object[])[keys.ToImmutableHashSet(), map, new ConcurrentDictionary<string, int>(map)], value =>
        {
            byte[] bytes = Encode(codec, new Holder(value));
            Assert.Equal(keys, keys.OrderBy(key => bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(key))));
            Assert.True(codec.TryDecode(bytes, out Holder? decoded, out _));
            Assert.Equivalent(value, decoded.Value, strict: true);
        });
    }

    [Fact]
    public void A_payload_with_its_names_is_refused_after_a_rename_and_read_after_a_reordering()
    {
        var transfer = new Before.Transfer("ann", "bob", Before.Speed.Fast);
        var detecting = new HyperionCommandCodec<Before.Transfer>(typeof(Before.Speed)) { DetectsRenames = true };
        byte[] bytes = Encode(detecting, transfer);

        Assert.False(new HyperionCommandCodec<Renamed.Transfer>(typeof(Before.Speed)).TryDecode(bytes, out _, out string? refusal));
        Assert.Contains("other names", refusal, StringComparison.Ordinal);
        Assert.False(new HyperionCommandCodec<Renumbered.Transfer>(typeof(Renumbered.Speed)).TryDecode(bytes, out _, out _));
        Assert.True(new HyperionCommandCodec<Reordered.Transfer>(typeof(Before.Speed)).TryDecode(bytes, out Reordered.Transfer? reordered, out _));
        Assert.Equal(new Reordered.Transfer(Before.Speed.Fast, "bob", "ann"), reordered);
        Assert.True(detecting.TryDecode(Encode(new HyperionCommandCodec<Before.Transfer>(typeof(Before.Speed)), transfer), out Before.Transfer? older, out _));
        Assert.Equal(transfer, older);
    }

    [Fact]
    public void A_payload_with_its_names_is_refused_after_the_list_of_types_is_reordered()
    {
        byte[] bytes = Encode(new HyperionCommandCodec<object>(typeof(Sell), typeof(Holder), typeof(Return)) { DetectsRenames = true }, new Sell("bread"));

        Assert.False(new HyperionCommandCodec<object>(typeof(Return), typeof(Holder), typeof(Sell)).TryDecode(bytes, out _, out _));
    }

    [Fact]
    public void Known_types_come_back()
    {
        var codec = new HyperionCommandCodec<Order>(typeof(Buy));

        Assert.True(codec.TryDecode(Encode(codec, new Buy("bread", 2)), out Order? order, out _));
        Assert.Equal(new Buy("bread", 2), order);
    }

    [Fact]
    [Trait("Pitfall", "M21")]
    public void A_type_that_is_not_listed_is_refused_whoever_wrote_it()
    {
        byte[] foreign = Encode(new HyperionCommandCodec<Order>(typeof(Sell)), new Sell("bread"));
        byte[] dangerous = Encode(new HyperionCommandCodec<object>(typeof(string)), "anything");
        var codec = new HyperionCommandCodec<Order>(typeof(Buy));

        Assert.False(codec.TryDecode(foreign, out _, out string? refusal));
        Assert.Equal("The payload is no Order of the known types.", refusal);
        Assert.False(codec.TryDecode(dangerous, out _, out _));
        Assert.False(codec.TryDecode([0xff, 0, 1, 2, 3], out _, out _));
    }

    private static Link Chain(int length) => Enumerable.Range(1, length - 1).Aggregate(new Link(), (next, value) => new Link { Next = next, Value = value });

    private static int LengthOf(Link? link)
    {
        int length = 0;
        for (; link is not null; link = link.Next)
        {
            length++;
        }

        return length;
    }

    private static byte[] Encode<T>(ICommandCodec<T> codec, T value)
    {
        var output = new ArrayBufferWriter<byte>();
        codec.Encode(value, output);
        return output.WrittenSpan.ToArray();
    }
}
