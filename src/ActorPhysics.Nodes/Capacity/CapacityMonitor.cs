using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Nodes.Replicas.Capacity;
using ActorPhysics.Protocol.Outbox;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Nodes.Capacity;

/// <summary>Compares the node's heap and free disk space with its quotas, on a timer that runs faster the closer they get.</summary>
internal sealed partial class CapacityMonitor : INodeCapacity, IDisposable
{
    private const long Mebibyte = 1024 * 1024;

    // The rest is for entries in flight, snapshots being written and the collector itself.
    private const double DefaultHeapShare = 0.6;
    private const long FastestGrowthBytesPerMs = Mebibyte;
    private const long MinPauseMs = 20;
    private const long MaxPauseMs = 1000;

    private readonly string?[] _folders;
    private readonly long _minFreeDiskBytes;
    private readonly IResourceMeter _meter;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private volatile CapacityReading _reading = CapacityReading.Ample;
    private long _reservedBytes;

    /// <param name="folder">Where the node's data is; null when that is not on this machine.</param>
    public CapacityMonitor(NodeOptions options, string? folder, IResourceMeter meter, ILogger logger)
    {
        QuotaSettings quota = options.Quota;
        MaxStateBytes = quota.MaxStateBytes ?? long.MaxValue;
        MaxMemoryBytes = quota.MaxMemoryBytes ?? (long)(meter.MaxHeapBytes * DefaultHeapShare);
        _minFreeDiskBytes = quota.MinFreeDiskBytes ?? Math.Max(options.Journal.SegmentBytes, options.Journal.DiskReserveBytes);
        _folders = _minFreeDiskBytes == 0 ? [null] : [folder, options.Store.Dir];
        (_meter, _logger) = (meter, logger);
        _timer = meter.Time.CreateTimer(_ => Measure(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public CapacityReading Reading => _reading;

    public long MaxStateBytes { get; }

    /// <summary>Set before any replica runs.</summary>
    public DestinationPolicies? Policies { get; set; }

    public long MaxBacklogOf(string queue) => Policies?.Of(queue).MostBacklog ?? long.MaxValue;

    public bool IsLimitedByKey(string queue) => Policies?.Of(queue).MaxRunningPerKey is not null;

    public long MaxMemoryBytes { get; }

    public void Start() => Measure();

    public void ReserveDisk(long deltaBytes) => Interlocked.Add(ref _reservedBytes, deltaBytes);

    public void Released(long bytes) => _meter.Released(bytes);

    public void Dispose() => _timer.Dispose();

    private void Measure()
    {
        long pauseMs = MinPauseMs;
        try
        {
            long live = _meter.MeasureLiveBytes(MaxMemoryBytes), free = _folders.Min(_meter.FreeDiskBytes), reserved = Interlocked.Read(ref _reservedBytes);
            long diskRoom = free - reserved - _minFreeDiskBytes;
            Publish(new CapacityReading(
                live < MaxMemoryBytes ? null : $"the node's whole process uses {live / Mebibyte} MiB of memory, and quota.max-memory-bytes is {MaxMemoryBytes / Mebibyte} MiB",
                diskRoom > 0 ? null : $"the disk has {free / Mebibyte} MiB free, snapshots need {reserved / Mebibyte} MiB, and quota.min-free-disk-bytes is {_minFreeDiskBytes / Mebibyte} MiB",
                IsTight: live >= MaxMemoryBytes / 3 * 2 || diskRoom < _minFreeDiskBytes,
                free)
            {
                MemoryRoomBytes = Math.Max(0, MaxMemoryBytes - live),
                DiskRoomBytes = free == long.MaxValue ? null : Math.Max(0, diskRoom),
            });
            pauseMs = Math.Clamp(Math.Min(MaxMemoryBytes - _meter.HeapBytes, diskRoom) / FastestGrowthBytesPerMs, MinPauseMs, MaxPauseMs);
        }
        catch (OutOfMemoryException)
        {
            // On a timer's thread this would end the process. The last reading stands.
        }

        _timer.Change(TimeSpan.FromMilliseconds(pauseMs), Timeout.InfiniteTimeSpan);
    }

    private void Publish(CapacityReading reading)
    {
        string? before = _reading.DiskShortage ?? _reading.MemoryShortage, now = reading.DiskShortage ?? reading.MemoryShortage;
        _reading = reading;
        if (before is null && now is not null)
        {
            LogQuotaReached(_logger, now);
        }
        else if (before is not null && now is null)
        {
            LogRoomAgain(_logger);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "Quota reached: {Shortage}. The groups that this node leads refuse growth.")]
    private static partial void LogQuotaReached(ILogger logger, string shortage);

    [LoggerMessage(Level = LogLevel.Information, Message = "The node is within its quotas again.")]
    private static partial void LogRoomAgain(ILogger logger);
}
