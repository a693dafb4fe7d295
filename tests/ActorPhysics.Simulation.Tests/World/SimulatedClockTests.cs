using ActorPhysics.Core.Time;
using ActorPhysics.Simulation.World;

namespace ActorPhysics.Simulation.Tests.World;

public sealed class SimulatedClockTests
{
    [Fact]
    public void A_rate_that_changes_during_a_stalled_turn_applies_from_its_end()
    {
        var events = new EventQueue();
        var clock = new SimulatedClock(events, TimeSpan.Zero, partsPerMillion: 300_000) { StallAtNextLook = TimeSpan.FromMilliseconds(300) };
        MonotonicTime atEndOfStall = clock.Now;

        AdvanceTo(events, 100);
        clock.Drift(-300_000);

        AdvanceTo(events, 300);
        Assert.Equal(atEndOfStall, clock.BeginTurn());
        AdvanceTo(events, 400);
        Assert.Equal(TimeSpan.FromMilliseconds(70), clock.BeginTurn().Since(atEndOfStall));
    }

    private static void AdvanceTo(EventQueue events, int milliseconds) => events.TryNext(new WorldTime(milliseconds * 1_000), out _);
}
