using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace ActorPhysics.Nodes.Transport;

/// <summary>Keeps the last quarter of the process's file descriptors for the journal, snapshots and peers.</summary>
internal static class OpenFileLimit
{
    /// <summary>The soft limit, which the runtime raises to the hard one at its start.</summary>
    public static long Limit { get; } =
        !OperatingSystem.IsWindows() && GetLimit(OperatingSystem.IsLinux() ? 7 : 8, out Limits files) == 0 && files.Soft < int.MaxValue ? (long)files.Soft : long.MaxValue;

    public static long FirstReserved => Limit - (Limit / 4);

    /// <summary>POSIX hands out the lowest free descriptor, so a new socket's number tells how full the table is, whoever filled it.</summary>
    public static bool IsInReserve(Socket socket) => socket.SafeHandle.DangerousGetHandle() >= FirstReserved;

    [DllImport("libc", EntryPoint = "getrlimit")]
    private static extern int GetLimit(int resource, out Limits limits);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limits(nuint Soft, nuint Hard);
}
