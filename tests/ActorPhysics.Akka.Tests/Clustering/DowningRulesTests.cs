using System.Collections.Immutable;
using ActorPhysics.Akka.Clustering;
using ActorPhysics.Core.Time;
using ActorPhysics.Testing;
using Akka.Cluster;

namespace ActorPhysics.Akka.Tests.Clustering;

/// <summary>Members are digits, the oldest first. A letter after one gives its kind: client, joining, leaving, down, restarted. <c>13</c> is the link between 1 and 3.</summary>
public sealed class DowningRulesTests
{
    private const int StableAfter = 20;

    [Theory]
    [InlineData("1 2 3", "", "")]
    [InlineData("1 2 3", "13", "3 leaves 12")]
    [InlineData("1 2 3", "12", "2 leaves 13")]
    [InlineData("1 2 3", "13 23", "1 downs 3, 2 downs 3, 3 ends")]
    [InlineData("1 2 3", "12 13", "1 ends, 2 downs 1, 3 downs 1")]
    [InlineData("1 2 3", "12 13 23", "1 ends, 2 ends, 3 ends")]
    [InlineData("1 2 3 4 5", "12 34", "2 leaves 135, 4 leaves 135")]
    [InlineData("1 2 3 4 5", "12 13", "1 leaves 2345")]
    [InlineData("1 2 3 4 5", "13 14 15 24 25 35", "")]
    [InlineData("1 2 3 4 5", "12 15 25 35 45", "1 downs 5, 2 downs 5, 3 downs 5, 4 downs 5, 5 ends")]
    [InlineData("1 2 3 4", "13 14 23 24", "1 downs 34, 2 downs 34, 3 ends, 4 ends")]
    [InlineData("1c 2 3 4", "12", "1 leaves 234")]
    [InlineData("1 2c 3c", "12 13", "1 downs 23, 2 ends, 3 ends")]
    [InlineData("1j 2 3", "13", "1 leaves 23")]
    [InlineData("1 2 3j", "12 13", "1 ends, 2 ends, 3 ends")]
    [InlineData("1 2l 3", "13 23", "1 downs 3, 2 downs 3, 3 ends")]
    [InlineData("1 2 3l", "12 13", "1 ends, 2 ends, 3 ends")]
    [InlineData("1 2 3d", "12", "1 ends, 2 ends")]
    [InlineData("1 2 3r", "12", "1 downs 2, 2 ends")]
    public void Broken_links_that_last_end_as_few_members_as_they_can(string members, string links, string decisions)
    {
        var world = new World(members);

        Assert.Equal("", world.Run(links, seconds: StableAfter));
        Assert.Equal(decisions, world.Run(links, seconds: 1));
    }

    [Theory]
    [InlineData("13", "")]
    [InlineData("13", "23")]
    [InlineData("13 23", "")]
    [InlineData("13 23", "13")]
    public void Links_that_flap_end_nobody(string first, string second)
    {
        var world = new World("1 2 3");

        Assert.All(Enumerable.Range(0, 10), _ => Assert.Equal("", world.Run(first, seconds: 12) + world.Run(second, seconds: 4)));
    }

    [Fact]
    public void A_minority_is_expelled_by_one_quarantine_and_not_by_silence()
    {
        var rules = new DowningRules("3", TimeSpan.FromSeconds(StableAfter));
        rules.Observe(default, [.. Enumerable.Range(1, 3).Select(id => new DowningMember($"{id}", MemberStatus.Up, true, IsHeard: id == 3, id))], []);
        MonotonicTime later = default(MonotonicTime) + TimeSpan.FromSeconds(StableAfter);

        Assert.False(Assert.IsType<Downing.Minority>(rules.Decide(later)).IsExpelled);
        rules.OnQuarantinedBy("1");
        Assert.True(Assert.IsType<Downing.Minority>(rules.Decide(later)).IsExpelled);
    }

    [Fact]
    public void A_quarantine_ends_a_member_at_once_only_if_it_leaves_no_majority()
    {
        var rules = new DowningRules("3", TimeSpan.FromSeconds(StableAfter));
        rules.Observe(
            default, [.. Enumerable.Range(1, 3)
                .Select(id => new DowningMember($"{id}", MemberStatus.Up, Counts: true, IsHeard: true, id))], []);

        rules.OnQuarantinedBy("1");
        Assert.Null(rules.Decide(default));

        rules.OnQuarantinedBy("2");
        Assert.Equal("3", Assert.Single(Assert.IsType<Downing.Minority>(rules.Decide(default)).Side));
    }

