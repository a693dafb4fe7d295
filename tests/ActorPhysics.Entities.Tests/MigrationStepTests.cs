using System.Text.Json.Nodes;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

public sealed class MigrationStepTests
{
    [Theory]
    [InlineData("""{"name":"Anna Berg","balance":1.5}""")]
    [InlineData("""{"$version":1,"first":"Anna","last":"Berg","balance":1.5}""")]
    [InlineData("""{"first":"Anna","last":"Berg","balance":150,"$version":2}""")]
    public void A_state_passes_each_newer_step_once(string json)
    {
        Assert.Equal(json, After<Customer>(_ => { }, json));

        string changed = After<Customer>(state => state.Balance++, After<Customer>(state => state.Balance++, json));

        Assert.Equal("""{"$version":2,"first":"Anna","last":"Berg","balance":152}""", changed.TrimEnd());
    }

    [Fact]
    public void A_new_state_passes_no_step() => Assert.Equal(7, Copy<Customer>(state => state.Balance = 7).Balance);

    [Fact]
    public void Nested_objects_have_steps_of_their_own()
    {
        string json = After<Open<List<Customer>>>(state => state.Value.Add(new() { Balance = 3 }), """{"value":[{"name":"A B","balance":2}]}""");

        Assert.Equal([200, 3], Read<Open<List<Customer>>>(json).Value.Select(each => each.Balance));
    }

    [Fact]
    public void A_state_is_refused_if_a_step_fails_or_is_missing()
    {
        Assert.Contains("step 1 of Customer threw IndexOutOfRangeException", Refusal(() => Read<Customer>("""{"name":"Anna","balance":1}""")));
        Assert.Contains("after migration step 3", Refusal(() => Read<Customer>("""{"$version":3,"balance":1}""")));
        Assert.Contains("after migration step 1", Refusal(() => Read<Open<int>>("""{"$version":1,"value":1}""")));
        Assert.Contains("needs migration step 1", Refusal(() => Read<WithoutFirstStep>("{}")));
    }

    [Fact]
    public void A_member_that_the_steps_leave_unread_is_refused() =>
        Assert.Contains("it has '_euros'", Refusal(() => Read<Customer>("""{"name":"A B","balance":0,"_euros":5}""")));

    [Fact]
    public void A_step_sees_a_dictionary_plainly_and_keeps_its_comparer()
    {
        string json = After<Open<Dictionary<string, int>>>(state => state.Value = new(StringComparer.OrdinalIgnoreCase) { ["a"] = 5 });

        Assert.Equal(51, Read<Stock>(json).Value["A"]);
    }

    [Fact]
    public void A_step_that_changes_one_occurrence_of_a_shared_object_is_refused()
    {
        var shared = new Open<int>();

        Assert.Contains("are one object", Refusal(() => Read<Pair>(After<Open<Open<int>[]>>(state => state.Value = [shared, shared]))));
    }

    [Fact]
    public void A_step_of_a_message_also_sees_the_members_that_had_their_default()
    {
        ValueCodec codec = ValueCodec.Of(typeof(Order), JsonRole.Request);
        byte[] pending = ValueCodec.Of(typeof(EarlierOrder), JsonRole.Request).Encode(new EarlierOrder("tea")).ToByteArray();

        Assert.Equal(new Order("tea", 24), codec.Decode(pending));
        Assert.Equal(new Order("tea", 5), codec.Decode(codec.Encode(new Order("tea", 5)).Span));
    }

    [Fact]
    public void Steps_that_cannot_work_are_refused_at_registration()
    {
        static string Problem<T>()
            where T : class, new() => Assert.Throws<ArgumentException>(() => new StateMachineRegistry().AddEntity<Holder<T>>("a")).Message;

        Assert.Contains("steps 2, 4", Problem<WithGap>());
        Assert.Contains("static void Step(JsonObject json)", Problem<Open<NotStatic>>());
        Assert.Contains("would never run", Problem<Open<Items>>());
    }

    public sealed class Customer
    {
        public string? First { get; set; }
        public string? Last { get; set; }
        public long Balance { get; set; }

        [MigrationStep(2)]
        internal static void CountCents(JsonObject json) => json["balance"] = (long)((decimal)json["balance"]! * 100);

        [MigrationStep(1)]
        internal static void SplitName(JsonObject json)
        {
            string[] words = ((string)json["name"]!).Split(' ');
            json.Remove("name");
            json["First"] = words[0];
            json["last"] = words[1];
        }
    }

    public sealed class Stock
    {
        public Dictionary<string, long> Value { get; set; } = [];

        [MigrationStep(1)]
        internal static void Multiply(JsonObject json) => json["value"]!["a"] = 10 * (int)json["value"]!["a"]!;

        [MigrationStep(2)]
        internal static void Rebuild(JsonObject json) => json["value"] = new JsonObject { ["a"] = (long)json["value"]!["a"]! + 1 };
    }

    public sealed class Pair
    {
        public Open<int>[] Value { get; set; } = [];

        [MigrationStep(1)]
        internal static void ChangeSecond(JsonObject json) => json["value"]![1]!["value"] = 500;
    }

    public sealed record EarlierOrder(string Item, int Dozens = 2, bool IsGift = false);

    public sealed record Order(string Item, int Pieces)
    {
        [MigrationStep(1)]
        internal static void CountPieces(JsonObject json)
        {
            json["pieces"] = 12 * (int)json["dozens"]!;
            json.Remove("dozens");
        }
    }

    public class WithoutFirstStep
    {
        [MigrationStep(2)]
        internal static void Second(JsonObject json) => json.Clear();
    }

    public sealed class WithGap : WithoutFirstStep
    {
        [MigrationStep(4)]
        internal static void Fourth(JsonObject json) => json.Clear();
    }

    public sealed class NotStatic
    {
        public int Count { get; set; }

        [MigrationStep(1)]
        internal void Step(JsonObject json) => Count = json.Count;
    }

    public sealed class Items : List<int>
    {
        [MigrationStep(1)]
        internal static void Step(JsonObject json) => json.Clear();
    }
}
