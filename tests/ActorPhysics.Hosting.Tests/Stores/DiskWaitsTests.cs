using ActorPhysics.Nodes.Replicas.Stores;

namespace ActorPhysics.Hosting.Tests.Stores;

public sealed class DiskWaitsTests
{
    [Fact]
    public void Waits_are_long_from_a_tenth_of_the_time_until_ten_seconds_after_that()
    {
        var clock = new Clock();
        var waits = new DiskWaits(clock);
        for (int second = 0; second < 20; second++)
        {
            clock.Seconds++;
            waits.Add(TimeSpan.FromMilliseconds(60));
            Assert.False(waits.AreLong);
        }

        clock.Seconds++;
        waits.Add(TimeSpan.FromMilliseconds(120));
        clock.Seconds += 9;
        Assert.True(waits.AreLong);
        clock.Seconds++;
        Assert.False(waits.AreLong);
    }

    [Fact]
    public void A_quick_disk_under_busy_cores_is_not_slow()
    {
        var clock = new Clock();
        var waits = new DiskWaits(clock);
        for (int read = 0; read <= 3000; read++)
        {
            clock.Seconds = read / 1000;
            waits.Add(TimeSpan.FromMicroseconds(read % 3 == 0 ? 200 : 5000));
        }

        Assert.False(waits.AreLong);
    }

    private sealed class Clock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long GetTimestamp() => Seconds * TimestampFrequency;
    }
}
