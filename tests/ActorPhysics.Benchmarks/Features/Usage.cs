using System.Diagnostics;
using System.Runtime.InteropServices;

namespace ActorPhysics.Benchmarks.Features;

/// <summary>What this process has used. Only Linux counts the changes of thread.</summary>
internal sealed record Usage(double Seconds, double CpuSeconds, double Bytes, double ThreadChanges)
{
    public static Usage SoFar() => new(
        Stopwatch.GetElapsedTime(0).TotalSeconds,
        Environment.CpuUsage.TotalTime.TotalSeconds,
        GC.GetTotalAllocatedBytes(),
        OperatingSystem.IsLinux() ? CountThreadChanges() : double.NaN);

    public Usage Since(Usage before, int operations) => new(
        (Seconds - before.Seconds) / operations,
        (CpuSeconds - before.CpuSeconds) / operations,
        (Bytes - before.Bytes) / operations,
        (ThreadChanges - before.ThreadChanges) / operations);

    /// <summary>The structure ends with the voluntary changes and the others.</summary>
    private static double CountThreadChanges()
    {
        long[] usage = new long[18];
        return GetUsage(who: 0, usage) == 0 ? usage[^2] + usage[^1] : double.NaN;
    }

    [DllImport("libc", EntryPoint = "getrusage")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetUsage(int who, [Out] long[] usage);
}
