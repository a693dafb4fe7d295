using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Transactions;

/// <summary>The time of the groups' logs, as a client has recently heard it. It runs by the client's monotonic clock. Thread-safe.</summary>
internal sealed class GroupTime(TimeProvider clock)
{
    // Leaders change and clocks are corrected, so the time is learnt anew after this.
    private static readonly TimeSpan Life = TimeSpan.FromSeconds(10);

    private volatile Reading? _last;

    /// <summary>Null if nothing recent is known.</summary>
    public LogTime? Now => _last is { } last && clock.GetElapsedTime(last.Timestamp) is var age && age < Life
        ? new LogTime(last.Time.UnixMilliseconds + (ulong)age.TotalMilliseconds)
        : null;

    /// <param name="time">What a group has just written into its log.</param>
    public void Learn(LogTime time) => _last = new Reading(time, clock.GetTimestamp());

    private sealed record Reading(LogTime Time, long Timestamp);
}
