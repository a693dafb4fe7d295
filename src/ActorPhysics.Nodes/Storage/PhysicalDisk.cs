using ActorPhysics.Hosting.Storage;
using ActorPhysics.Machines.Stores;
using ActorPhysics.Nodes.Replicas.Platform;
using Microsoft.Win32.SafeHandles;

namespace ActorPhysics.Nodes.Storage;

/// <summary>
/// The machine's file system. After a failed fsync of a folder every later sync through this object fails too: a file can be written
/// anew, but a folder's entries cannot. A node uses one instance for everything, so its journal stops.
/// </summary>
internal sealed class PhysicalDisk(IDiskListener? listener = null) : IDisk
{
    private readonly Lock _folderGate = new();
    private readonly HashSet<string> _durableFolders = new(StringComparer.Ordinal);
    private volatile FsyncException? _folderFailure;

    /// <summary>For reading and locking. A writer has its own instance, so that its failure stays its own.</summary>
    public static PhysicalDisk Instance { get; } = new();

    public IDiskFile Open(string path, DiskAccess access) => new PhysicalFile(path, access, this);

    public bool Exists(string path) => File.Exists(path);

    /// <summary>Makes the folder and its parents durable, also if they exist already.</summary>
    public void CreateFolder(string path)
    {
        lock (_durableFolders)
        {
            if (_durableFolders.Contains(path) && Directory.Exists(path))
            {
                return;
            }

            OwnerOnly.CreateFolder(path);
            foreach (string parent in FileSync.ParentsToSync(path))
            {
                SyncFolder(parent);
                if (_durableFolders.Contains(parent))
                {
                    break;
                }
            }

            _durableFolders.Add(path);
        }
    }

    public IReadOnlyList<string> List(string folder)
    {
        string[] names = [.. Directory.EnumerateFiles(folder).Select(path => Path.GetFileName(path))];
        Array.Sort(names, StringComparer.Ordinal);
        return names;
    }

    public void Rename(string path, string newPath) => File.Move(path, newPath, overwrite: true);

    public void Delete(string path) => File.Delete(path);

    public void SyncFolder(string folder)
    {
        lock (_folderGate)
        {
            ThrowIfFolderSyncFailed();
            try
            {
                FileSync.SyncFolder(folder);
            }
            catch (FsyncException fault)
            {
                _folderFailure = fault;
                throw;
            }
        }
    }

    public IDisposable Lock(string path)
    {
        try
        {
            return FileLock.Take(path);
        }
        catch (IOException fault) when (FileLock.IsHeldElsewhere(fault))
        {
            throw new StorageException(StorageFaultKind.InUse, $"The file '{path}' is locked by another live process.", fault);
        }
    }

    public long AvailableBytes(string folder) => new DriveInfo(Path.GetFullPath(folder)).AvailableFreeSpace;

    private void SyncFile(SafeFileHandle file, string path)
    {
        ThrowIfFolderSyncFailed();
        listener?.Syncing();
        FileSync.SyncFile(file, path);
    }

    private void ThrowIfFolderSyncFailed()
    {
        if (_folderFailure is { } failure)
        {
            throw new FsyncException($"An earlier fsync failed. {failure.Message}", failure);
        }
    }

    private sealed class PhysicalFile : IDiskFile
    {
        private readonly SafeFileHandle _handle;
        private readonly string _path;
        private readonly PhysicalDisk _disk;

        public PhysicalFile(string path, DiskAccess access, PhysicalDisk disk)
        {
            (_path, _disk) = (path, disk);

            // Other handles may read and rename the file: one process per folder is the folder lock's business.
            _handle = File.OpenHandle(
                path,
                access == DiskAccess.Create ? FileMode.Create : FileMode.Open,
                access == DiskAccess.Read ? FileAccess.Read : FileAccess.ReadWrite,
                FileShare.ReadWrite | FileShare.Delete);
        }

        public long LengthBytes => RandomAccess.GetLength(_handle);

        public int Read(Span<byte> destination, long offsetBytes)
        {
            int total = 0;
            while (total < destination.Length)
            {
                int read = RandomAccess.Read(_handle, destination[total..], offsetBytes + total);
                if (read == 0)
                {
                    break;
                }

                total += read;
            }

            return total;
        }

        public void Write(ReadOnlySpan<byte> source, long offsetBytes) => RandomAccess.Write(_handle, source, offsetBytes);

        public bool TryAllocateZeros(long offsetBytes, long lengthBytes) => LinuxFiles.TryZeroRange(_handle, offsetBytes, lengthBytes);

        public void DropCache(long lengthBytes) => LinuxFiles.DropCache(_handle, lengthBytes);

        public void SetLength(long lengthBytes) => RandomAccess.SetLength(_handle, lengthBytes);

        public void Sync() => _disk.SyncFile(_handle, _path);

        public void Dispose() => _handle.Dispose();
    }
}