    [Fact]
    public void A_link_that_flaps_does_not_delay_the_end_of_a_minority()
    {
        const string Isolated = "15 25 35 45";
        var world = new World("1 2 3 4 5");

        Assert.All(Enumerable.Range(0, 2), _ => Assert.Equal("", world.Run($"{Isolated} 12", seconds: 5) + world.Run(Isolated, seconds: 5)));

        Assert.Equal("1 downs 5, 2 downs 5, 3 downs 5, 4 downs 5, 5 ends", world.Run(Isolated, seconds: 1));
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void No_broken_links_of_five_members_leave_two_sides_or_cost_a_connected_side_its_majority()
    {
        string[] all = [.. from one in "12345" from other in "12345" where one < other select $"{one}{other}"];
        for (int set = 0; set < 1 << all.Length; set++)
        {
            string[] links = [.. all.Where((_, index) => ((set >> index) & 1) == 1)];
            HashSet<char> SideOf(HashSet<char> side) =>
                "12345".Where(other => side.Any(one => !links.Contains(World.Link(one, other), StringComparer.Ordinal))).ToHashSet() is var grown && grown.Count > side.Count ? SideOf(grown) : side;
            HashSet<char> majority = "12345".Select(one => SideOf([one])).FirstOrDefault(side => side.Count >= 3) ?? [];

            string[] decisions = new World("1 2 3 4 5").Run(string.Join(' ', links), seconds: 6, step: 4).Split(", ", StringSplitOptions.RemoveEmptyEntries);

            char[] survivors = [.. "12345".Except(decisions.SelectMany(each => each.Split(' ') is [_, "downs", var lost] ? lost : each[..1]))];
            Assert.Subset(majority, survivors.ToHashSet());
            Assert.True(majority.Count == 0 || survivors.Length >= 3, $"{string.Join(' ', links)}: {string.Join(", ", decisions)}");
            Assert.All("12345".Except(majority), member => Assert.Contains($"{member} ends", decisions, StringComparer.Ordinal));
        }
    }

    /// <summary>Each member's gossip vouches only for its neighbours, and it asks those about the others.</summary>
    private sealed class World(string members)
    {
        private readonly string[] _members = members.Split(' ');
        private readonly Dictionary<char, DowningRules> _rules = members.Split(' ').Where(each => each[^1] is not ('d' or 'r'))
            .ToDictionary(each => each[0], each => new DowningRules(each[..1], TimeSpan.FromSeconds(StableAfter)));

        private MonotonicTime _now;

        public static string Link(char one, char other) => one < other ? $"{one}{other}" : $"{other}{one}";

        /// <returns>The first decisions in that time.</returns>
        public string Run(string links, int seconds, int step = 1)
        {
            string[] broken = links.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            bool Works(char one, char other) => !broken.Contains(Link(one, other), StringComparer.Ordinal);
            for (int round = 0; round < seconds; round++)
            {
                _now += TimeSpan.FromSeconds(step);
                foreach ((char self, DowningRules rules) in _rules)
                {
                    rules.Observe(_now, ViewOf(other => Works(self, other)), broken.Select(link => (link[..1], link[1..])));
                }

                // As many exchanges as the longest path has links.
                foreach ((char self, DowningRules rules) in _members.SelectMany(_ => _rules))
                {
                    foreach ((string missing, DowningRules neighbour) in from id in rules.Missing.ToArray() from other in _rules where Works(self, other.Key) select (id, other.Value))
                    {
                        rules.Vouch(missing, _now - neighbour.SilenceOf(missing, _now)!.Value);
                    }
                }

                if (string.Join(", ", _rules.Select(each => Describe(each.Key, each.Value.Decide(_now))).OfType<string>()) is { Length: > 0 } decisions)
                {
                    return decisions;
                }
            }

            return "";
        }

        private static string? Describe(char member, Downing? decision) => decision switch
        {
            Downing.Lost lost => $"{member} downs {string.Concat(lost.Members)}",
            Downing.Minority => $"{member} ends",
            Downing.BrokenLink link => $"{member} leaves {string.Concat(link.Kept)}",
            _ => null,
        };

        private ImmutableArray<DowningMember> ViewOf(Func<char, bool> hears) =>
        [
            .. _members.Select((each, index) => new DowningMember(
                each[..1],
                each[^1] switch { 'j' => MemberStatus.WeaklyUp, 'l' => MemberStatus.Leaving, 'd' => MemberStatus.Down, 'r' => MemberStatus.Removed, _ => MemberStatus.Up },
                Counts: each[^1] != 'c',
                hears(each[0]),
                index)),
        ];
    }
}
