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

    [Fact]
    public void A_process_that_restarts_within_a_stall_is_not_woken_early()
    {
        var events = new EventQueue();
        var clock = new SimulatedClock(events, TimeSpan.Zero, partsPerMillion: 0) { StallAtNextLook = TimeSpan.FromMilliseconds(300) };
        _ = clock.Now;
        clock.Drift(100_000);

        AdvanceTo(events, 100);
        MonotonicTime due = clock.BeginTurn() + TimeSpan.FromMilliseconds(55);

        Assert.InRange(clock.WhenReached(due).Microseconds, 150_000, 150_001);
    }

    private static void AdvanceTo(EventQueue events, int milliseconds) => events.TryNext(new WorldTime(milliseconds * 1_000), out _);
}
