using System.Diagnostics;
using ActorPhysics.Core.Time;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Replicas.Platform;

/// <summary>
/// The monotonic clock of both hosts. It keeps counting while the machine is suspended, because the promises behind a lease expire
/// on other machines meanwhile. <see cref="Stopwatch"/> does that on Windows, but not on Linux or macOS.
/// </summary>
internal static class BootClock
{
    private const int LinuxBootTime = 7;
    private const int MacMonotonicRaw = 4;

    private static readonly long StartMicroseconds = ReadMicroseconds();

    /// <summary>The time since this process first used the clock.</summary>
    public static MonotonicTime Read()
    {
        // The field is initialized lazily, so it has to be read before the clock.
        long start = StartMicroseconds;
        return new MonotonicTime(ReadMicroseconds() - start);
    }

    private static long ReadMicroseconds()
    {
        if (!OperatingSystem.IsLinux() && !OperatingSystem.IsMacOS())
        {
            return Stopwatch.GetElapsedTime(0).Ticks / TimeSpan.TicksPerMicrosecond;
        }

        return Libc.ClockGetTime(OperatingSystem.IsLinux() ? LinuxBootTime : MacMonotonicRaw, out Libc.TimeSpec time) == 0
            ? (time.Seconds * 1_000_000L) + (time.Nanoseconds / 1000)
            : throw new PlatformNotSupportedException("The system has no clock that counts while it is suspended.");
    }
}
