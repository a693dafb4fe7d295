using ActorPhysics.Actors.Ports;
using ActorPhysics.Actors.Replicas.Paging;
using ActorPhysics.Actors.Runtime;

namespace ActorPhysics.Actors.Replicas.Prefetching;

/// <summary>
/// The process's threads that wait for the disk, which start as they are needed. Jobs run side by side. The .NET pool would take seconds to
/// replace so many blocked threads, and the application's requests would wait meanwhile.
/// </summary>
internal sealed class PrefetchThreads(Func<string, ThreadStart, bool> tryStartThread) : IBackgroundWorker
{
    public const int Count = 16;

    // A BlockingCollection would have all idle threads spin before they sleep.
    private readonly Queue<(IBackgroundJob Job, IEventLoop Home)> _jobs = [];
    private int _started;
    private int _idle;

    public static PrefetchThreads Shared { get; } = new(ExtraThread.TryStart);

    /// <summary>Whether the caller runs on one of these threads.</summary>
    [field: ThreadStatic]
    public static bool IsCurrent { get; private set; }

    public void Start(IBackgroundJob job, IEventLoop home)
    {
        lock (_jobs)
        {
            if (_jobs.Count >= _idle && _started < Count && tryStartThread("prefetch", Work))
            {
                _started++;
            }

            if (_started == 0)
            {
                new PooledWorker().Start(job, home);
                return;
            }

            _jobs.Enqueue((job, home));
            Monitor.Pulse(_jobs);
        }
    }

    public void Rest()
    {
        // A replica waits for each job.
    }

    private void Work()
    {
        IsCurrent = true;
        while (true)
        {
            RunNext();
        }
    }

    private void RunNext()
    {
        (IBackgroundJob Job, IEventLoop Home) next;
        lock (_jobs)
        {
            _idle++;
            while (!_jobs.TryDequeue(out next))
            {
                Monitor.Wait(_jobs);
            }

            _idle--;
        }

        next.Job.RunAndPost(next.Home);
    }
}
