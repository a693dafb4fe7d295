namespace ActorPhysics.Client;

/// <summary>A running timeout, which may be <see cref="Timeout.InfiniteTimeSpan"/>.</summary>
internal readonly struct TimeLimit(TimeProvider clock, TimeSpan timeout)
{
    /// <summary>Stands for no limit, and leaves room for arithmetic.</summary>
    public static readonly TimeSpan Forever = TimeSpan.FromDays(36_500);

    private static readonly TimeSpan Least = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan LongestTimer = TimeSpan.FromMilliseconds(uint.MaxValue - 1);

    private readonly long _began = clock.GetTimestamp();
    private readonly TimeSpan _timeout = Finite(timeout);

    public bool IsPast => clock.GetElapsedTime(_began) >= _timeout;

    /// <summary>What is left, as a timeout for another call. Never zero: that call then fails by its own deadline.</summary>
    public TimeSpan Remaining => _timeout - clock.GetElapsedTime(_began) is var left && left > Least ? ForTimer(left) : Least;

    /// <summary>A caller's timeout as a duration that can be added and compared. Negative values other than infinity have expired already.</summary>
    public static TimeSpan Finite(TimeSpan timeout) =>
        timeout == Timeout.InfiniteTimeSpan ? Forever : new TimeSpan(Math.Clamp(timeout.Ticks, 0, Forever.Ticks));

    /// <summary>A caller's timeout for .NET's timers, which refuse more than 49 days.</summary>
    public static TimeSpan ForTimer(TimeSpan timeout) => Finite(timeout) is var finite && finite > LongestTimer ? Timeout.InfiniteTimeSpan : finite;
}
