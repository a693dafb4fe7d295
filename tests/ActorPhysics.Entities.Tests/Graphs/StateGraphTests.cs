using System.Collections.Immutable;
using System.Text.Json.Serialization;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Graphs;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Testing;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Graphs;

/// <summary>A state that stays decoded between calls behaves as one that is decoded for each.</summary>
public sealed class StateGraphTests
{
    private static readonly List<Line> SharedLines = [];

    private static readonly Action<Shop, Random>[] Edits =
    [
        (_, _) => { },
        (shop, random) => shop.Lines.Insert(random.Next(shop.Lines.Count + 1), new Line { Name = $"ä\"{random.Next()}" }),
        (shop, random) => shop.Lines.RemoveAll(_ => random.Next(4) == 0),
        (shop, random) => shop.Lines.ForEach(line => line.Count += random.Next(2)),
        (shop, _) => shop.Lines.Reverse(),
        (shop, _) => shop.Current = shop.Lines.FirstOrDefault(),
        (shop, _) => shop.Current = new Line { Next = new Line() },
        (shop, _) => shop.Current?.Count += 1,
        (shop, _) => shop.Current = null,
        (shop, _) => shop.Spare = shop.Lines,
        (shop, _) => shop.Spare?.Add(new Line()),
        (shop, _) => shop.Spare = null,
        (shop, random) => shop.Price = random.Next(2) == 0 ? 1.0m : 1.00m,
        (shop, _) => shop.Price = decimal.Negate(0m),
        (shop, _) => shop.Note = $"{decimal.IsNegative(shop.Price)}",
        (shop, random) => typeof(Money).GetProperty(nameof(Money.Cents))!.SetValue(shop.Deposit, random.NextInt64(3)),
        (shop, random) => shop.Weight = random.GetItems([0.0, -0.0, 0.1, double.NaN], 1)[0],
        (shop, random) => shop.At = DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(random.Next(2))),
        (shop, random) => shop.Day = random.Next(3) == 0 ? null : DateTime.SpecifyKind(DateTime.UnixEpoch, (DateTimeKind)random.Next(3)),
        (shop, random) => shop.Note = random.GetItems<string?>([null, "", "a", "\ud800"], 1)[0],
        (shop, random) => shop.Stock[random.GetItems(["a", "b", "c", "$comparer"], 1)[0]] = new Line { Count = random.Next(2) },
        (shop, random) => shop.Stock.Remove(random.GetItems(["a", "b", "$comparer"], 1)[0]),
        (shop, _) => shop.Stock.Values.FirstOrDefault()?.Count += 1,
        (shop, random) => shop.Counts[(DayOfWeek)random.Next(3)] = random.Next(2),
        (shop, random) => shop.Counts.Remove((DayOfWeek)random.Next(3)),
        (shop, random) => _ = shop.Tags.Remove(random.Next(4)) || shop.Tags.Add(random.Next(4)),
        (shop, random) => shop.Grid = [.. Enumerable.Range(0, random.Next(3)).Select(length => new int[length])],
        (shop, _) => shop.Grid.LastOrDefault()?.AsSpan().Fill(7),
        (shop, random) => shop.Place = shop.Place with { Row = random.Next(2), Seats = [random.Next(2)] },
        (shop, _) => shop.Place.Seats?.Add(1),
        (shop, random) => shop.Paid = random.Next(4) == 0 ? default : [.. shop.Paid.IsDefault ? [] : shop.Paid, new Money(random.Next(2), "EUR")],
    ];

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Every_edit_stores_what_a_freshly_decoded_state_would()
    {
        EntityType type = TypeOf<Shop>();
        int quick = 0;
        for (int seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var stored = new StoredState(type.StateCodec.Encode(new Shop()));
            for (int step = 0; step < 30; step++)
            {
                (Action<Shop, Random> edit, int draws) = (Edits[random.Next(Edits.Length)], random.Next());
                var reference = type.Load("id", stored.Bytes);
                edit((Shop)reference.Value, new Random(draws));
                ByteString? expected = type.Save("id", reference, reference.Value, evenIfUnchanged: false);

                // A handler that throws, or whose commit is lost.
                Edits[random.Next(Edits.Length)]((Shop)new WorkingState(type, "id", stored).Value, random);
                var working = new WorkingState(type, "id", stored);
                edit((Shop)working.Value, new Random(draws));
                StoredState? changed = working.Save(working.Value, evenIfUnchanged: false);

                Assert.Equal(expected?.ToStringUtf8(), changed?.Bytes.ToStringUtf8());
                stored = changed ?? working.Before;
                quick += stored.Kept is null ? 0 : 1;
                if (stored.Kept is not null && random.Next(2) == 0)
                {
                    // The state has left the cache, and is read again.
                    stored = stored with { Kept = type.Graph!.TryRead(stored.Bytes.Span) };
                    Assert.NotNull(stored.Kept);
                }

                // Whoever still has the handler's objects.
                Edits[random.Next(Edits.Length)]((Shop)working.Value, random);
            }
        }

        Assert.False(type.Graph!.IsDistrusted);
        Assert.InRange(quick, 3000, 9000);
    }

    [Fact]
    public void An_object_from_outside_is_stored_as_it_was_and_not_handed_out_again()
    {
        EntityType type = TypeOf<Shop>();
        var first = new WorkingState(type, "id", new StoredState(type.StateCodec.Encode(new Shop())));
        ((Shop)first.Value).Spare = SharedLines;
        StoredState stored = first.Save(first.Value, evenIfUnchanged: false)!.Value;
        SharedLines.Add(new Line());

        Assert.NotNull(stored.Kept);
        Assert.Empty(((Shop)new WorkingState(type, "id", stored).Value).Spare!);
    }

    [Fact]
    public void An_unknown_value_of_an_enum_is_named() => Assert.Contains(
        "DayOfWeek has no value 'Someday'",
        Assert.Throws<EntityException>(() => ValueCodec.Of(typeof(DayOfWeek), JsonRole.Reply).Decode("\"Someday\""u8)).Message);

    [Fact]
    public void A_cycle_is_refused_as_it_always_was()
    {
        EntityType type = TypeOf<Shop>();
        var working = new WorkingState(type, "id", new StoredState(type.StateCodec.Encode(new Shop { Current = new Line() })));
        ((Shop)working.Value).Current!.Next = ((Shop)working.Value).Current;

        Assert.Equal(EntityFailure.NotStorable, Assert.Throws<EntityException>(() => working.Save(working.Value, evenIfUnchanged: false)).Failure);
    }

    [Fact]
    public void One_row_that_stands_for_gigabytes_is_refused_before_it_is_copied()
    {
        EntityType type = TypeOf<Shop>();
        var working = new WorkingState(type, "id", new StoredState(type.StateCodec.Encode(new Shop())));
        ((Shop)working.Value).Grid = [.. Enumerable.Repeat(new int[100_000], 100_000)];

        Assert.Equal(EntityFailure.TooLarge, Assert.Throws<EntityException>(() => working.Save(working.Value, evenIfUnchanged: false)).Failure);
    }

    [Fact]
    public void A_kept_state_that_differs_from_its_bytes_ends_the_quick_way()
    {
        EntityType type = TypeOf<Counter>();

        var working = new WorkingState(type, "id", new StoredState(ByteString.CopyFromUtf8("""{"count":1}"""), new Counter { Count = 2 }));

        Assert.Equal(1, ((Counter)working.Value).Count);
        Assert.True(type.Graph!.IsDistrusted);
    }

    [Theory]
    [InlineData("""{"name":"a","count":1,"next":null}""", true)]
    [InlineData("""{"name":"a","count":1}""", false)]
    [InlineData("""{"name":"a","count":1,"next":null,"added":2}""", false)]
    [InlineData("""{"count":1,"name":"a","next":null}""", false)]
    [InlineData("""{"name":"a","count":null,"next":null}""", false)]
    [InlineData("""{"name":"a","count":"1","next":null}""", false)]
    [InlineData("""{"name":"a","count":1,"next":[]}""", false)]
    [InlineData("""{"name":"a","count":1,"next":null} 1""", false)]
    [InlineData("""{"name":"a","count":1,"next":""", false)]
    [InlineData("null", false)]
    public void Only_json_that_this_build_would_write_is_read_the_quick_way(string json, bool isQuick)
    {
        StateGraph graph = TypeOf<Line>().Graph!;

        Assert.Equal(isQuick, graph.TryRead(ByteString.CopyFromUtf8(json).Span) is Line);
        Assert.False(graph.IsDistrusted);
    }

    [Theory]
    [InlineData(typeof(WithSetter))]
    [InlineData(typeof(WithIgnored))]
    [InlineData(typeof(WithCallback))]
    [InlineData(typeof(WithComparer))]
    public void A_type_with_code_or_unstored_members_is_decoded_for_every_call(Type state) =>
        Assert.Null(StateGraph.For(ValueCodec.Of(state, JsonRole.State)));

    private static EntityType TypeOf<TState>()
        where TState : class, new() => new(new EntityTypes(), typeof(Holder<TState>), "holder");

    public sealed record Money(long Cents, string Currency);

    public record struct Place(int Row, List<int>? Seats);

    public sealed class Line
    {
        public string Name { get; set; } = "";

        public int Count { get; set; }

        public Line? Next { get; set; }
    }

    public sealed class Shop
    {
        public List<Line> Lines { get; } = [];

        public List<Line>? Spare { get; set; }

        public Line? Current { get; set; }

        public decimal Price { get; set; }

        public Money Deposit { get; set; } = new(0, "EUR");

        public double Weight { get; set; }

        public DateTimeOffset At { get; set; }

        public DateTime? Day { get; set; }

        public string? Note { get; set; }

        public Dictionary<string, Line> Stock { get; set; } = [];

        public Dictionary<DayOfWeek, int> Counts { get; } = [];

        public HashSet<int> Tags { get; set; } = [];

        public int[][] Grid { get; set; } = [];

        public Place Place { get; set; }

        public ImmutableArray<Money> Paid { get; set; } = [];
    }

    public sealed class Counter
    {
        public int Count { get; set; }
    }

    public sealed class WithSetter
    {
        public int Count { get; set => field = Math.Max(0, value); }
    }

    public sealed class WithIgnored
    {
        [JsonIgnore]
        public int Pending { get; set; }
    }

    public sealed class WithComparer
    {
        public HashSet<string> Tags { get; set; } = new(StringComparer.OrdinalIgnoreCase);
    }

    public sealed class WithCallback : IJsonOnDeserialized
    {
        public int Count { get; set; }

        public void OnDeserialized() => Count++;
    }

    public sealed class Holder<TState> : Entity<TState>
        where TState : class, new()
    {
        public void Handle(Money money) => _ = State;
    }
}
