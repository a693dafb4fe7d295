using ActorPhysics.Nodes.Replicas.Runtime;

namespace ActorPhysics.Nodes.Loops;

/// <summary>The time of another provider, with timers that run in real time and fire on the given threads.</summary>
internal sealed class OffPoolTime(TimeProvider clock, WorkThreads threads) : TimeProvider
{
    public override long TimestampFrequency => clock.TimestampFrequency;

    public override long GetTimestamp() => clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new OffPoolTimer(threads, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class OffPoolTimer(WorkThreads threads, Action callback) : ITimer
    {
        private volatile Setting? _setting;
        private volatile bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            var setting = new Setting(this, period);
            _setting = setting;
            return !_isDisposed && (dueTime == Timeout.InfiniteTimeSpan || TimerThread.Shared.TryAdd(setting, dueTime));
        }

        public void Dispose() => _isDisposed = true;

        public ValueTask DisposeAsync()
        {
            _isDisposed = true;
            return ValueTask.CompletedTask;
        }

        private void Fire(Setting setting, TimeSpan period) => threads.Run(() =>
        {
            if (period > TimeSpan.Zero)
            {
                TimerThread.Shared.TryAdd(setting, period);
            }

            if (!setting.IsCancelled)
            {
                callback();
            }
        });

        private sealed class Setting(OffPoolTimer timer, TimeSpan period) : ITimedWork
        {
            public bool IsCancelled => timer._isDisposed || timer._setting != this;

            public void Run() => timer.Fire(this, period);
        }
    }
}
