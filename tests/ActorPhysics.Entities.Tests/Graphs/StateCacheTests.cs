using ActorPhysics.Entities.Server.Execution;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Graphs;

public sealed class StateCacheTests
{
    private static readonly ByteString[] Keys = [.. "abc".Select(key => ByteString.CopyFromUtf8($"{key}"))];
    private static readonly StoredState State = new(ByteString.CopyFrom(new byte[1000]), Kept: new object());

    [Theory]
    [InlineData(0, "")]
    [InlineData(1, "c")]
    [InlineData(7000, "ac")]
    [InlineData(10_000, "abc")]
    public void The_states_that_were_used_last_stay_within_the_budget(long maxBytes, string kept)
    {
        var cache = new StateCache(maxBytes);
        foreach (int key in (int[])[0, 1, 0, 2])
        {
            cache.Put(Keys[key], version: 1, State);
        }

        Assert.Equal(kept, string.Concat(Keys.Where(key => cache.Find(key, version: 1) is not null).Select(key => key.ToStringUtf8())));
    }

    [Fact]
    public void A_state_goes_once_it_has_been_unused_for_a_whole_period()
    {
        var cache = new StateCache(10_000);
        cache.Put(Keys[0], version: 1, State);
        cache.Put(Keys[1], version: 1, State);
        cache.DropUnused();
        cache.Put(Keys[0], version: 1, State);

        cache.DropUnused();

        Assert.NotNull(cache.Find(Keys[0], version: 1));
        Assert.Null(cache.Find(Keys[1], version: 1));
    }

    [Fact]
    public void A_state_counts_only_for_its_version()
    {
        var cache = new StateCache(10_000);
        cache.Put(Keys[0], version: 1, State);

        Assert.Null(cache.Find(Keys[0], version: 3));
    }
}
