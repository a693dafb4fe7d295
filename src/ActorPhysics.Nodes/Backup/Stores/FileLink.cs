using System.Runtime.InteropServices;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Backup.Stores;

/// <summary>
/// Gives a finished file a name that nobody else has taken. On Unix, <see cref="File.Move(string, string, bool)"/> cannot do that: it looks for the
/// target and then renames, so the later of two writers replaces the other's file. <c>link</c> is atomic, also on NFS.
/// </summary>
internal static class FileLink
{
    private const int Exists = 17;

    /// <summary>The caller deletes <paramref name="source"/> if it is still there.</summary>
    /// <returns>False if the target exists. NFS also says so if it has repeated a request whose answer was lost.</returns>
    /// <exception cref="IOException">The target's folder is missing, or the file system has no hard links.</exception>
    public static bool TryCreate(string source, string target)
    {
        if (OperatingSystem.IsWindows())
        {
            return TryMove(source, target);
        }

        int error = FileSync.ErrorOf(target, path => Link(source, path));
        return error switch
        {
            0 => true,
            Exists => false,
            _ => throw new IOException($"Cannot make the hard link '{target}': {Marshal.GetPInvokeErrorMessage(error)}.", error),
        };
    }

    private static bool TryMove(string source, string target)
    {
        try
        {
            File.Move(source, target, overwrite: false);
            return true;
        }
        catch (IOException) when (File.Exists(target))
        {
            return false;
        }
    }

    [DllImport("libc", EntryPoint = "link", SetLastError = true)]
    private static extern int Link([MarshalAs(UnmanagedType.LPUTF8Str)] string source, [MarshalAs(UnmanagedType.LPUTF8Str)] string target);
}
