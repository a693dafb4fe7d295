using System.IO.MemoryMappedFiles;
using System.Runtime.InteropServices;
using ActorPhysics.Machines.Runtime;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>
/// A file of fixed size whose writes outlive the process, but not the machine. A write may block as long as the disk does. Thread-safe.
/// See docs/design/crashes.md.
/// </summary>
internal sealed class TraceFile : ITraceFile, IDisposable
{
    // Other file systems may need free space to overwrite a block, as XFS does once a copy shares it. Without any, a
    // store into a mapping would end the process with SIGBUS.
    private static readonly string[] InPlaceFormats = ["ext2", "ext3", "ext4", "tmpfs"];

    private readonly FileStream _file;
    private readonly SafeFileHandle _handle;
    private readonly SafeMemoryMappedViewHandle? _mapping;
    private readonly int _length;
    private volatile bool _isClosed;

    /// <summary>Fills the file with zeros, which also reserves its blocks.</summary>
    /// <exception cref="IOException">The disk refuses that.</exception>
    public TraceFile(string path, int length)
    {
        _length = length;
        _file = Open(path, FileMode.OpenOrCreate);
        _handle = _file.SafeFileHandle;
        try
        {
            _file.Write(new byte[length]);
            if (MayMap(path))
            {
                using var map = MemoryMappedFile.CreateFromFile(
                    _file, mapName: null, capacity: 0, MemoryMappedFileAccess.ReadWrite, HandleInheritability.None, leaveOpen: true);
                _mapping = map.CreateViewAccessor(0, length).SafeMemoryMappedViewHandle;
            }
        }
        catch
        {
            _file.Dispose();
            throw;
        }
    }

    public static bool OverwritesInPlace(string fileSystem) =>
        InPlaceFormats.Contains(fileSystem, StringComparer.Ordinal);

    /// <summary>Empty if the file is missing or unreadable.</summary>
    public static byte[] Read(string path, int maxBytes)
    {
        byte[] content = [];
        string? failure = StoreFiles.Attempt(() =>
        {
            using Stream file = File.Exists(path) ? LocalStoreFiles.Instance.OpenRead(path) : Stream.Null;
            content = new byte[Math.Min(file.Length, maxBytes)];
            file.ReadExactly(content);
        });
        return failure is null ? content : [];
    }

    /// <summary>Replaces a whole file, so that the end of the process leaves the old content or the new.</summary>
    public static void Replace(string path, byte[] content)
    {
        string next = path + ".new";
        using (FileStream file = Open(next, FileMode.Create))
        {
            file.Write(content);
        }

        File.Move(next, path, overwrite: true);
    }

    /// <returns>False if the file is closed, or the disk has refused.</returns>
    public bool TryWrite(int offset, ReadOnlySpan<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((long)(uint)offset + bytes.Length, _length, nameof(offset));
        if (_isClosed)
        {
            return false;
        }

        try
        {
            if (_mapping is null)
            {
                RandomAccess.Write(_handle, bytes, offset);
            }
            else
            {
                Store(_mapping, offset, bytes);
            }

            return true;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            return false;
        }
    }

    public void Dispose()
    {
        _isClosed = true;
        _mapping?.Dispose();
        _file.Dispose();
    }

    private static FileStream Open(string path, FileMode mode)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = FileShare.ReadWrite, BufferSize = 0 };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }

    private static bool MayMap(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() && OverwritesInPlace(new DriveInfo(path).DriveFormat);
        }
        catch (Exception unknown) when (unknown is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Managed code that waits in a page fault would hold up the garbage collector, and so every thread. Native code does not.</summary>
    private static void Store(SafeMemoryMappedViewHandle mapping, int offset, ReadOnlySpan<byte> bytes)
    {
        bool isHeld = false;
        mapping.DangerousAddRef(ref isHeld);
        Copy(mapping.DangerousGetHandle() + offset, in MemoryMarshal.GetReference(bytes), (nuint)bytes.Length);
        mapping.DangerousRelease();
    }

    [DllImport("libc", EntryPoint = "memcpy")]
    private static extern void Copy(nint target, in byte source, nuint length);
}
