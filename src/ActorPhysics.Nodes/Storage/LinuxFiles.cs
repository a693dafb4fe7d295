using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Nodes.Storage;

/// <summary>Optional system calls that make large writes cheaper on 64-bit Linux. Elsewhere they do nothing.</summary>
internal static class LinuxFiles
{
    private const int FallocateZeroRange = 0x10;
    private const int AdviseDontNeed = 4;

    private static bool IsSupported => OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>False on any error, such as a full disk or a file system without the call.</summary>
    public static bool TryZeroRange(SafeFileHandle file, long offset, long length) => IsSupported && Fallocate(file, FallocateZeroRange, offset, length) == 0;

    public static void DropCache(SafeFileHandle file, long length)
    {
        if (IsSupported)
        {
            _ = Fadvise(file, 0, length, AdviseDontNeed);
        }
    }

    [DllImport("libc", EntryPoint = "fallocate")]
    private static extern int Fallocate(SafeFileHandle file, int mode, long offset, long length);

    [DllImport("libc", EntryPoint = "posix_fadvise")]
    private static extern int Fadvise(SafeFileHandle file, long offset, long length, int advice);
}
