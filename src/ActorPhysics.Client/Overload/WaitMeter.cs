using System.Diagnostics;

namespace ActorPhysics.Client.Overload;

/// <summary>
/// The one signal of overload: how long work that is ready has lately waited for a loop, a thread or the log.
/// Thread-safe. See docs/design/overload.md.
/// </summary>
internal sealed class WaitMeter
{
    // A shorter wait says nothing, and is not worth a field in each reply.
    private static readonly TimeSpan Shortest = TimeSpan.FromMilliseconds(2);

    public static readonly TimeSpan Memory = TimeSpan.FromMilliseconds(250);

    private volatile Peak _own = new(TimeSpan.Zero, TimeSpan.Zero);
    private volatile Peak _heard = new(TimeSpan.Zero, TimeSpan.Zero);

    /// <summary>The nodes and web servers of a process share its cores.</summary>
    public static WaitMeter OfProcess { get; } = new();

    /// <summary>What a node puts into its replies.</summary>
    public TimeSpan Own => _own.At(Now);

    /// <summary>The longest of the nodes that have answered this process.</summary>
    public TimeSpan Heard => _heard.At(Now);

    public TimeSpan Longest => TimeSpan.FromTicks(Math.Max(Own.Ticks, Heard.Ticks));

    internal static TimeSpan Now => Stopwatch.GetElapsedTime(startingTimestamp: 0);

    public void Note(TimeSpan wait)
    {
        if (_own.RaisedBy(wait) is { } peak)
        {
            _own = peak;
        }
    }

    public void Hear(TimeSpan wait)
    {
        if (_heard.RaisedBy(wait) is { } peak)
        {
            _heard = peak;
        }
    }

    /// <summary>It fades, since a batch of work is at one queue after another.</summary>
    private sealed record Peak(TimeSpan Wait, TimeSpan Since)
    {
        public TimeSpan At(TimeSpan now) => Wait * Math.Exp((Since - now) / Memory);

        public Peak? RaisedBy(TimeSpan wait) =>
            wait >= Shortest && Now is var now && wait > At(now) * 1.1 ? new(wait, now) : null;
    }
}
