using ActorPhysics.Core.Time;

namespace ActorPhysics.Client.Routing;

/// <summary>Spaces the rounds of leader searches out while many groups are searched, so that probes do not starve the elections they wait for. Guarded by the core's gate.</summary>
/// <param name="spacing">What each further search adds to the time between two rounds for one group.</param>
internal sealed class SearchPacer(TimeSpan spacing)
{
    private const int UnpacedSearches = 16;
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(500);

    public int Searches { get; set; }

    /// <summary>How long to pause before asking again; zero when the round may start. The wait shrinks as other searches end.</summary>
    /// <param name="lastRound">When the group's last round ended; null before the first.</param>
    public TimeSpan PauseAfter(MonotonicTime? lastRound, MonotonicTime now)
    {
        long interval = Math.Min(spacing.Ticks * (Searches - UnpacedSearches), MaxInterval.Ticks);
        return lastRound is { } last ? TimeSpan.FromTicks(Math.Clamp(interval - now.Since(last).Ticks, 0, MaxPause.Ticks)) : TimeSpan.Zero;
    }
}
