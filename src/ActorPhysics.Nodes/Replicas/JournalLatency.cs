using System.Diagnostics.Metrics;
using ActorPhysics.Client.Overload;

namespace ActorPhysics.Nodes.Replicas;

/// <summary>Times a node's journal writes. Called from any thread.</summary>
internal sealed class JournalLatency(TimeProvider time, Histogram<double>? histogram, WaitMeter? waits = null)
{
    // It is normal to wait for a sync or two, even on a slow disk. So only a long write shows a queue.
    private const int WritesPerWait = 8;

    private readonly Lock _gate = new();
    private TimeSpan? _quickest;

    public long Now => time.GetTimestamp();

    /// <summary>A write that began at this <see cref="Now"/> is durable.</summary>
    public void Record(long startedAt)
    {
        TimeSpan took = time.GetElapsedTime(startedAt);
        histogram?.Record(took.TotalSeconds);
        waits?.Note(took / WritesPerWait);
        lock (_gate)
        {
            _quickest = _quickest < took ? _quickest : took;
        }
    }

    /// <summary>The quickest write since the last call; null if none has ended.</summary>
    public TimeSpan? TakeQuickest()
    {
        lock (_gate)
        {
            TimeSpan? quickest = _quickest;
            _quickest = null;
            return quickest;
        }
    }
}
