using System.Runtime.InteropServices;
using ActorPhysics.Machines.Stores;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Nodes.Replicas.Platform;

/// <summary>
/// A lock on a folder, taken through a file in it (docs/design/journal.md). It ends with the process, and child processes do not inherit it. On Unix, .NET turns
/// <see cref="FileShare"/> into <c>flock</c>, but ignores its errors and skips it under <c>DOTNET_SYSTEM_IO_DISABLEFILELOCKING</c>, so this class makes that call itself.
/// </summary>
internal sealed class FileLock : IDisposable
{
    private const int Shared = 1;
    private const int Exclusive = 2;
    private const int NonBlocking = 4;
    private const int Unlock = 8;

    private SafeFileHandle? _folder;
    private SafeFileHandle? _file;

    /// <summary>ERROR_SHARING_VIOLATION, or the platform's EWOULDBLOCK.</summary>
    private static int HeldElsewhere => OperatingSystem.IsWindows() ? unchecked((int)0x80070020) : OperatingSystem.IsLinux() ? 11 : 35;

    public static bool IsHeldElsewhere(IOException fault) => fault.HResult == HeldElsewhere;

    /// <summary>Takes the lock for a writer, and checks that it keeps a second one out. A folder has one such file, which is created if it is missing.</summary>
    /// <exception cref="IOException">Someone holds it (<see cref="IsHeldElsewhere"/>), or the file system has no working locks.</exception>
    public static FileLock Take(string path) => Take(path, Exclusive, held =>
    {
        held._file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        if (TryLock(held._file, Exclusive, path) is not 0 and var error)
        {
            throw NoLocks(path, Marshal.GetPInvokeErrorMessage(error));
        }

        if (!KeepsReadersOut(path))
        {
            throw NoLocks(path, "a second lock was granted");
        }
    });

    /// <summary>Keeps writers out while a tool reads. It needs no write access, and goes on where the file system has no locks, since no writer starts there.</summary>
    /// <exception cref="IOException">A writer holds the lock (<see cref="IsHeldElsewhere"/>).</exception>
    public static FileLock TakeShared(string path) => Take(path, Shared, held =>
    {
        if (File.Exists(path))
        {
            held._file = File.OpenHandle(path);
            TryLock(held._file, Shared, path);
        }
    });

    /// <summary>Locks a file that was opened with <see cref="FileShare.None"/> until it is closed, if its file system has locks. Tools must still work on those that have none.</summary>
    /// <exception cref="IOException">Someone holds it (<see cref="IsHeldElsewhere"/>). The file is closed.</exception>
    public static FileStream Hold(FileStream file)
    {
        try
        {
            TryLock(file.SafeFileHandle, Exclusive, file.Name);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Whether another process has the file open, also if it was deleted since. Only Linux can tell, and only of processes that this one may inspect.</summary>
    public bool IsOpenIn(int process)
    {
        try
        {
            // An id that was stored earlier may now be that of this process, or of one of its threads, whose files /proc shows too.
            return OperatingSystem.IsLinux() && !Directory.Exists($"/proc/self/task/{process}")
                && new FileInfo($"/proc/self/fd/{_file!.DangerousGetHandle()}").LinkTarget is { } path
                && new DirectoryInfo($"/proc/{process}/fd").EnumerateFileSystemInfos().Any(open => open.LinkTarget is var target && (target == path || target == $"{path} (deleted)"));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        Release(Interlocked.Exchange(ref _file, null));
        Release(Interlocked.Exchange(ref _folder, null));
    }

    private static FileLock Take(string path, int kind, Action<FileLock> lockFile)
    {
        var held = new FileLock();
        try
        {
            // The folder's own lock outlasts the deletion of the file. The file's lock is the one that NFS carries to other machines, and that earlier releases take.
            if (!OperatingSystem.IsWindows())
            {
                held._folder = FileSync.OpenFolder(Path.GetDirectoryName(Path.GetFullPath(path))!);
                TryLock(held._folder, kind, path);
            }

            lockFile(held);
            return held;
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    private static bool KeepsReadersOut(string path)
    {
        try
        {
            using SafeFileHandle second = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            TryLock(second, Shared, path);
            return false;
        }
        catch (IOException fault) when (IsHeldElsewhere(fault))
        {
            return true;
        }
    }

    /// <returns>The errno of a file system that cannot lock, or 0. Windows enforces <see cref="FileShare"/> itself.</returns>
    private static int TryLock(SafeFileHandle handle, int kind, string path)
    {
        int error = OperatingSystem.IsWindows() ? 0 : FileSync.ErrorOf(handle, file => Libc.Flock(file, kind | NonBlocking));
        return error == HeldElsewhere ? throw new IOException($"'{path}' is locked by another process.", error) : error;
    }

    private static void Release(SafeFileHandle? handle)
    {
        // Closing is not enough: a child process has a copy of the descriptor between its fork and its exec.
        if (handle is not null && !OperatingSystem.IsWindows())
        {
            _ = Libc.Flock(handle, Unlock);
        }

        handle?.Dispose();
    }

    private static IOException NoLocks(string path, string reason) =>
        new($"The file system of '{path}' has no working file locks ({reason}), so two writers could overwrite each other. Use a local disk.");
}
