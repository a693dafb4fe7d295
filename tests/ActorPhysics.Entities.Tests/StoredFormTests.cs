using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Entities.Calls;
using ActorPhysics.Entities.Tests.Generated;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Machines;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

/// <summary>Classes with code of their own on the way from the stored bytes, which the generated states do not have.</summary>
public sealed class StoredFormTests
{
    [Fact]
    public void A_setter_neither_refuses_nor_repeats_a_stored_change()
    {
        string json = After<Workflow>(state => state.Stage = 1);
        Workflow copy = Read<Workflow>(After<Workflow>(state => state.Stage = 2, json));

        Assert.Equal([1], Read<Workflow>(json).History);
        Assert.Equal(2, copy.Stage);
        Assert.Equal([1, 2], copy.History);
    }

    [Fact]
    public void A_constructor_neither_refuses_nor_changes_a_stored_value()
    {
        Assert.Equal(10, Copy<Open<Doubled>>(state => state.Value = new Doubled(5)).Value.Cents);
        Assert.Equal(-1, Read<Open<Doubled>>("""{"value":{"cents":-1}}""").Value.Cents);
    }

    [Fact]
    public void A_change_counts_although_its_build_knows_only_the_property_or_only_the_field_behind_it()
    {
        string both = After<InEuros>(state => state.Value = 15);

        Assert.Equal(25, Read<InEuros>(After<Open<decimal>>(state => state.Value += 10, both)).Value);
        Assert.Equal(16, Read<InEuros>(After<InCents>(state => state.Cents += 100, both)).Value);
    }

    [Fact]
    public void Data_behind_an_ignored_view_is_refused_and_a_cache_or_an_event_is_not()
    {
        Assert.Contains("Hidden._items has changed", Refusal(() => After<Hidden>(state => state.Add(1))));
        Assert.Equal("""{"count":1}""", After<Hidden>(state => state.Touch()));
    }

    [Fact]
    public void A_former_name_that_another_member_has_taken_is_refused() =>
        Assert.Contains("former name of Net", Refusal(() => Read<Reused>("""{"value":5}""")));

    [Fact]
    public void A_frozen_set_behind_an_interface_keeps_its_comparer()
    {
        IReadOnlySet<string> tags = FrozenSet.Create(StringComparer.OrdinalIgnoreCase, "a");

        Assert.True(Copy<Open<IReadOnlySet<string>>>(state => state.Value = tags).Value.Overlaps(["A"]));
    }

    [Fact]
    public void A_setter_without_a_getter_still_takes_in_an_older_member() =>
        Assert.Equal("Oslo", Read<Moved>("""{"city":"Oslo","address":{"value":null}}""").Address.Value);

    [Theory]
    [InlineData(null)]
    [InlineData("""{"pair":{},"view":[],"mode":{"name":"fast"}}""")]
    [InlineData("""{"pair":{},"view":{"$comparer":null,"$id":1,"$values":[]},"mode":{"name":"fast"}}""" + "\t \t\t  \t  \t  ")]
    public void What_only_the_constructor_can_make_is_left_to_it(string? json)
    {
        Constructed copy = Read<Constructed>(After<Constructed>(state => state.Add("b"), After<Constructed>(state => state.Add("a"), json)));

        Assert.Equal(["a", "b"], copy.View);
        Assert.Equal((1, 2), copy.Pair);
        Assert.Same(Mode.Fast, copy.Mode);
    }

    [Fact]
    public void A_change_that_cannot_be_stored_is_refused_even_if_nothing_else_changed()
    {
        Assert.Contains("Constructed.Mode", Refusal(() => After<Constructed>(state => state.Slow())));
        Assert.Contains("Constructed._dice", Refusal(() => After<Constructed>(state => state.Roll())));
        Assert.Contains("Constructed._culture", Refusal(() => After<Constructed>(state => state.Localize())));
    }

    [Fact]
    public void A_plain_state_gets_the_comparer_that_its_setter_gives_and_no_other()
    {
        Tagged read = Read<Tagged>("""{"exact":["a","A"],"loose":["a"]}""");

        Assert.Equal(2, read.Exact.Count);
        Assert.Same(StringComparer.OrdinalIgnoreCase, read.Loose.Comparer);
    }

    [Fact]
    public void A_callback_may_rebuild_private_links_and_lookups()
    {
        Tree copy = Read<Tree>(After<Tree>(state => state.Add("b"), After<Tree>(state => state.Add("a"))));

        Assert.All(copy.Leaves, leaf => Assert.Same(copy, leaf.Parent));
        Assert.Same(copy.Leaves[1], copy.Find("b"));
    }

