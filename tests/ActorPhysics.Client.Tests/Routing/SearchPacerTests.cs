using ActorPhysics.Client.Routing;
using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Tests.Routing;

public sealed class SearchPacerTests
{
    [Theory]
    [InlineData(16, 0, 0)]
    [InlineData(36, 50, 150)]
    [InlineData(1000, 1000, 500)]
    [InlineData(1000, 6000, 0)]
    public void Repeated_rounds_wait_longer_the_more_groups_are_searched(int searches, int elapsedMs, int pauseMs)
    {
        var pacer = new SearchPacer(TimeSpan.FromMilliseconds(10)) { Searches = searches };
        var now = MonotonicTime.FromMilliseconds(elapsedMs);

        Assert.Equal(TimeSpan.FromMilliseconds(pauseMs), pacer.PauseAfter(default(MonotonicTime), now));
        Assert.Equal(TimeSpan.Zero, pacer.PauseAfter(lastRound: null, now));
    }
}
