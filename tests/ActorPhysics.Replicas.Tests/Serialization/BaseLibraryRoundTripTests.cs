using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Drawing;
using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using FsCheck.Fluent;
using static ActorPhysics.Replicas.Tests.Serialization.Trips;

namespace ActorPhysics.Replicas.Tests.Serialization;

public sealed class BaseLibraryRoundTripTests
{
    private static readonly StringComparer?[] Comparers =
        [null, StringComparer.Ordinal, StringComparer.OrdinalIgnoreCase, StringComparer.InvariantCulture, StringComparer.InvariantCultureIgnoreCase];

    [Fact]
    public void Floating_point_numbers_keep_their_special_values() => ForAll(Gen.OneOf(Any<double>(), Gen.Elements(double.NaN, double.NegativeInfinity, -0.0)), number =>
    {
        Alike(number, each => (each, 1 / each));
        Equal((Half)number);
        Equal<float?[]>([(float)number, null]);
        Equal(new Complex(number, 1));
        Equal(new Vector2((float)number, 2));
        Equal(new SortedDictionary<double, double> { [number] = number });
    });

    [Fact]
    public void Other_numbers_keep_size_and_scale() => ForAll(Any<(long, decimal)>(), pair =>
    {
        Equal(BigInteger.Pow(pair.Item1, 41));
        Equal(Int128.MaxValue - pair.Item1);
        Equal((DayOfWeek)pair.Item1);
        Alike(pair.Item2 * 1.00m, each => each.ToString(CultureInfo.InvariantCulture));
    });

    [Fact]
    public void Text_keeps_lone_surrogates() => ForAll(Texts, text =>
    {
        Equal(text);
        Equal(text.ToCharArray());
        Alike(new StringBuilder(text), each => each.ToString());
    });

    [Fact]
    public void Times_keep_kind_and_offset() => ForAll(Any<(DateTime, DateTimeKind, DateTimeOffset, TimeSpan)>(), all =>
    {
        Alike(DateTime.SpecifyKind(all.Item1, all.Item2), each => (each.ToUniversalTime(), each.Kind));
        Alike(all.Item3, each => (each, each.Offset));
        Equal((all.Item4, DateOnly.FromDateTime(all.Item1), TimeOnly.FromDateTime(all.Item1)));
    });

    [Fact]
    public void Tuples_keep_their_items() => ForAll(Any<int>().Zip(Texts), pair =>
    {
        (int number, string text) = pair;
        Equal((number, text));
        Equal<(int, int)?>((number, 7));
        Equal((1, 2, 3, 4, 5, 6, 7, number, (text, number)));
        Equal(Tuple.Create(number, (text, 1)));
        Equal(KeyValuePair.Create(text, (number, 1)));
        Equal(new { Number = number, Pair = (text, 1) });
        Equal(new Point(number, 3));
    });

    [Fact]
    public void Simple_values_in_an_object_member_of_a_state_keep_their_type() => ForAll(Any<int>().Zip(Texts), pair =>
    {
        object?[] values = [pair.Item1, (long)pair.Item1, pair.Item2, (decimal)pair.Item1, double.NaN, null, true];
        Assert.Equal(values, AsState(values));
        Assert.Equal(values, AsMutableState(values));
    });

    [Fact]
    public void Sequences_keep_their_order() => ForAll(Any<int[]>(), items =>
    {
        Equal(items.ToList());
        Equal(new LinkedList<int>(items));
        Equal(new Queue<int>(items));
        Equal(new Stack<int>(items));
        Equal(new ConcurrentStack<int>(items));
        Equal(new ConcurrentQueue<int>(items));
        Equal(new ObservableCollection<int>(items));
        Equal(items.AsReadOnly());
        Equal(ImmutableStack.CreateRange(items));
        Equal<IImmutableStack<int>>(ImmutableStack.CreateRange(items));
        Equal(ImmutableQueue.CreateRange(items));
        Equal(items.Select(item => (item, 1)).ToImmutableList());
        Alike(items.Select(item => (item, 1)), each => each.ToArray());
        Alike(items.ToImmutableArray(), each => each.ToArray());
        Alike(items.AsMemory(), each => each.ToArray());
        Equal(new BitArray(items));
    });

    [Fact]
    public void Collections_keep_their_comparers() => ForAll(Texts.ArrayOf().Zip(Gen.Elements(Comparers).ArrayOf(2)), pair =>
    {
        (string[] keys, StringComparer?[] comparers) = pair;
        StringComparer? comparer = comparers[0];
        var set = new SortedSet<string>(keys, comparer);
        Dictionary<string, int> map = set.ToDictionary(key => key, key => key.Length);
        Alike(set, each => (each.Comparer, string.Join('|', each)));
        Alike(set.ToImmutableSortedSet(comparer), each => (each.KeyComparer, string.Join('|', each)));
        Alike(new SortedDictionary<string, int>(map, comparer), each => (each.Comparer, string.Join('|', each)));
        Alike(new SortedList<string, int>(map, comparer), each => (each.Comparer, string.Join('|', each)));
        Alike(new OrderedDictionary<string, int>(map, comparer), each => (each.Comparer, string.Join('|', each)));
        Alike(
            set.ToImmutableSortedDictionary(key => key, _ => new SortedSet<string>(keys, comparers[1]), comparer),
            each => each.Select(entry => (each.KeyComparer, entry.Key, entry.Value.Comparer, string.Join('|', entry.Value))).ToArray());
    });

    [Fact]
    public void Keys_need_not_be_strings() => ForAll(Any<int[]>(), items =>
    {
        Equal(items.Distinct().ToImmutableSortedDictionary(item => (item, -item), item => item));
        Equal(items.Distinct().ToImmutableSortedDictionary(item => (DayOfWeek)item, item => (item, 1)));
        Equal(items.Distinct().ToImmutableSortedDictionary(item => new BigInteger(item), item => item));
        Equal(new SortedSet<(int, int)>(items.Select(item => (item, 1))));
    });

    [Fact]
    public void A_priority_queue_keeps_the_order_of_equal_priorities() => ForAll(Any<int[]>(), items => Alike(
        new PriorityQueue<long, int>(items.Select((item, index) => ((long)index, item % 3))),
        queue => Enumerable.Range(0, queue.Count).Select(_ => queue.Dequeue()).ToArray()));

    [Fact]
    public void Arrays_keep_their_dimensions() =>
        ForAll(Any<int[,]>(), grid => Alike(grid, each => (each.GetLength(0), each.GetLength(1), string.Join(',', each.Cast<int>()))));

    [Fact]
    public void A_default_immutable_array_stays_default() => Alike(default(ImmutableArray<int>), each => each.IsDefault);

    [Fact]
    public void Addresses_bytes_and_documents_come_back()
    {
        Equal((IPAddress.Loopback, new IPEndPoint(IPAddress.IPv6Loopback, 80), new Uri("a/b", UriKind.Relative), new Version(1, 2), new Rune(0x1F600)));
        Alike(new ReadOnlyMemory<byte>([1, 2]), each => each.ToArray());
        Alike(JsonElement.Parse("{ \"a\": [1] }"), each => JsonSerializer.Serialize(each));
        Alike<object>(JsonElement.Parse("5"), each => ((JsonElement)each).GetInt32());
        Alike(JsonNode.Parse("{ \"a\": [1] }")!, each => each.ToJsonString());
    }
}
