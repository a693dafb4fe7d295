using ActorPhysics.Akka.Clustering;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Protocol.ControlPlane;

namespace ActorPhysics.Akka.Tests.Clustering;

/// <summary>Nodes are digits. A letter after one gives its kind: client, first seed, earlier release; and in the config group: drained, holding replicas.</summary>
public sealed class FormationRulesTests
{
    private static readonly TimeSpan FormingTime = TimeSpan.FromSeconds(10);

    [Theory]
    [InlineData("1", "1", "1", null, "1")]
    [InlineData("123", "123", "1 2 3", null, "1")]
    [InlineData("123", "123", "2 3", null, "2")]
    [InlineData("123", "123", "1", null, "")]
    [InlineData("123", "123", "3", null, "")]
    [InlineData("1", "123", "1", null, "")]
    [InlineData("1", "123", "1", "1 2 3", "")]
    [InlineData("1", "123", "1", "1", "1")]
    [InlineData("1", "123", "2 3", null, "")]
    [InlineData("1", "123", "2 3", "1 2 3", "2")]
    [InlineData("1", "123", "1 2c 3c", null, "1")]
    [InlineData("123", "12345", "1 2", "1 2 3 4 5", "")]
    [InlineData("123", "12345", "1 2", "1 2 3", "1")]
    [InlineData("123", "12345", "1 4 5", null, "")]
    [InlineData("123", "12345", "1 2 5", null, "1")]
    [InlineData("123", "12345", "1 2 4c", null, "")]
    [InlineData("123", "123456", "4 5", "1d 2d 3d 4 5 6", "4")]
    [InlineData("123", "", "1 2", "1 2 3 4h 5h", "")]
    [InlineData("123", "", "1 2", "1 2 3 4 5", "1")]
    [InlineData("123", "123", "1e 2 3", null, "")]
    [InlineData("123", "123", "1 2e 3e", null, "1")]
    [InlineData("123", "123", "2 3e", null, "")]
    [InlineData("123", "123", "1 2 3f", null, "")]
    public void Only_a_majority_forms_a_cluster(string founders, string listed, string waiting, string? registered, string former) =>
        Assert.Equal(former, Formers(founders, listed, waiting, registered, (_, _, _) => true));

    [Fact]
    public void Whichever_links_break_and_whenever_they_heal_one_node_forms_the_cluster()
    {
        (char, char)[] links = [.. from one in "12345" from other in "12345" where one < other select (one, other)];
        for (int broken = 0; broken < 1 << links.Length; broken++)
        {
            bool Works(char one, char other, int second) => second > broken % 7 || ((broken >> Array.IndexOf(links, one < other ? (one, other) : (other, one))) & 1) == 0;

            Assert.Single(Formers("12345", "12345", "1 2 3 4 5", registered: null, Works));
        }
    }

    [Fact]
    public void A_vote_stays_with_its_candidate_for_as_long_as_that_can_use_it()
    {
        var voter = new FormationRules(Id('2'), [Id('1'), Id('2'), Id('3')], [], FormingTime);

        Assert.True(voter.TryVoteFor(Id('3'), At(0)));
        Assert.False(voter.TryVoteFor(Id('1'), At(14)));
        Assert.True(voter.TryVoteFor(Id('1'), At(15)));
    }

    private static NodeId Id(char node) => new((ulong)(node - '0'));

    private static MonotonicTime At(int seconds) => MonotonicTime.FromMilliseconds(seconds * 1000L);

    /// <returns>The nodes that win before the first one's cluster exists.</returns>
    private static string Formers(string founders, string listed, string waiting, string? registered, Func<char, char, int, bool> works)
    {
        Dictionary<char, WaiterKind> kinds = waiting.Split(' ').ToDictionary(
            each => each[0], each => each[^1] switch { 'c' => WaiterKind.Client, 'f' => WaiterKind.FirstSeed, 'e' => WaiterKind.EarlierRelease, _ => WaiterKind.Holder });
        Dictionary<char, FormationRules> nodes = kinds.Keys.ToDictionary(node => node, node => new FormationRules(Id(node), [.. founders.Select(Id)], [.. listed.Select(Id)], FormingTime)
        {
            Known = [.. listed.Select(Id)],
            Registered = registered is null ? default
                : [.. registered.Split(' ').Select(each => new NodeAnswer(new NodeRecord(Id(each[0]), "", "", default, 1, each[^1] == 'd', null), each[^1] == 'h' ? 1 : 0))],
        });
        string formers = "";
        for (int second = 1, end = 90; second < end; second++)
        {
            foreach ((char self, FormationRules rules) in nodes.Where(each => kinds[each.Key] == WaiterKind.Holder && !formers.Contains(each.Key, StringComparison.Ordinal)))
            {
                foreach ((char other, FormationRules voter) in nodes.Where(each => each.Key != self && works(self, each.Key, second)))
                {
                    bool votes = rules.Campaign is not null && kinds[other] != WaiterKind.EarlierRelease && voter.TryVoteFor(Id(self), At(second));
                    rules.Hear(Id(other), kinds[other], votes ? rules.Campaign : null, At(second));
                }

                if (rules.Advance(At(second)))
                {
                    (formers, end) = (formers + self, formers.Length == 0 ? second + (int)FormingTime.TotalSeconds : end);
                }
            }
        }

        return formers;
    }
}
