using ActorPhysics.Nodes.Loops;

namespace ActorPhysics.Nodes.Fitness;

/// <summary>
/// Adds up how late a timer fires. A thread that does nothing else is woken on time however busy the others are, unless the whole process is
/// held back.
/// </summary>
internal sealed class PauseMeter : ITimedWork
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(25);

    // Below this, a late wake-up may come from busy cores or a coarse timer.
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);

    private readonly TimerThread _thread = new("pause meter", tick: TimeSpan.FromMilliseconds(1));
    private TimeSpan _firedAt = TimeOutsideCollections;
    private long _totalTicks;

    public PauseMeter() => _thread.TryAdd(this, Period);

    public TimeSpan Total => TimeSpan.FromTicks(Volatile.Read(ref _totalTicks));

    public bool IsCancelled => false;

    // Garbage collections grow with the load, and would follow the leaders to the next node.
    private static TimeSpan TimeOutsideCollections => TimerThread.Now - GC.GetTotalPauseDuration();

    public void Run()
    {
        TimeSpan now = TimeOutsideCollections;
        TimeSpan lateness = now - _firedAt - Period;
        _firedAt = now;
        if (lateness >= ShortestPause)
        {
            Interlocked.Add(ref _totalTicks, lateness.Ticks);
        }

        _thread.TryAdd(this, Period);
    }
}
