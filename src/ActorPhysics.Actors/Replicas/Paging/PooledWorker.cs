using ActorPhysics.Actors.Ports;

namespace ActorPhysics.Actors.Replicas.Paging;

/// <summary>Runs short jobs one at a time on the thread pool, where they do not wait behind a snapshot.</summary>
internal sealed class PooledWorker : IBackgroundWorker
{
    private readonly TaskScheduler _scheduler = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;

    public void Start(IBackgroundJob job, IEventLoop home) =>
        _ = Task.Factory.StartNew(() => job.RunAndPost(home), CancellationToken.None, TaskCreationOptions.HideScheduler, _scheduler);

    public void Rest()
    {
        // Its jobs are short, and a replica waits for each.
    }
}
