using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Backup.Bases;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;

namespace ActorPhysics.Nodes.Backup.Restore;

/// <summary>
/// Puts each group's section together. Its entries go through one scratch file, because an archive has them by time, and its state stays in the
/// archive until it is read. One thread writes it, and then any number may read.
/// </summary>
internal sealed class GroupSpool(Stream scratch) : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    private readonly Dictionary<GroupId, List<Extent>> _extents = [];
    private readonly Lock _gate = new();
    private long _end;

    /// <summary>A spool whose file only this process can reach, and which a crash does not leave behind.</summary>
    /// <param name="folder">Null for the folder of temporary files.</param>
    public static GroupSpool In(string? folder) => new(ScratchFile(folder));

    private static FileStream ScratchFile(string? folder)
    {
        string path = Path.Combine(Directory.Exists(folder) ? folder : Path.GetTempPath(), $"restore-{Guid.NewGuid():N}.tmp");
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.ReadWrite, BufferSize = 64 * 1024 };
        if (OperatingSystem.IsWindows())
        {
            options.Options = FileOptions.DeleteOnClose;
            return new FileStream(path, options);
        }

        options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var file = new FileStream(path, options);
        File.Delete(path);
        return file;
    }

    /// <summary>Adds what <paramref name="write"/> writes to the group's bytes.</summary>
    public void Append(GroupId group, Action<Stream> write)
    {
        write(scratch);
        Add(group, new Extent(ReadScratch(_end, scratch.Position), scratch.Position - _end));
        _end = scratch.Position;
    }

    /// <summary>Adds bytes that several groups share.</summary>
    public void Append(GroupId group, byte[] shared) => Add(group, new Extent([shared], shared.Length));

    /// <summary>Adds the group's state in a base to its bytes.</summary>
    public void Append(GroupId group, StoredBase source) => Add(group, new Extent(ReadState(source, group), source.StateBytesOf(group)));

    /// <summary>Empty for a group of which nothing was written. It can go back to its start.</summary>
    public Stream OpenRead(GroupId group)
    {
        List<Extent> extents = _extents.GetValueOrDefault(group, []);
        return new ChunkStream(extents.SelectMany(extent => extent.Chunks), extents.Sum(extent => extent.Length));
    }

    public void Dispose()
    {
        lock (_gate)
        {
            scratch.Dispose();
        }
    }

    private static IEnumerable<ReadOnlyMemory<byte>> ReadState(StoredBase source, GroupId group)
    {
        using IEnumerator<ReadOnlyMemory<byte>> chunks = source.ReadStateAsync(group).ToBlockingEnumerable().GetEnumerator();
        while (ArchiveRestore.Guarded(chunks.MoveNext))
        {
            yield return chunks.Current;
        }
    }

    private void Add(GroupId group, Extent extent)
    {
        _extents.TryAdd(group, []);
        _extents[group].Add(extent);
    }

    private IEnumerable<ReadOnlyMemory<byte>> ReadScratch(long start, long end)
    {
        for (long position = start; position < end; position += ChunkBytes)
        {
            byte[] chunk = new byte[Math.Min(ChunkBytes, end - position)];
            lock (_gate)
            {
                scratch.Position = position;
                scratch.ReadExactly(chunk);
            }

            yield return chunk;
        }
    }

    private readonly record struct Extent(IEnumerable<ReadOnlyMemory<byte>> Chunks, long Length);
}
