using System.Runtime.InteropServices;

namespace ActorPhysics.Nodes.Replicas.Runtime;

/// <summary>
/// Memory for what is read at once when a node starts. On Linux it is asked for in pages of 2 MiB where the system leaves that to the program (madvise(2)): a page costs the same first
/// touch whatever its size, and on virtual machines that touch is what takes most of the time.
/// </summary>
internal static class LargeMemory
{
    /// <summary>Below this much there is nothing to gain.</summary>
    private const int LeastBytes = 4 * 1024 * 1024;
    private const int HugePageAdvice = 14;
    private const int PageBytes = 4096;

    /// <summary>Bytes whose content is left to chance.</summary>
    public static byte[] Allocate(int bytes)
    {
        if (bytes < LeastBytes || !OperatingSystem.IsLinux())
        {
            return GC.AllocateUninitializedArray<byte>(bytes);
        }

        byte[] memory = GC.AllocateUninitializedArray<byte>(bytes, pinned: true);
        nint first = (Marshal.UnsafeAddrOfPinnedArrayElement(memory, 0) + PageBytes - 1) & ~(PageBytes - 1);
        nint end = (Marshal.UnsafeAddrOfPinnedArrayElement(memory, 0) + bytes) & ~(PageBytes - 1);

        Advise(first, (nuint)(end - first));
        return memory;
    }

    /// <summary>Asks for large pages in a range of whole pages. A wish: what the system makes of it changes nothing but the time.</summary>
    public static void Advise(nint start, nuint bytes) => _ = Advise(start, bytes, HugePageAdvice);

    [DllImport("libc", EntryPoint = "madvise")]
    private static extern int Advise(nint start, nuint bytes, int advice);
}
