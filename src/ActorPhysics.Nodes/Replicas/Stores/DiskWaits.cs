using System.Diagnostics;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>Notices when reads of the state have begun to wait for a slow disk, as they do once the data outgrows memory. Thread-safe.</summary>
internal sealed class DiskWaits(TimeProvider clock)
{
    private const double MaxShareOfTime = 0.1;

    // A read from the system's cache takes a fraction of this.
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMicroseconds(100);

    // A local SSD answers sooner, and then a change of threads costs more than the wait.
    private static readonly TimeSpan QuickWait = TimeSpan.FromMicroseconds(500);

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    [ThreadStatic]
    private static long _blocksReadByThread;

    private readonly Lock _gate = new();
    private long _windowBegan = clock.GetTimestamp();
    private TimeSpan _waited;
    private int _waits;
    private int _quickWaits;
    private long _longUntil = long.MinValue;

    public static DiskWaits OfProcess { get; } = new(TimeProvider.System);

    public bool AreLong => clock.GetTimestamp() < Volatile.Read(ref _longUntil);

    /// <summary>Times a read on this thread, until the result is disposed.</summary>
    public Reading Begin() => new(this, Stopwatch.GetTimestamp());

    public void Add(TimeSpan wait)
    {
        lock (_gate)
        {
            long now = clock.GetTimestamp();
            _waited += wait;
            _waits++;
            _quickWaits += wait < QuickWait ? 1 : 0;
            TimeSpan elapsed = clock.GetElapsedTime(_windowBegan, now);
            if (elapsed < Window)
            {
                return;
            }

            // Busy cores lengthen many waits, so the quickest quarter says most about the disk.
            if (_waited >= elapsed * MaxShareOfTime && _quickWaits <= _waits / 4)
            {
                Volatile.Write(ref _longUntil, now + ((long)Memory.TotalSeconds * clock.TimestampFrequency));
            }

            _windowBegan = now;
            _waited = TimeSpan.Zero;
            _waits = 0;
            _quickWaits = 0;
        }
    }

    /// <summary>On a busy machine most slow reads have only waited for a core. Linux can tell the two apart.</summary>
    private static bool MayHaveUsedDisk()
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess || Libc.BlocksReadByThread() is not { } blocks)
        {
            return true;
        }

        long before = _blocksReadByThread;
        _blocksReadByThread = blocks;
        return blocks > before;
    }

    internal readonly struct Reading(DiskWaits waits, long began) : IDisposable
    {
        public void Dispose()
        {
            TimeSpan taken = Stopwatch.GetElapsedTime(began);
            if (taken >= ShortestWait && MayHaveUsedDisk())
            {
                waits.Add(taken);
            }
        }
    }
}
