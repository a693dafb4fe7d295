using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// An fsync failed, and the kernel may have dropped the data. Its HResult is not the system's error code, so that no caller takes
/// ENOSPC from an fsync for a full disk and tries again.
/// </summary>
internal sealed class FsyncException(string message, Exception? cause = null) : IOException(message, cause);

/// <summary>Makes files and folders durable by calling the system directly: .NET's flush methods can return normally after a failed fsync.</summary>
internal static class FileSync
{
    private const int Interrupted = 4;
    private const int InvalidArgument = 22;
    private const int MacInappropriateControl = 25;
    private const int MacNotSupported = 45;
    private const int MacFullFsync = 51;
    private const int ReadAndWriteAccess = 6;

    private static int ReadOnlyCloseOnExec => OperatingSystem.IsLinux() ? 0x80000 : OperatingSystem.IsMacOS() ? 0x1000000 : 0;

    /// <exception cref="FsyncException">The system reported an error.</exception>
    public static void SyncFile(SafeFileHandle file, string path) => ThrowOnError(Sync(file), path);

    /// <summary>Makes a folder's entries durable. Does nothing on Windows, whose file systems journal names themselves.</summary>
    /// <exception cref="FsyncException">The system reported an error.</exception>
    /// <exception cref="IOException">The folder cannot be opened.</exception>
    public static void SyncFolder(string folder)
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        using SafeFileHandle handle = OpenFolder(folder);
        int error = Sync(handle);

        // Some network and FUSE file systems have no fsync for folders, and answer EINVAL.
        ThrowOnError(error == InvalidArgument ? 0 : error, folder);
    }

    /// <summary>Not for Windows.</summary>
    internal static SafeFileHandle OpenFolder(string folder)
    {
        int descriptor = -1;
        int error = ErrorOf(folder, path => descriptor = Open(path, ReadOnlyCloseOnExec));
        return error == 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw new IOException($"Cannot open the folder '{folder}': {Marshal.GetPInvokeErrorMessage(error)}", error);
    }

    /// <summary>
    /// The folders to sync so that a path survives a power cut: whoever created its parents may not have synced them. Folders that
    /// this user cannot change are left out, since the application created nothing in them.
    /// </summary>
    public static IEnumerable<string> ParentsToSync(string path)
    {
        string? folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        while (!OperatingSystem.IsWindows() && (folder = Path.GetDirectoryName(folder)) is not null)
        {
            if (Access(folder, ReadAndWriteAccess) == 0)
            {
                yield return folder;
            }
        }
    }

    private static int Sync(SafeFileHandle handle)
    {
        if (OperatingSystem.IsWindows())
        {
            return FlushFileBuffers(handle) ? 0 : Marshal.GetLastPInvokeError();
        }

        if (OperatingSystem.IsMacOS())
        {
            // On macOS fsync leaves the data in the drive's cache. It is used only where the file system has no F_FULLFSYNC.
            int error = ErrorOf(handle, static file => Fcntl(file, MacFullFsync));
            if (error is not (MacNotSupported or MacInappropriateControl or InvalidArgument))
            {
                return error;
            }
        }

        return ErrorOf(handle, Libc.Fsync);
    }

    /// <summary>Returns errno, or 0. A call that a signal interrupted has no result yet, and is restarted.</summary>
    internal static int ErrorOf<T>(T argument, Func<T, int> call)
    {
        int error;
        do
        {
            error = call(argument) < 0 ? Marshal.GetLastPInvokeError() : 0;
        }
        while (error == Interrupted);
        return error;
    }

    private static void ThrowOnError(int error, string path)
    {
        if (error != 0)
        {
            throw new FsyncException($"Cannot fsync '{path}': {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", EntryPoint = "access")]
    private static extern int Access([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int mode);

    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static extern int Fcntl(SafeFileHandle file, int command);

    [DllImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool FlushFileBuffers(SafeFileHandle file);
}
