using System.Buffers;
using System.IO.Hashing;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <summary>The file system beneath checkpoints. Nothing is durable before it is synced. <see cref="Attempt"/> catches its failures.</summary>
internal abstract class StoreFiles
{
    private const int BufferBytes = 256 * 1024;

    private static readonly string[] NoRoom = ["no space left on device", "quota exceeded", "not enough space on the disk"];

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

    /// <summary>Goes by the operating system's words, because RocksDB's C API gives only a text.</summary>
    public static bool IsLackOfRoom(string failure) => Array.Exists(NoRoom, words => failure.Contains(words, StringComparison.OrdinalIgnoreCase));

    /// <summary>Reads a file from its start, and leaves the stream at its end.</summary>
    public static CheckpointFile Measure(string name, Stream file)
    {
        var hash = new XxHash3();
        byte[] buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        file.Position = 0;
        for (int read; (read = file.Read(buffer)) > 0;)
        {
            hash.Append(buffer.AsSpan(0, read));
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return new CheckpointFile(name, file.Position, hash.GetCurrentHashAsUInt64());
    }

    public CheckpointFile Measure(string path)
    {
        using Stream file = OpenRead(path);
        return Measure(Path.GetFileName(path), file);
    }

    public void WriteDurably(string path, Action<Stream> write)
    {
        using Stream file = CreateFile(path);
        var buffered = new BufferedStream(file);
        write(buffered);
        buffered.Flush();
        SyncFile(file);
    }

    public void TryDeleteFolder(string folder) => Attempt(() => DeleteFolder(folder));

    public abstract bool HasFolder(string folder);

    /// <summary>Creates the missing parents too.</summary>
    public abstract void CreateFolder(string folder);

    /// <summary>The paths of a folder's subfolders.</summary>
    public abstract string[] FoldersIn(string folder);

    /// <summary>The paths of a folder's files.</summary>
    public abstract string[] FilesIn(string folder);

    public abstract void MoveFolder(string source, string target);

    /// <summary>Deletes it with its contents, if it exists.</summary>
    public abstract void DeleteFolder(string folder);

    /// <summary>Makes the names in a folder durable.</summary>
    public abstract void SyncFolder(string folder);

    /// <summary>Syncs every folder above a path.</summary>
    public abstract void SyncParents(string path);

    /// <summary>Null if there is no such file.</summary>
    public abstract long? LengthOf(string path);

    /// <summary>The stream can seek, and outlives the file's deletion.</summary>
    public abstract Stream OpenRead(string path);

    /// <summary>Creates a new file, for reading and writing. The stream has no buffer, so closing it cannot fail for lack of room.</summary>
    public abstract Stream CreateFile(string path);

    /// <param name="file">From <see cref="CreateFile"/>.</param>
    public abstract void SyncFile(Stream file);

    /// <summary>Replaces the target if it exists.</summary>
    public abstract void MoveFile(string source, string target);

    /// <summary>Does nothing if there is no such file.</summary>
    public abstract void DeleteFile(string path);

    public abstract void CopyFile(string source, string target);

    /// <summary>Gives a second name to a file that never changes.</summary>
    public abstract void ShareFile(string source, string target);

    /// <summary>Keeps other processes out of the file's folder.</summary>
    public abstract IDisposable Lock(string path);
}
