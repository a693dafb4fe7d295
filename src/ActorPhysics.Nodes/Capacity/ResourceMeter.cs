using System.Diagnostics;
using ActorPhysics.Nodes.Loops;
using ActorPhysics.Nodes.Replicas.Runtime;

namespace ActorPhysics.Nodes.Capacity;

/// <summary>The port through which a node measures its memory and disks.</summary>
internal interface IResourceMeter
{
    /// <summary>Its timers pace the measurements.</summary>
    TimeProvider Time { get; }

    /// <summary>What the heap may grow to.</summary>
    long MaxHeapBytes { get; }

    /// <summary>Garbage included.</summary>
    long HeapBytes { get; }

    long MeasureLiveBytes(long quotaBytes);

    /// <summary><see cref="long.MaxValue"/> if the disk cannot be measured.</summary>
    long FreeDiskBytes(string? folder);

    /// <summary>A replica has let go of about this much memory. From any thread.</summary>
    void Released(long bytes);

    /// <summary>Has the collector end the forks of stores that nothing refers to. It does not block.</summary>
    void CollectForks()
    {
    }
}

/// <summary>Measures this process and its disks. Only a full collection tells live objects from garbage, so it starts one when the answer matters.</summary>
internal sealed class ResourceMeter : IResourceMeter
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

    public TimeProvider Time { get; } = new OffPoolTime(TimeProvider.System, new WorkThreads("capacity", maxThreads: 1));

    public long MaxHeapBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public long HeapBytes => GC.GetTotalMemory(forceFullCollection: false);

    public void CollectForks() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    public void Released(long bytes) => Interlocked.Add(ref _releasedBytes, bytes);

    public long FreeDiskBytes(string? folder)
    {
        try
        {
            return folder is not null && new DriveInfo(Path.GetFullPath(folder)) is { TotalSize: > 0 } drive ? drive.AvailableFreeSpace : long.MaxValue;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return long.MaxValue;
        }
    }

    public long MeasureLiveBytes(long quotaBytes)
    {
        GCMemoryInfo blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking), background = GC.GetGCMemoryInfo(GCKind.Background);
        GCMemoryInfo full = blocking.Index > background.Index ? blocking : background;
        long used = HeapBytes;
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
