namespace ActorPhysics.Akka.Testing.InMemory;

/// <summary>A test's time of day with the system's timestamps and timers, so that no time-out hangs while it stands or fires when it jumps.</summary>
internal sealed class TestTime(TimeProvider timeOfDay) : TimeProvider
{
    public override TimeZoneInfo LocalTimeZone => timeOfDay.LocalTimeZone;

    public override DateTimeOffset GetUtcNow() => timeOfDay.GetUtcNow();
}
