using ActorPhysics.Akka.Clients;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Akka.Tests;

public sealed class PendingLimitsTests
{
    [Theory]
    [InlineData(1, 65_536)]
    [InlineData(1024 * 1024, 128)]
    public void A_full_group_leaves_room_for_the_others(int payloadBytes, int admitted)
    {
        var limits = new PendingLimits();
        var stuck = new GroupId(1);

        Assert.Equal(admitted, Enumerable.Range(0, 70_000).Count(_ => limits.TryAdd(stuck, payloadBytes)));
        Assert.True(limits.TryAdd(new GroupId(2), payloadBytes));

        limits.Remove(stuck, payloadBytes);
        Assert.True(limits.TryAdd(stuck, payloadBytes));
        Assert.False(limits.TryAdd(stuck, payloadBytes));
    }
}
