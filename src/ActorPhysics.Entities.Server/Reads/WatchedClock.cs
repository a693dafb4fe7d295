using ActorPhysics.Entities.Flows;

namespace ActorPhysics.Entities.Server.Reads;

/// <summary>
/// The clock that an entity is given in a local read. It notes that the handler has read the time of day.
/// </summary>
internal sealed class WatchedClock(TimeProvider clock, Flow flow) : TimeProvider
{
    public override TimeZoneInfo LocalTimeZone => clock.LocalTimeZone;

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override DateTimeOffset GetUtcNow()
    {
        flow.HasReadTime = true;
        return clock.GetUtcNow();
    }

    public override long GetTimestamp() => clock.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        clock.CreateTimer(callback, state, dueTime, period);
}
