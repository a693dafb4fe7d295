namespace ActorPhysics.Hosts.Tests;

/// <summary>The system's clock, wrong by as much as a test says.</summary>
internal sealed class SettableClock : TimeProvider
{
    private long _errorTicks;

    public TimeSpan Error
    {
        get => new(Interlocked.Read(ref _errorTicks));
        set => Interlocked.Exchange(ref _errorTicks, value.Ticks);
    }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Error;
}
