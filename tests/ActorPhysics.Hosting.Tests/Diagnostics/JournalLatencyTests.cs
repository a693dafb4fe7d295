using ActorPhysics.Actors.Replicas;

namespace ActorPhysics.Hosting.Tests.Diagnostics;

public sealed class JournalLatencyTests
{
    [Theory]
    [InlineData(200, new[] { 1, 300, 200, 900, 400 })]
    [InlineData(0, new[] { 300, 200, 900, 400, 1 })]
    [InlineData(0, new[] { 9000 })]
    public void A_disk_is_slow_only_while_write_after_write_is(int expectedMs, int[] writesMs)
    {
        const int Groups = 10;
        var clock = new Clock();
        var latency = new JournalLatency(clock, histogram: null);
        foreach (int took in writesMs)
        {
            clock.Milliseconds += took;
            for (int group = 0; group < Groups; group++)
            {
                latency.Record(clock.Milliseconds - took);
            }
        }

        Assert.Equal(TimeSpan.FromMilliseconds(expectedMs), latency.SlowWrite);
    }

    private sealed class Clock : TimeProvider
    {
        public long Milliseconds { get; set; }

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Milliseconds;
    }
}