    [Fact]
    public void A_converter_that_hands_an_object_back_keeps_its_private_data()
    {
        var inner = new Closed<(int, Sku)>();
        inner.Set((5, new Sku(6)));

        Assert.Equal((5, new Sku(6)), Copy<Open<Wrapper>>(state => state.Value = new Wrapper(inner)).Value.Inner.Value);
    }

    [Fact]
    public void A_converter_that_misreads_itself_is_refused() =>
        Assert.Contains("Misread.Cents", Refusal(() => After<Misread>(state => state.Cents = 5)));

    [Fact]
    public void Attributes_of_the_serializer_still_apply()
    {
        string json = After<Attributed>(state => state.Count++, """{"n":"4","cache":9,"extra":[1]}""");

        Assert.Equal("""{"n":"5","extra":[1]}""", json.TrimEnd());
    }

    [Theory]
    [InlineData("""{"value":1,"_value":2}""", "two values")]
    [InlineData("""{"value":1,"$type":"gold"}""", "declares no subtypes")]
    [InlineData("""{"value":0.30000000000000004}""", "would round it")]
    [InlineData("""{"value":null}""", "'value' has a wrong value")]
    public void An_unreadable_state_is_refused_with_the_name_of_its_entity(string json, string reason)
    {
        Assert.Matches($"/anna'.*{reason}", Refusal(() => Read<Open<float>>(json)));
        Assert.Matches($"/anna'.*{reason}", Refusal(() => After<Open<float>>(_ => { }, json)));
    }

    [Fact]
    public void A_pending_message_outlasts_the_same_edits_as_a_state()
    {
        byte[] pending = ValueCodec.Of(typeof(Renew), JsonRole.Request).Encode(new Renew(900)).ToByteArray();

        var read = (LaterRenew)ValueCodec.Of(typeof(LaterRenew), JsonRole.Request).Decode(pending)!;

        Assert.Equal((900, 12), (read.Cents, read.Months));
    }

    [Fact]
    public void Equal_requests_have_one_fingerprint_and_others_have_their_own()
    {
        static object Of(object request) => new RequestFingerprint("key", "Request", request).NewOrigin().Fingerprint;
        var changed = new Closed<Sku> { Changes = -1 };
        changed.Set(new Sku(1));

        Assert.Equal(Of(new HashSet<string> { "a", "b", "c" }), Of(new HashSet<string> { "c", "a", "b" }));
        Assert.Equal(Of(new Dictionary<int, int> { [2] = 0, [1] = 0 }), Of(ImmutableDictionary<int, int>.Empty.Add(1, 0).Add(2, 0)));
        Assert.NotEqual(Of(new List<int> { 1, 2 }), Of(new List<int> { 2, 1 }));
        Assert.NotEqual(Of(new Closed<Sku>()), Of(changed));
    }

    [Fact]
    public void A_request_is_still_known_by_the_fingerprint_that_the_last_release_stored()
    {
        byte[] earlier = System.Security.Cryptography.SHA256.HashData("Renew\n{\"cents\":900,\"euros\":9}"u8)[..16];

        Assert.Equal(earlier, new RequestFingerprint("key", "Renew", new Renew(900)).EarlierOrigin()!.Fingerprint.ToByteArray());
        Assert.Null(new RequestFingerprint("key", "Money", new Money(900)).EarlierOrigin());
    }

    [Fact]
    public void The_codec_of_machines_keeps_what_lies_behind_a_private_setter()
    {
        Assert.Equal(new Sku(7), ThroughMachineCodec(new Sku(7)));
        Assert.Equal(0x1_0000_0001UL, ThroughMachineCodec(0x1_0000_0001UL));
        Assert.Equal(4294967297m, ThroughMachineCodec<decimal>(0x1_0000_0001));

        static T ThroughMachineCodec<T>(T value)
        {
            var codec = new JsonCommandCodec<Closed<T>>(JsonPayload.Lenient);
            var command = new Closed<T>();
            command.Set(value);
            var bytes = new System.Buffers.ArrayBufferWriter<byte>();
            codec.Encode(command, bytes);
            Assert.True(codec.TryDecode(bytes.WrittenSpan, out Closed<T>? copy, out _));
            return copy.Value;
        }
    }

