using System.Diagnostics;

namespace ActorPhysics.Hosting.Capacity;

/// <summary>Measures the live objects of the process. Only a full collection tells them from garbage, so it starts one when the answer matters.</summary>
internal sealed class HeapMeter(long quotaBytes)
{
    // Compacting stops every thread, so it is done only when little is left to move.
    private const long MaxCompactedBytes = 64 * 1024 * 1024;
    private const long MinReleasedBytes = 16 * 1024 * 1024;

    private static readonly TimeSpan Recheck = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinReleasePause = TimeSpan.FromSeconds(30);

    private long _allocatedAtRequest;
    private long _requestedAt;
    private long _releasedAt;
    private long _releasedBytes;
    private long? _compactAfterIndex;

    /// <summary>From any thread.</summary>
    public void Released(long bytes) => Interlocked.Add(ref _releasedBytes, bytes);

    public long MeasureLiveBytes()
    {
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking), background = GC.GetGCMemoryInfo(GCKind.Background);
        GCMemoryInfo full = blocking.Index > background.Index ? blocking : background;
        long used = GC.GetTotalMemory(forceFullCollection: false);
        long live = Math.Min(used, full.PromotedBytes);
        if (full.Index > _compactAfterIndex)
        {
            _compactAfterIndex = null;
            if (live < MaxCompactedBytes)
            {
                // An idle process does not return memory to the operating system otherwise.
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            }
        }
        else if (Interlocked.Read(ref _releasedBytes) >= Math.Max(MinReleasedBytes, used / 8) && Stopwatch.GetElapsedTime(_releasedAt) >= MinReleasePause)
        {
            Interlocked.Exchange(ref _releasedBytes, 0);
            (_compactAfterIndex, _releasedAt) = (full.Index, Stopwatch.GetTimestamp());
            Collect();
        }
        else if (used >= quotaBytes && (GC.GetTotalAllocatedBytes() - _allocatedAtRequest >= used / 8 || Stopwatch.GetElapsedTime(_requestedAt) >= Recheck))
        {
            Collect();
        }

        return live;
    }

    private void Collect()
    {
        (_allocatedAtRequest, _requestedAt) = (GC.GetTotalAllocatedBytes(), Stopwatch.GetTimestamp());
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
    }
}
