using System.Diagnostics;
using ActorPhysics.Machines.Runtime;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>One thread for blocking work on snapshots: nothing of it may hold up an event loop, and one job at a time bounds its memory.</summary>
internal sealed class BackgroundWorker : IBackgroundWorker, IDisposable
{
    // A job that rests takes a fifth of a processor, which a node under full load can spare.
    private const int RestPerWork = 4;
    private static readonly TimeSpan LongestRest = TimeSpan.FromSeconds(1);

    private readonly Func<TimeSpan, TimeSpan> _restAfter;
    private readonly object _gate = new();
    private readonly Queue<(IBackgroundJob Job, IEventLoop Home)> _jobs = [];
    private readonly Thread _thread;
    private long _workingSince;
    private bool _isClosed;

    public BackgroundWorker(string name)
        : this(name, worked => worked * RestPerWork < LongestRest ? worked * RestPerWork : LongestRest)
    {
    }

    /// <param name="name">Of the thread.</param>
    /// <param name="restAfter">How long a job rests when it has worked for so long.</param>
    internal BackgroundWorker(string name, Func<TimeSpan, TimeSpan> restAfter)
    {
        _restAfter = restAfter;
        _thread = new Thread(Work) { IsBackground = true, Name = name };
        _thread.Start();
    }

    public void Start(IBackgroundJob job, IEventLoop home)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _jobs.Enqueue((job, home));
                Monitor.Pulse(_gate);
            }
        }
    }

    public void Rest()
    {
        lock (_gate)
        {
            TimeSpan rest = _restAfter(Stopwatch.GetElapsedTime(_workingSince));
            if (rest.TotalMilliseconds < 1)
            {
                // Too short to be had; what was worked counts with the next part.
                return;
            }

            long restingSince = Stopwatch.GetTimestamp();
            while (!_isClosed && _jobs.All(waiting => waiting.Job.CanWait) && rest - Stopwatch.GetElapsedTime(restingSince) is { TotalMilliseconds: >= 1 } left)
            {
                Monitor.Wait(_gate, left);
            }
        }

        _workingSince = Stopwatch.GetTimestamp();
    }

    /// <summary>Finishes the job under way and those that wait.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            Monitor.Pulse(_gate);
        }

        _thread.Join();
    }

    private void Work()
    {
        while (TryTake(out (IBackgroundJob Job, IEventLoop Home) next))
        {
            _workingSince = Stopwatch.GetTimestamp();
            next.Job.RunAndPost(next.Home);
        }
    }

    private bool TryTake(out (IBackgroundJob Job, IEventLoop Home) next)
    {
        lock (_gate)
        {
            while (_jobs.Count == 0 && !_isClosed)
            {
                Monitor.Wait(_gate);
            }

            return _jobs.TryDequeue(out next);
        }
    }
}