    public sealed record Renew(long Cents, int Months = 12)
    {
        public decimal Euros => Cents / 100m;
    }

    public sealed class LaterRenew
    {
        private readonly int _months = 1;

        public long Cents { get; private set; }
        public int Months => _months;
    }

    public sealed class Workflow
    {
        public List<int> History { get; set; } = [];

        public int Stage
        {
            get;
            set
            {
                ArgumentOutOfRangeException.ThrowIfNotEqual(value, field + 1);
                field = value;
                History.Add(value);
            }
        }
    }

    public sealed class Doubled(long cents)
    {
        public long Cents { get; } = cents >= 0 ? 2 * cents : throw new ArgumentOutOfRangeException(nameof(cents));
    }

    public sealed class Hidden
    {
        private readonly List<int> _items = [];
        private readonly List<IComparable> _events = [];
        private List<int>? _cache;

        public int Count { get; set; }
        [JsonIgnore] public IReadOnlyList<int> Items => _items;
        [JsonIgnore] public IReadOnlyList<IComparable> Events => _events;
        [JsonIgnore] public List<int> Cache => _cache ??= [1];

        public void Add(int item) => _items.Add(item);
        public void Touch() => _events.Add(Count = Cache[0]);
    }

    public sealed class InEuros
    {
        private long _cents;

        public decimal Value { get => _cents / 100m; set => _cents = (long)(value * 100); }
    }

    public sealed class InCents
    {
        public long Cents { get; set; }
    }

    public sealed class Reused
    {
        [FormerName("value")]
        public int Net { get; set; }
        public int Value { get; set; }
    }

    public sealed class Tagged
    {
        public HashSet<string> Exact { get; set => field = value ?? []; } = new(StringComparer.OrdinalIgnoreCase);
        public HashSet<string> Loose { get; set => field = new(value, StringComparer.OrdinalIgnoreCase); } = [];
    }

    public sealed class Moved
    {
        public string City { set => Address.Value = value; }
        public Open<string> Address { get; set; } = new();
    }

    public sealed class Mode
    {
        public static readonly Mode Fast = new("fast");
        public static readonly Mode Slow = new("slow");

        private Mode(string name) => Name = name;

        public string Name { get; }
    }

    public sealed class Constructed
    {
        private readonly List<string> _items = [];
        private readonly Random _dice = new(1);
        private CultureInfo? _culture;

        public Constructed() => View = _items.AsReadOnly();

        public (int, int) Pair { get; } = (1, 2);
        public IReadOnlyList<string> View { get; }
        public Mode Mode { get; private set; } = Mode.Fast;

        public void Add(string item) => _items.Add(item);
        public void Slow() => Mode = Mode.Slow;
        public int Roll() => _dice.Next();
        public CultureInfo Localize() => _culture ??= CultureInfo.InvariantCulture;
    }

    public sealed class Leaf
    {
        public string Name { get; set; } = "";
        internal Tree? Parent { get; set; }
    }

    public sealed class Tree : IJsonOnDeserialized
    {
        private readonly Dictionary<string, Leaf> _byName = [];

        public List<Leaf> Leaves { get; set; } = [];

        public Leaf Find(string name) => _byName[name];

        public void Add(string name)
        {
            Leaves.Add(new Leaf { Name = name });
            Link(Leaves[^1]);
        }

        public void OnDeserialized() => Leaves.ForEach(Link);

        private void Link(Leaf leaf)
        {
            leaf.Parent = this;
            _byName.Add(leaf.Name, leaf);
        }
    }

    public sealed class Attributed
    {
        [JsonPropertyName("n")]
        [JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)]
        public int Count { get; set; }

        [JsonIgnore]
        public int Cache { get; set; }

        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Others { get; set; }
    }

    [JsonConverter(typeof(WrapperConverter))]
    public sealed record Wrapper(Closed<(int, Sku)> Inner);

    public sealed class WrapperConverter : JsonConverter<Wrapper>
    {
        public override Wrapper Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<Closed<(int, Sku)>>(ref reader, options)!);

        public override void Write(Utf8JsonWriter writer, Wrapper value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Inner, options);
    }

    public sealed class Misread
    {
        [JsonConverter(typeof(HalvingConverter))]
        public long Cents { get; set; }
    }

    public sealed class HalvingConverter : JsonConverter<long>
    {
        public override long Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetInt64() / 2;

        public override void Write(Utf8JsonWriter writer, long value, JsonSerializerOptions options) => writer.WriteNumberValue(value);
    }
}
