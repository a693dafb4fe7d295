namespace ActorPhysics.Hosts.Tests;

/// <summary>The time of day stands still, so the clocks of shards only count.</summary>
internal sealed class StoppedClock : TimeProvider
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;

    public override DateTimeOffset GetUtcNow() => Now;
}
