using System.Diagnostics;

namespace ActorPhysics.Nodes.Loops;

/// <summary>What a <see cref="TimerThread"/> runs. Neither member may block.</summary>
internal interface ITimedWork
{
    bool IsCancelled { get; }

    void Run();
}

/// <summary>Runs work at its time on a thread of its own. The timers of .NET fire on the pool, which the application can block.</summary>
internal sealed class TimerThread
{
    private const int MinPurgeCount = 256;
    private static readonly TimeSpan LongestDelay = TimeSpan.FromDays(36_500);
    private static readonly TimeSpan LongestSleep = TimeSpan.FromMinutes(1);

    private readonly PriorityQueue<ITimedWork, (TimeSpan Due, long Number)> _waiting = new();
    private readonly TimeSpan _tick;
    private readonly Thread _thread;
    private TimeSpan _wakesAt;
    private long _lastNumber;
    private int _purgeCount = MinPurgeCount;
    private bool _isStopped;

    /// <param name="tick">The thread wakes only at multiples of it, so that timers share their wake-ups.</param>
    public TimerThread(string name, TimeSpan tick)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(tick, TimeSpan.Zero);
        _tick = tick;
        _thread = new Thread(Work) { Name = name, IsBackground = true };
        _thread.UnsafeStart();
    }

    /// <summary>For the nodes of this process. It runs no code of the application.</summary>
    public static TimerThread Shared { get; } = new("node timers", TimeSpan.FromMilliseconds(10));

    public static TimeSpan Now => Stopwatch.GetElapsedTime(startingTimestamp: 0);

    /// <summary>Callable from any thread. Returns false after <see cref="Stop"/>.</summary>
    public bool TryAdd(ITimedWork work, TimeSpan delay)
    {
        TimeSpan due = Now + (delay < LongestDelay ? delay : LongestDelay);
        lock (_waiting)
        {
            if (_isStopped)
            {
                return false;
            }

            PurgeIfDue();
            _waiting.Enqueue(work, (due, ++_lastNumber));
            if (TickOf(due) < _wakesAt)
            {
                Monitor.Pulse(_waiting);
            }

            return true;
        }
    }

    /// <returns>The work that has not run, earliest first.</returns>
    public ITimedWork[] Stop(TimeSpan patience)
    {
        ITimedWork[] left;
        lock (_waiting)
        {
            _isStopped = true;
            left = [.. _waiting.UnorderedItems.OrderBy(item => item.Priority).Select(item => item.Element)];
            _waiting.Clear();
            Monitor.Pulse(_waiting);
        }

        if (Thread.CurrentThread != _thread)
        {
            _thread.Join(patience);
        }

        return Array.FindAll(left, work => !work.IsCancelled);
    }

    private TimeSpan TickOf(TimeSpan due) => TimeSpan.FromTicks(((due.Ticks / _tick.Ticks) + 1) * _tick.Ticks);

    /// <summary>Long timeouts that were cancelled would pile up. The queue is searched for them whenever it has doubled.</summary>
    private void PurgeIfDue()
    {
        if (_waiting.Count >= _purgeCount)
        {
            (ITimedWork, (TimeSpan, long))[] live = [.. _waiting.UnorderedItems.Where(item => !item.Element.IsCancelled)];
            _waiting.Clear();
            _waiting.EnqueueRange(live);
            _purgeCount = Math.Max(MinPurgeCount, 2 * live.Length);
        }
    }

    private void Work()
    {
        while (TakeDue() is { } work)
        {
            try
            {
                work.Run();
            }
            catch (Exception fault)
            {
                Trace.TraceError($"{_thread.Name}: {fault}");
            }
        }
    }

    private ITimedWork? TakeDue()
    {
        lock (_waiting)
        {
            while (!_isStopped)
            {
                TimeSpan now = Now;
                _wakesAt = _waiting.TryPeek(out ITimedWork? first, out (TimeSpan Due, long) at) ? TickOf(at.Due) : TimeSpan.MaxValue;
                if (first is { IsCancelled: true })
                {
                    _waiting.Dequeue();
                }
                else if (_wakesAt <= now)
                {
                    return _waiting.Dequeue();
                }
                else
                {
                    Monitor.Wait(_waiting, (int)Math.Ceiling(Math.Min((_wakesAt - now).TotalMilliseconds, LongestSleep.TotalMilliseconds)));
                }
            }

            return null;
        }
    }
}
