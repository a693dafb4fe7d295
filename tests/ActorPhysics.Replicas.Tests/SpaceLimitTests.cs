using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Testing;

namespace ActorPhysics.Replicas.Tests;

public sealed class SpaceLimitTests
{
    [Theory]
    [InlineData(65_536, 64, true)]
    [InlineData(65_537, 64, false)]
    [InlineData(65_536, 65, false)]
    public void A_new_space_has_at_most_65536_shards_of_64_voters(int shards, int voters, bool isAccepted)
    {
        var settings = new SpaceSettings { Name = "orders", Specification = "kv", InitialShards = shards, Replicas = voters };

        Assert.Equal(isAccepted, SpaceDescription.TryCreate(settings, out _) is not null);
    }

    [Fact]
    [Trait(TestLevel.Name, TestLevel.Gate)]
    public void Splitting_stops_at_1048576_shards()
    {
        const int Limit = 1_048_576;
        var group = new GroupId(1);
        var first = new ShardId(1);
        GroupId[] groups = new GroupId[Limit - 1];
        Array.Fill(groups, group);

        ShardMap? full = ShardMap.Uniform(new SpaceId(1), groups).TrySplit(first, KeyPoint.At(new HashPoint(2)), new ShardId(Limit), group, out _);

        Assert.NotNull(full);
        Assert.Equal(Limit, full.Shards.Length);
        Assert.Null(full.TrySplit(first, KeyPoint.At(new HashPoint(1)), new ShardId(Limit + 1), group, out string? refusal));
        Assert.EndsWith("has 1048576 shards already", refusal, StringComparison.Ordinal);
    }
}
