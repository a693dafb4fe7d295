using System.Collections.ObjectModel;
using static ActorPhysics.Entities.Tests.Stored;

namespace ActorPhysics.Entities.Tests;

/// <summary>A set or a map compares its keys in the next call as it did in this one.</summary>
public sealed class ComparerTests
{
    [Fact]
    public void An_empty_set_keeps_the_default_comparer_when_its_setter_becomes_private()
    {
        string stored = After<OpenTags>(state => state.Tags = []);

        Assert.Same(EqualityComparer<string>.Default, Read<ClosedTags>(stored).Tags.Comparer);
    }

    [Fact]
    public void A_comparer_may_read_the_other_members()
    {
        Leaderboard copy = Read<Leaderboard>(After<Leaderboard>(state => state.Add("c", 5), After<Leaderboard>(state =>
        {
            state.Add("a", 9);
            state.Add("b", 1);
        })));

        Assert.Equal(["b", "c", "a"], copy.Fixed);
        Assert.Equal(["b", "c", "a"], copy.Settable);
        copy.Add("d", 0);
        Assert.Equal(["d", "b"], copy.Lowest);
    }

    [Fact]
    public void A_ranking_that_the_last_release_stored_keeps_its_order()
    {
        Leaderboard read = Read<Leaderboard>("""{"settable":["b","a"],"scores":{"a":9,"b":1},"fixed":["b","a"]}""" + FieldsTrailer);

        Assert.Equal(["b", "a"], read.Fixed);
        Assert.Equal(["b", "a"], read.Settable);
    }

    [Fact]
    public void A_read_only_wrapper_keeps_the_comparer_of_what_it_wraps()
    {
        var map = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase) { ["a"] = 1 }.AsReadOnly();
        var set = new ReadOnlySet<string>(new SortedSet<string>(StringComparer.OrdinalIgnoreCase) { "a" });

        Assert.Equal(1, Copy<Open<IReadOnlyDictionary<string, int>>>(state => state.Value = map).Value["A"]);
        Assert.Equal(1, Copy<Closed<IReadOnlyDictionary<string, int>>>(state => state.Set(map)).Value["A"]);
        Assert.True(Copy<Open<IReadOnlySet<string>>>(state => state.Value = set).Value.Overlaps(["A"]));
    }

    [Fact]
    public void A_read_only_wrapper_is_stored_beside_a_member_that_is_read_back()
    {
        var map = new Dictionary<string, int> { ["a"] = 1 }.AsReadOnly();

        var copy = Copy<Open<Tuple<IReadOnlyDictionary<string, int>, HashSet<int>>>>(state => state.Value = new(map, [1]));

        Assert.Equal(1, copy.Value.Item1["a"]);
    }

    [Fact]
    public void A_wrapper_that_a_getter_has_cached_goes_on_showing_its_map()
    {
        Catalog copy = Copy<Catalog>(state => state.Add($"item {state.View.Count}"));
        copy.Add("b");

        Assert.Equal(2, copy.View.Count);
    }

    public sealed class OpenTags
    {
        public HashSet<string> Tags { get; set; } = new(StringComparer.OrdinalIgnoreCase);
    }

    public sealed class ClosedTags
    {
        public HashSet<string> Tags { get; private set; } = new(StringComparer.OrdinalIgnoreCase);
    }

    public sealed class Catalog
    {
        private readonly Dictionary<string, int> _prices = [];

        public IReadOnlyDictionary<string, int> View => field ??= _prices.AsReadOnly();

        public void Add(string item) => _prices[item] = 1;
    }

    public sealed class Leaderboard
    {
        public Leaderboard()
        {
            var byScore = Comparer<string>.Create((one, other) => Scores.GetValueOrDefault(one).CompareTo(Scores.GetValueOrDefault(other)));
            Fixed = new SortedSet<string>(byScore);
            Settable = new SortedSet<string>(byScore);
            Lowest = Fixed.Take(2);
        }

        public IEnumerable<string> Lowest { get; }
        public SortedSet<string> Fixed { get; }
        public SortedSet<string> Settable { get; set; }
        public Dictionary<string, int> Scores { get; set; } = [];

        public void Add(string player, int score)
        {
            Scores[player] = score;
            Fixed.Add(player);
            Settable.Add(player);
        }
    }
}
