using ActorPhysics.Core.Coordinates;
using ActorPhysics.Protocol.Outbox;

namespace ActorPhysics.Protocol.Tests.Outbox;

public sealed class OutboxLimitTests
{
    [Fact]
    public void The_outbox_is_full_at_256_MiB()
    {
        byte[] payload = new byte[1024 * 1024];

        Assert.False(Pending(255, payload).IsFull);
        Assert.True(Pending(256, payload).IsFull);
    }

    [Fact]
    public void Past_10000_dead_effects_the_next_stays_pending()
    {
        OutboxState state = Pending(10_001, []);
        var giveUpAll = new OutboxOrder([.. state.Pending.Keys.Select(number => new EffectEnd(number, IsDelivered: false, 1, "refused"))], [], []);

        state = state.After(giveUpAll, At(10_002), default, out _);

        Assert.Equal((10_000, 1), (state.Dead.Count, state.Pending.Count));
    }

    private static OutboxState Pending(int count, byte[] payload) => Enumerable.Range(1, count).Select(At).Aggregate(
        OutboxState.Empty, (state, at) => state.With(new OutboundEffect(new EffectId(default, at, default, 0), "world", "", payload, default, null), at));

    private static Coordinate At(int index) => new(new GroupId(1), ConfigEpoch.Founding, new LeaderEpoch(1), new LogIndex((ulong)index));
}
