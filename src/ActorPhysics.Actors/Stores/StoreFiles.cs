using System.Buffers;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using ActorPhysics.Actors.Platform;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Actors.Stores;

/// <summary>File operations on checkpoints.</summary>
internal static class StoreFiles
{
    private const int BufferBytes = 256 * 1024;

    public static SafeFileHandle OpenRead(string path) => File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    public static CheckpointFile Measure(string path)
    {
        using SafeFileHandle file = OpenRead(path);
        return Measure(Path.GetFileName(path), file);
    }

    public static CheckpointFile Measure(string name, SafeFileHandle file)
    {
        var hash = new XxHash3();
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        long length = 0;
        for (int read; (read = RandomAccess.Read(file, buffer, length)) > 0; length += read)
        {
            hash.Append(buffer.AsSpan(0, read));
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return new CheckpointFile(name, length, hash.GetCurrentHashAsUInt64());
    }

    public static void WriteDurably(string path, Action<Stream> write)
    {
        using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write);
        write(file);
        file.Flush();
        FileSync.SyncFile(file.SafeFileHandle, path);
    }

    /// <summary>Makes a hard link, or a durable copy where the file system has none.</summary>
    public static void Share(string source, string target)
    {
        if (OperatingSystem.IsWindows() ? !CreateHardLinkW(target, source, 0) : Link(source, target) != 0)
        {
            using FileStream input = File.OpenRead(source);
            WriteDurably(target, input.CopyTo);
        }
    }

    public static void Delete(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    public static void TryDelete(string folder) => Attempt(() => Delete(folder));

    /// <summary>Returns why the file system refused; null if it did not.</summary>
    public static string? Attempt(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return fault.Message;
        }
    }

    [DllImport("libc", EntryPoint = "link")]
    private static extern int Link([MarshalAs(UnmanagedType.LPUTF8Str)] string source, [MarshalAs(UnmanagedType.LPUTF8Str)] string target);

    [DllImport("kernel32", CharSet = CharSet.Unicode)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool CreateHardLinkW(string target, string source, nint security);
}
