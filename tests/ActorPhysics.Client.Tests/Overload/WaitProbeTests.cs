using ActorPhysics.Client.Overload;
using ActorPhysics.Testing;

namespace ActorPhysics.Client.Tests.Overload;

public sealed class WaitProbeTests
{
    [Fact]
    public async Task A_probe_counts_while_it_still_waits()
    {
        var meter = new WaitMeter();
        int sent = 0;
        var probe = new WaitProbe(meter, _ => sent++);

        await Eventually.HoldsAsync(() =>
        {
            probe.Poke();
            return Task.FromResult(meter.Own > TimeSpan.FromMilliseconds(10));
        });

        Assert.Equal(1, sent);
    }
}
