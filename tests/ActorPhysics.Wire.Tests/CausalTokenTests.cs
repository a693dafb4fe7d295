using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Handshake;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Wire.Tests;

public sealed class CausalTokenTests
{
    private static readonly ClusterId Cluster = new(0xC1);
    private static readonly SpaceId Space = new(3);

    [Fact]
    public void Merging_is_a_join_and_survives_the_text_form()
    {
        var random = new Random(1);
        for (int round = 0; round < 200; round++)
        {
            (CausalToken a, CausalToken b, CausalToken c) = (Draw(), Draw(), Draw());
            CausalToken all = a.Merge(b).Merge(c);

            Assert.Equal(all, c.Merge(b).Merge(a));
            Assert.Equal(all, all.Merge(b).Merge(CausalToken.Empty));
            Assert.Equal(all, CausalToken.Parse(all.ToString()));
        }

        ulong Small() => (ulong)random.Next(1, 5);
        CausalToken Draw() => At(Small(), Small(), Range($"{Small()}", $"{Small() + 4}", Small())).Merge(CausalToken.OfVector(Cluster, Space, [new(Small(), Small())]));
    }

    [Fact]
    public void A_merge_keeps_the_highest_index_of_each_group_and_version_of_each_key()
    {
        CausalToken token = At(1, 9, Range("a", "z", 2)).Merge(At(1, 4, Range("f", "m", 3)));

        Assert.Equal(9UL, Assert.Single(token.Frontiers).Index.Value);
        Assert.Equal([Range("a", "f", 2), Range("f", "m", 3), Range("m", "z", 2)], token.Ranges.ToArray());
    }

    [Fact]
    public void A_token_fits_a_header_however_many_groups_it_covers()
    {
        CausalToken token = CausalToken.OfVector(Cluster, Space, [new(5, 6)]);
        for (ulong group = 1; group <= 200; group++)
        {
            token = token.Merge(At((1UL << 32) + group, 1_000_000));
            Assert.InRange(token.ToString().Length, 1, 4000);
            Assert.False(group <= 100 && token.IsSaturated);
        }

        Assert.True(CausalToken.Parse(token.ToString()).IsSaturated);
        Assert.Equal(KeyValuePair.Create(5UL, 6UL), Assert.Single(token.VectorOf(Space)));
    }

    [Fact]
    public void Every_truncation_and_changed_character_is_refused()
    {
        string text = At(1, 9, Range("a", "z", 2)).ToString();
        for (int i = 0; i < text.Length; i++)
        {
            foreach (string damaged in new[] { text[..i], text.Remove(i, 1).Insert(i, text[i] == 'A' ? "Q" : "A"), text.Insert(i, "é"), text.Insert(i, "!") })
            {
                Assert.Contains("malformed", Assert.Throws<FormatException>(() => CausalToken.Parse(damaged)).Message, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public void Tokens_of_two_clusters_do_not_merge() => Assert.Throws<ArgumentException>(() => At(1, 1).Merge(CausalToken.OfVector(new ClusterId(2), Space, [])));

    private static CausalToken At(ulong group, ulong index, params RangeVersion[] ranges) => CausalToken.Of(Cluster, new GroupFrontier(new GroupId(group), 1, 2, new LogIndex(index)), ranges);

    private static RangeVersion Range(string from, string to, ulong version) =>
        new(Space, KeyRange.TryCreate(KeyPoint.At(SpaceKey.OfText(from)), KeyPoint.At(SpaceKey.OfText(to)))!.Value, new ShardMapVersion(version));
}
