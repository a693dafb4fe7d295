using ActorPhysics.Akka.Remoting;
using ActorPhysics.Client.Tests.Fakes;

namespace ActorPhysics.Hosts.Tests.Connections;

public sealed class HandshakeLogTests
{
    [Fact]
    public void A_peers_failure_is_logged_once_a_period_for_each_reason()
    {
        var clock = new ManualClock();
        var log = new HandshakeLog(clock);

        Assert.True(log.IsNews("one", "closed"));
        Assert.False(log.IsNews("one", "closed"));
        Assert.True(log.IsNews("one", "expired"));
        Assert.True(log.IsNews("other", "closed"));
        clock.Advance(HandshakeLog.Period);
        Assert.True(log.IsNews("one", "closed"));
    }

    [Fact]
    public void Many_peers_cannot_flood_the_log()
    {
        var log = new HandshakeLog(new ManualClock());

        Assert.Equal(HandshakeLog.MaxLinesPerPeriod, Enumerable.Range(0, 1000).Count(peer => log.IsNews($"{peer}", "closed")));
    }
}
