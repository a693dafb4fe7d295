using ActorPhysics.Client.Overload;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Entities.Flows;

/// <summary>
/// The threads that run handlers. The .NET pool adds only a thread or two a second when its threads block, and Akka's heartbeats would wait with the other
/// entities. Here one thread works until a monitor sees work wait behind a busy one.
/// </summary>
internal sealed class HandlerThreads : ISleeper
{
    private const int TickMs = 2;

    // After a tick at which no handler ran. Each tick takes the processor from another thread.
    private const int IdleTickMs = 8;
    private const int QuietTicksUntilPause = 50;
    private const int IdleMsUntilExit = 20_000;

    private readonly HandlerQueue _queue = new();
    private readonly ManualResetEventSlim _isMonitoring = new();
    private readonly ThreadLimit _limit = new(Environment.ProcessorCount, ThreadLimit.CountRunnableThreads, SystemThreadLimit.Read());
    private readonly HashSet<Worker> _workers = [];
    private readonly Func<string, ThreadStart, bool> _tryStartThread;
    private readonly WaitProbe _probe;
    private long _ended;
    private long _tick;
    private long _lastQueuedAt;

    // Threads that run or have been woken, and those that wait for a permit.
    private int _awake;
    private int _idle;
    private int _permits;

    // Of the awake threads, those whose work began in this tick or the last one, and those that have been at theirs for longer.
    private (int Current, int Last, int Blocked) _busy;

    public HandlerThreads(Func<string, ThreadStart, bool> tryStartThread)
    {
        _tryStartThread = tryStartThread;
        _probe = new WaitProbe(WaitMeter.OfProcess, probe => Run(probe.Arrive));
        new Thread(RunMonitor) { IsBackground = true, Name = "entity monitor" }.UnsafeStart();
    }

    public static HandlerThreads Shared { get; } = new(ExtraThread.TryStart);

    public ThreadShortageLog Shortages { get; } = new();

    private static TimeSpan Now => TimeSpan.FromMilliseconds(Environment.TickCount64);

    /// <param name="isDelivery">Whether it only handles timers and messages.</param>
    public void Run(Action work, bool isDelivery = false)
    {
        lock (_queue)
        {
            _queue.Add(work, isDelivery, _lastQueuedAt = _tick);
            if (!_isMonitoring.IsSet)
            {
                _isMonitoring.Set();
            }
        }

        Round.WakeAtEnd(this);
    }

    /// <summary>Call it beside the work of a client, for the signal of overload.</summary>
    public void MeasureWait() => _probe.Poke();

    void ISleeper.Wake()
    {
        lock (_queue)
        {
            WakeUpTo(_queue.Count == 0 ? 0 : _busy.Blocked + 1);
        }
    }

    private void WakeUpTo(int threads)
    {
        for (; _awake < Math.Min(threads, _limit.Value); _awake++)
        {
            if (_idle > _permits)
            {
                _permits++;
                Monitor.Pulse(_queue);
            }
            else if (!_tryStartThread("entity handlers", RunWorker))
            {
                // The monitor tries again while work waits.
                _limit.NoteRefusal(Now, _awake);
                return;
            }
        }
    }

    private void RunMonitor()
    {
        using var never = new ManualResetEventSlim(initialState: false, spinCount: 0);
        for (int waitMs = TickMs; !never.Wait(waitMs);)
        {
            ReviseLimit();
            lock (_queue)
            {
                (_tick, _busy) = (_tick + 1, (0, _busy.Current, _busy.Last + _busy.Blocked));
                waitMs = _busy.Last + _busy.Blocked == 0 ? IdleTickMs : TickMs;
                if (_queue.OldestTick < _tick - 1)
                {
                    // Doubling passes a thousand blocked handlers in twenty ticks.
                    int handlers = _busy.Last + _busy.Blocked + _queue.Count;
                    WakeUpTo(Math.Min(handlers, Environment.ProcessorCount + (2 * _busy.Blocked)));
                }
                else if (_queue.Count == 0 && _tick > _lastQueuedAt + QuietTicksUntilPause)
                {
                    _isMonitoring.Reset();
                }
            }

            _isMonitoring.Wait();
        }
    }

    private void ReviseLimit()
    {
        int waiting;
        int blocked;
        long ended;
        lock (_queue)
        {
            if (_queue.Count == 0 || _awake < _limit.Value)
            {
                _limit.Relax(_busy.Blocked);
                return;
            }

            (waiting, blocked, ended) = (_workers.Count(worker => worker.IsWaitingInHandler), _busy.Blocked, _ended);
        }

        _limit.Press(Now, waiting, ended);
        if (blocked >= _limit.Ceiling)
        {
            Shortages.Report(Now, _limit.Ceiling);
        }
    }

    private void RunWorker()
    {
        var worker = new Worker(Thread.CurrentThread);
        lock (_queue)
        {
            _workers.Add(worker);
        }

        for (long? began = null; Take(ref began) is { } work;)
        {
            worker.Run(work);
        }

        lock (_queue)
        {
            _workers.Remove(worker);
        }
    }

    /// <param name="began">The tick at which this thread took its last work.</param>
    private Action? Take(ref long? began)
    {
        lock (_queue)
        {
            if (_tick - began is { } ticks)
            {
                (ticks == 0 ? ref _busy.Current : ref ticks == 1 ? ref _busy.Last : ref _busy.Blocked)--;
                _ended++;
            }

            if (_awake + _idle - _permits > _limit.Ceiling)
            {
                _awake--;
                return null;
            }

            while (_queue.Count == 0)
            {
                (_awake, _idle) = (_awake - 1, _idle + 1);
                for (bool isPulsed = true; isPulsed && _permits == 0;)
                {
                    isPulsed = Monitor.Wait(_queue, IdleMsUntilExit);
                }

                _idle--;
                if (_permits == 0)
                {
                    return null;
                }

                _permits--;
            }

            began = _tick;
            _busy.Current++;
            return _queue.Take();
        }
    }

    private sealed class Worker(Thread thread)
    {
        private volatile bool _isInHandler;

        public bool IsWaitingInHandler => _isInHandler && thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin);

        public void Run(Action work)
        {
            _isInHandler = true;
            work();
            _isInHandler = false;
        }
    }
}
