using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Wire.Machines;
using FsCheck.Fluent;
using static ActorPhysics.Replicas.Tests.Serialization.Trips;

namespace ActorPhysics.Replicas.Tests.Serialization;

public sealed class ClassRoundTripTests
{
    [Fact]
    public void Fields_private_setters_structs_and_private_constructors_come_back() => ForAll(Any<int>().Zip(Texts), pair =>
    {
        (int number, string text) = pair;
        Alike(new WithFields(number) { Text = text }, each => (each.Fixed, each.Text));
        Alike(WithPrivateSetter.Of(number), each => each.Count);
        Equal(new Amount(number));
        Equal(FromFactory.Of(number));
        Equal<Figure>(new Dot((number, 7)));
    });

    [Fact]
    public void Initial_contents_are_replaced() => ForAll(Any<int[]>(), items =>
    {
        var value = new WithInitialContents { Limit = 0 };
        value.Items.RemoveAt(0);
        value.Items.AddRange(items);
        Alike(value, each => (each.Limit, string.Join(',', each.Items)));

        var populated = new Populated { Names = { "ann" } };
        populated.Names.RemoveWhere(name => name == "root" && items.Length % 2 == 0);
        Alike(populated, each => (each.Names.Contains("ANN"), each.Names.Count));
    });

    [Fact]
    public void Private_state_comes_back_and_its_view_still_follows_it() => ForAll(Any<int[]>(), items =>
    {
        var value = new EncapsulatedHeir();
        Array.ForEach(items, item => value.Add(item % 2 == 0 ? "even" : "odd", item));
        Alike(value, each => (each.Add("EVEN", 99), string.Join(',', each.View)));
    });

    [Fact]
    public void A_custom_comparer_comes_from_the_initializer() => ForAll(Any<int[]>(), items =>
    {
        var book = new OrderBook();
        book.Bids.UnionWith(items);
        book.Asks.UnionWith(items);
        Alike(book, each => (each.Bids.Add(3), string.Join(',', each.Bids), string.Join(',', each.Asks)));
    });

    [Fact]
    public void What_a_state_shares_stays_shared()
    {
        var link = new Link();
        List<Link> list = [link, new Link { Next = link }];
        (List<Link> first, List<Link> second, Holder<Link> third) = AsMutableState((list, list, new Holder<Link>(link)));
        Assert.Same(first, second);
        Assert.Same(first[0], first[1].Next);
        Assert.Same(first[0], third.Content);
        Assert.NotSame(first[0], first[1]);
    }

    [Fact]
    public void What_plain_json_restores_is_written_as_plain_json()
    {
        var cached = new WithCaches([1, 2]) { Scratch = { [1] = 1 } };
        _ = cached.GetHashCode();
        Assert.Equal("""{"items":[1,2],"sum":3,"largest":2,"length":2}""", Encode(cached));
        Assert.Equal("""{"name":"\uFFFD"}""", Encode(new Animal("\ufffd")));
        Assert.Equal("""{"a":1}""", Encode(new SortedDictionary<string, int> { ["a"] = 1 }));
    }

    [Fact]
    public void Plain_commands_are_read_as_they_always_were()
    {
        Assert.Equal((0, 0), Decode<Holder<(int, int)>>("""{"content":{}}""").Content);
        Assert.Equal(0, Decode<WithPrivateSetter>("""{"count":5}""").Count);
        Assert.Equal(1, Decode<Stack<int>>("[2,1]").Peek());
        Assert.False(Codecs<(int, int)>().Command.TryDecode("""{"item1":4,"item2":7}"""u8, out _, out _));
    }

    [Fact]
    public void The_extended_forms_have_fixed_bytes()
    {
        Assert.Equal("{\"item1\":4,\"item2\":7}\t \t\t  \t \t   ", Encode((4, 7)));
        Assert.Equal("[\"a\"]\t \t\t  \t  \t \t", Encode(new SortedSet<string>(StringComparer.Ordinal) { "a" }));
        Assert.Equal("{\"$comparer\":\"culture::1\",\"$id\":0,\"$values\":[]}\t \t\t  \t  \t  ", Encode(new SortedSet<string>(StringComparer.InvariantCultureIgnoreCase)));
    }

    [Fact]
    public void A_damaged_payload_is_read_or_refused_without_an_exception()
    {
        var value = (new int[1, 2], new SortedList<string, object>(StringComparer.InvariantCultureIgnoreCase) { ["\ud800"] = 5 }, 'c');
        ICommandCodec<(int[,], SortedList<string, object>, char)> codec = Codecs<(int[,], SortedList<string, object>, char)>().Command;
        byte[] sound = Encoding.UTF8.GetBytes(Encode(value, codec));
        foreach (byte wrong in "9[\" -"u8)
        {
            for (int at = 0; at < sound.Length; at++)
            {
                Assert.Equal(codec.TryDecode([.. sound[..at], wrong, .. sound[(at + 1)..]], out _, out string? refusal), refusal is null);
            }
        }
    }

