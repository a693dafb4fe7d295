using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// Functions looked up in the whole process, as a C program's are. <c>DllImport("libc")</c> would bypass preloaded libraries, such as
/// fault injectors and user-space file systems, which do see the runtime's writes. Not for Windows.
/// </summary>
internal static class Libc
{
    // RUSAGE_THREAD.
    private const int CallingThread = 1;

    private static FsyncFunction? _fsync;
    private static FlockFunction? _flock;
    private static ClockFunction? _clock;
    private static UsageFunction? _usage;

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int FsyncFunction(SafeFileHandle file);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int FlockFunction(SafeFileHandle file, int operation);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int ClockFunction(int clock, out TimeSpec time);

    [UnmanagedFunctionPointer(CallingConvention.Cdecl)]
    private delegate int UsageFunction(int who, out ResourceUsage usage);

    public static int Fsync(SafeFileHandle file) => (_fsync ??= Marshal.GetDelegateForFunctionPointer<FsyncFunction>(Find("fsync")))(file);

    public static int Flock(SafeFileHandle file, int operation) => (_flock ??= Marshal.GetDelegateForFunctionPointer<FlockFunction>(Find("flock")))(file, operation);

    public static int ClockGetTime(int clock, out TimeSpec time) =>
        (_clock ??= Marshal.GetDelegateForFunctionPointer<ClockFunction>(Find("clock_gettime")))(clock, out time);

    /// <summary>What this thread has read from disks, past the page cache; null if the system does not say. Only for 64-bit Linux.</summary>
    public static long? BlocksReadByThread()
    {
        _usage ??= Marshal.GetDelegateForFunctionPointer<UsageFunction>(Find("getrusage"));
        return _usage(CallingThread, out ResourceUsage usage) == 0 ? usage.InputBlocks : null;
    }

    private static nint Find(string name) => NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), name);

    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);

    /// <summary>C's <c>struct rusage</c>, with the room that musl reserves at its end.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 272)]
    private readonly record struct ResourceUsage([field: FieldOffset(88)] long InputBlocks);
}
