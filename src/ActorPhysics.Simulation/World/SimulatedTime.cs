namespace ActorPhysics.Simulation.World;

/// <summary>A process's clocks and timers, for code that takes a <see cref="TimeProvider"/>.</summary>
/// <param name="after">Runs work in the process after a delay, unless the process has died.</param>
internal sealed class SimulatedTime(EventQueue events, SimulatedClock wall, Action<TimeSpan, Action> after) : TimeProvider
{
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp()
    {
        events.RequireOwnThread();
        return events.Now.SinceBeginning.Ticks;
    }

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeMilliseconds((long)wall.WallTime.UnixMilliseconds);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SimulatedTimer(after, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class SimulatedTimer(Action<TimeSpan, Action> after, TimerCallback callback, object? state) : ITimer
    {
        private long _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            long version = ++_version;
            if (dueTime != Timeout.InfiniteTimeSpan)
            {
                after(dueTime, () =>
                {
                    if (version == _version)
                    {
                        Change(period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan, period);
                        callback(state);
                    }
                });
            }

            return true;
        }

        public void Dispose() => _version++;

        public ValueTask DisposeAsync()
        {
            _version++;
            return default;
        }
    }
}
