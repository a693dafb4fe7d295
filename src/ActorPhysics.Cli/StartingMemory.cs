using System.Globalization;
using System.Runtime;
using System.Runtime.InteropServices;
using ActorPhysics.Nodes.Replicas.Runtime;

namespace ActorPhysics.Cli;

/// <summary>
/// Memory for a node that starts. What it allocates then mostly stays, so that collecting it is copying it; and on virtual machines the first touch of every page costs more than
/// what is written there. So nothing is collected until this much is used, and where the system leaves that to the program the pages are large ones.
/// </summary>
internal static class StartingMemory
{
    private const long MostBytes = 240 * 1024 * 1024;

    /// <summary>By then a node mostly has what the others have.</summary>
    private static readonly TimeSpan CatchingUp = TimeSpan.FromSeconds(3);

    /// <summary>A part of what the process may have.</summary>
    private const int Part = 8;

    public static void Reserve()
    {
        try
        {
            long bytes = Math.Min(MostBytes, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / Part);
            if (GC.TryStartNoGCRegion(bytes) && OperatingSystem.IsLinux() && RangeOfNewObjects() is var (start, length))
            {
                LargeMemory.Advise(start, length);
            }
        }
        catch (Exception refusal) when (refusal is ArgumentOutOfRangeException or IOException or UnauthorizedAccessException)
        {
            // Another collector, or a system that shows no mappings: the node starts as well, only later.
        }
    }

    /// <summary>Collects as ever again, once the node has had time to catch up.</summary>
    public static async Task ReleaseAsync()
    {
        await Task.Delay(CatchingUp).ConfigureAwait(false);
        try
        {
            if (GCSettings.LatencyMode == GCLatencyMode.NoGCRegion)
            {
                // Until something is collected, the next collection is as far away as ever.
                GC.EndNoGCRegion();
                GC.Collect(0);
            }
        }
        catch (InvalidOperationException)
        {
            // It was used up between the question and the order.
        }
    }

    /// <summary>The mapping in which objects are made (proc(5)).</summary>
    private static (nint Start, nuint Bytes)? RangeOfNewObjects()
    {
        var pinned = GCHandle.Alloc(new byte[1], GCHandleType.Pinned);
        var address = (ulong)pinned.AddrOfPinnedObject();
        pinned.Free();
        foreach (string line in File.ReadLines("/proc/self/maps"))
        {
            string[] ends = line[..line.IndexOf(' ', StringComparison.Ordinal)].Split('-');
            ulong start = ulong.Parse(ends[0], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            ulong end = ulong.Parse(ends[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            if (address >= start && address < end)
            {
                return ((nint)start, (nuint)(end - start));
            }
        }

        return null;
    }
}