    [Fact]
    public void The_users_converters_and_options_hold()
    {
        var priced = new Priced(new Amount(5), (4, 7));
        var snake = new JsonCommandCodec<Priced>(new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower });
        Assert.Equal("""{"unit_price":5,"size":{"item1":4,"item2":7}}""", Encode(priced, snake).TrimEnd());
        Assert.Equal(priced, Through(priced, snake));
        Assert.Equal(priced, Through(priced, new JsonCommandCodec<Priced>(GeneratedContext.Default.Options)));
        Assert.Equal("""{"Name":"x"}""", Encode(new Animal("x"), new JsonCommandCodec<Animal>(GeneratedContext.Default.Options)));
        Assert.Equal("5", Encode<Amount?>(new Amount(5), new JsonCommandCodec<Amount?>(new JsonSerializerOptions { Converters = { new AmountAsNumber() } })));

        Link ring = Through(Ring(), new JsonCommandCodec<Link>(new JsonSerializerOptions { ReferenceHandler = ReferenceHandler.Preserve }));
        Assert.Same(ring, ring.Next);
    }

    [Fact]
    public void An_object_property_of_a_payload_arrives_as_a_json_element_in_every_form()
    {
        Assert.Equal("""{"content":5}""", Encode(new Holder<object>(5)));
        Assert.Equal("""{"content":{"name":"rex"}}""", Encode(new Holder<object>(new Animal("rex"))));
        Assert.Equal(5, ((JsonElement)AsCommand((new Holder<object>(5), 1)).Item1.Content).GetInt32());
    }

    [Fact]
    public void An_added_field_whose_initializer_cannot_run_is_not_left_null()
    {
        Assert.Equal(6, AsState(new Grown(5)).Total());
        using var older = new MemoryStream(Encoding.UTF8.GetBytes(Encode(new Grown(5)).Replace("_added", "unknown", StringComparison.Ordinal)));
        Assert.Contains("_added", Assert.Throws<InvalidDataException>(() => StateCapture.ReadJson<Grown>(older)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_result_may_be_null() => Assert.Null(Through(null, Codecs<string?>().Result));

    [Fact]
    public void A_value_that_would_not_come_back_is_refused_with_member_and_remedy()
    {
        Refused<Animal>(new Dog("rex", 3), "[JsonDerivedType(typeof(Dog)");
        Refused<Figure>(new Blob(), "[JsonDerivedType(typeof(Blob)");
        Refused<IComparable>(5, "names no subtypes");
        Refused<Count>(5, "a union, whose case JSON does not record");
        Refused<(object, int)>((new Animal("rex"), 1), "Declare it as Animal");
        Refused<List<int>>(new Basket(), "Declare it as Basket");
        Refused<ICollection<int>>(new SortedSet<int>(), "Declare it as SortedSet");
        Refused(new Basket { Owner = "ann" }, "Owner does not come back");
        Refused(new OrderBook().Bids, "custom comparer");
        Refused(new Doubling(1), "Value does not come back");
        Refused(Suit.Hearts, "Use an enum");
        Refused(Ring(), "cycle");
        Refused(Enumerable.Range(0, 100_000).Aggregate(new Link(), (next, _) => new Link { Next = next }), "too deeply");
        Refused(new Random(1), "[JsonConverter]");
        Refused(new Regex("a", RegexOptions.NonBacktracking), "[JsonConverter]");
        Refused(CultureInfo.InvariantCulture, "[JsonConverter]");
        Refused(Encoding.UTF8, "[JsonConverter]");
        Refused(new InvalidOperationException("no"), "[JsonConverter]");
        Refused<Func<int>>(() => 1, "[JsonConverter]");
        Refused(default(JsonElement), "JsonElement?");
        Refused(new ConcurrentBag<int>(), "Use a list");
        Refused(new Hashtable { [1] = 2 }, "Use a sorted collection");
        Refused(FrozenSet.Create(1), "Use a sorted collection");
        Refused((1, new Dictionary<int, int>()), "Use a sorted collection");
    }

    [Fact]
    public void A_cycle_through_collections_is_refused_on_a_thread_with_a_small_stack()
    {
        var root = new Folder();
        root.Children.Add(new Folder { Parent = root });
        Exception? fault = null;
        var thread = new Thread(() => fault = Record.Exception(() => AsMutableState(root)), maxStackSize: 512 * 1024);
        thread.Start();
        thread.Join();
        Assert.Contains("Folder.Parent", Assert.IsType<NotSupportedException>(fault).Message, StringComparison.Ordinal);
    }

    private static Link Ring()
    {
        var link = new Link();
        return link.Next = link;
    }

    private static void Refused<T>(T value, string remedy) => Assert.All(new Func<Holder<T>, Holder<T>>[] { AsCommand, AsState, AsMutableState }, send =>
    {
        string message = Assert.Throws<NotSupportedException>(() => send(new Holder<T>(value))).Message;
        Assert.True(message.Contains(".content", StringComparison.OrdinalIgnoreCase) && message.Contains(remedy, StringComparison.Ordinal), message);
    });

    private union Count(int, long);

    private sealed class Grown(int start)
    {
        private readonly List<int> _added = [1];

        public int Total() => start + _added.Sum();
    }
}
