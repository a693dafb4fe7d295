using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes.Replicas.Runtime;

namespace ActorPhysics.Nodes.Replicas.Prefetching;

/// <summary>
/// The process's threads that wait for the disk, which start as they are needed. Jobs run side by side. The .NET pool would take seconds to
/// replace so many blocked threads, and the application's requests would wait meanwhile.
/// </summary>
internal sealed class PrefetchThreads(Func<string, ThreadStart, bool> tryStartThread) : IBackgroundWorker
{
    public const int Count = 16;

    private readonly WorkThreads _threads = new("prefetch", Count) { TryStartThread = (name, work) => tryStartThread(name, () => RunMarked(work)) };

    public static PrefetchThreads Shared { get; } = new(ExtraThread.TryStart);

    /// <summary>Whether the caller runs on one of these threads.</summary>
    [field: ThreadStatic]
    public static bool IsCurrent { get; private set; }

    public void Start(IBackgroundJob job, IEventLoop home) => _threads.Start(job, home);

    public void Rest()
    {
        // A replica waits for each job.
    }

    private static void RunMarked(ThreadStart work)
    {
        IsCurrent = true;
        work();
    }
}
