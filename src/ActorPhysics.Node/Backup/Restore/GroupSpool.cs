using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Core.Coordinates;

namespace ActorPhysics.Hosting.Backup;

/// <summary>
/// Sorts bytes by group in one scratch file, because an archive has them by time. One thread writes it, and then any number may read.
/// </summary>
internal sealed class GroupSpool(Stream scratch) : IDisposable
{
    private readonly Dictionary<GroupId, List<(long Start, long Length)>> _extents = [];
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
        if (!_extents.TryGetValue(group, out List<(long Start, long Length)>? extents))
        {
            _extents[group] = extents = [];
        }

        extents.Add((_end, scratch.Position - _end));
        _end = scratch.Position;
    }

    /// <summary>Empty for a group of which nothing was written. It can go back to its start.</summary>
    public Stream OpenRead(GroupId group) => new Reader(this, _extents.GetValueOrDefault(group, []));

    public void Dispose()
    {
        lock (_gate)
        {
            scratch.Dispose();
        }
    }

    private void ReadAt(long position, Span<byte> buffer)
    {
        lock (_gate)
        {
            scratch.Position = position;
            scratch.ReadExactly(buffer);
        }
    }

    private sealed class Reader(GroupSpool spool, List<(long Start, long Length)> extents) : ForwardStream(FileAccess.Read)
    {
        private int _extent;
        private long _offset;
        private long _position;

        public override bool CanSeek => true;

        public override long Length { get; } = extents.Sum(extent => extent.Length);

        public override long Position
        {
            get => _position;
            set
            {
                _extent = 0;
                _offset = value;
                _position = value;
            }
        }

        public override int Read(Span<byte> buffer)
        {
            while (_extent < extents.Count && _offset >= extents[_extent].Length)
            {
                _offset -= extents[_extent++].Length;
            }

            if (_extent == extents.Count)
            {
                return 0;
            }

            int count = (int)Math.Min(buffer.Length, extents[_extent].Length - _offset);
            spool.ReadAt(extents[_extent].Start + _offset, buffer[..count]);
            _offset += count;
            _position += count;
            return count;
        }

        public override long Seek(long offset, SeekOrigin origin) => Position = offset + origin switch
        {
            SeekOrigin.Begin => 0,
            SeekOrigin.Current => _position,
            _ => Length,
        };

        public override void Flush()
        {
            // Nothing is written.
        }
    }
}
