using System.Diagnostics;
using ActorPhysics.Actors.Platform;
using ActorPhysics.Actors.Runtime;

namespace ActorPhysics.Hosting.Fitness;

/// <summary>The sensors of the real machine, which all nodes of a process share.</summary>
internal sealed class MachineSensors : INodeSensors
{
    private static readonly TimeSpan Nap = TimeSpan.FromMilliseconds(25);

    // Below this, a late wake-up may come from busy cores or a coarse timer.
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);

    private long _pausedTicks;
    private bool _isWatching;

    public static MachineSensors OfProcess { get; } = new();

    public TimeSpan Paused
    {
        get
        {
            if (!Interlocked.Exchange(ref _isWatching, true) && !ExtraThread.TryStart("pause meter", WatchPauses))
            {
                Volatile.Write(ref _isWatching, false);
            }

            return TimeSpan.FromTicks(Volatile.Read(ref _pausedTicks));
        }
    }

    public bool TryProbeDisk(string? folder, Action ended) => !string.IsNullOrEmpty(folder) && ExtraThread.TryStart("disk probe", () =>
    {
        Attempt(() => Directory.SetLastWriteTimeUtc(folder, DateTime.UtcNow));
        Attempt(() => FileSync.SyncFolder(folder));
        ended();
    });

    public void ProbePool(Action ran) => ThreadPool.UnsafeQueueUserWorkItem(static ran => ran(), ran, preferLocal: false);

    private static void Attempt(Action step)
    {
        try
        {
            step();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or OutOfMemoryException)
        {
            // The probe asks only whether the disk answers. The journal reports errors, and only a folder's owner may set its time.
        }
    }

    /// <summary>A thread that only sleeps is woken on time however busy the others are, unless the whole process is held back.</summary>
    private void WatchPauses()
    {
        TimeSpan before = TimeOutsideCollections();
        while (true)
        {
            Thread.Sleep(Nap);
            TimeSpan now = TimeOutsideCollections();
            TimeSpan overslept = now - before - Nap;
            before = now;
            if (overslept >= ShortestPause)
            {
                Interlocked.Add(ref _pausedTicks, overslept.Ticks);
            }
        }
    }

    // Garbage collections grow with the load, and would follow the leaders to the next node.
    private static TimeSpan TimeOutsideCollections() => Stopwatch.GetElapsedTime(0) - GC.GetTotalPauseDuration();
}
