using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Backup.Archive;
using ActorPhysics.Nodes.Backup.Restore;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;
using ActorPhysics.Wire.Backup;
using ArchivedBytes = ActorPhysics.Wire.Protos.ArchivedBytes;
using BaseSection = ActorPhysics.Wire.Protos.BaseSection;

namespace ActorPhysics.Nodes.Backup.Bases;

/// <summary>A base in the archive, whose groups are read one by one from their parts. It fails as <see cref="ArchiveObjects"/> does.</summary>
/// <param name="full">Null unless it is differential.</param>
internal sealed class StoredBase(ArchiveObjects archive, BaseName name, ArchivedBytes file, StoredBase? full)
{
    private const int PartsAhead = 3;

    private readonly Dictionary<GroupId, BaseSection> _sections = file.Sections.ToDictionary(section => new GroupId(section.Group));

    // Small groups share a part, and a reader goes back to the start of a section. Any thread may read.
    private readonly List<(long Number, Task<byte[]> Read)> _recent = [];
    private readonly Lock _gate = new();

    public BaseName Name => name;

    public ArchivedBytes File => file;

    /// <summary>The full base that it needs, which may be itself.</summary>
    public StoredBase Full => full ?? this;

    public static async Task<StoredBase> OpenAsync(ArchiveObjects archive, BaseName name)
    {
        ArchivedBytes file = await archive.ReadBaseAsync(name).ConfigureAwait(false);
        StoredBase? full = BaseName.Parse(file.FullBase) is { } other
            ? new StoredBase(archive, other, await archive.ReadBaseAsync(other).ConfigureAwait(false), full: null)
            : null;
        return new StoredBase(archive, name, file, full);
    }

    public bool Has(GroupId group) => _sections.ContainsKey(group);

    public long StateBytesOf(GroupId group) => _sections[group].StateBytes;

    public IAsyncEnumerable<ReadOnlyMemory<byte>> ReadStateAsync(GroupId group)
    {
        BaseSection section = _sections.GetValueOrDefault(group) ?? throw new InvalidDataException($"The base '{name}' lacks {group}.");
        IAsyncEnumerable<ReadOnlyMemory<byte>> stored = new ByteSource(ReadRangeAsync(section.Offset, section.End)).ReadFramedAsync();
        return section.IsDifference ? DifferenceReader.ReadAsync(new ByteSource(stored), new ByteSource(full!.ReadStateAsync(group))) : stored;
    }

    /// <summary>It blocks. A base of release 0.4.0 is always read whole, since nothing else says where its groups lie.</summary>
    /// <param name="checksAll">Whether to read everything that the base needs.</param>
    public BackupManifest ReadManifest(bool checksAll)
    {
        using Stream bytes = PartReader.Open(archive, file);
        uint version = full is null ? BackupWriter.Version : BackupWriter.DifferentialVersion;
        using var reader = new BackupReader(bytes, name.ToString()) { Version = version };
        BackupManifest manifest = reader.ReadManifest();
        if (checksAll || file.PartBytes == 0)
        {
            foreach (BackupGroup group in manifest.Groups)
            {
                var found = new BaseSection { Offset = reader.Position, StateBytes = reader.CopySection(Stream.Null), End = reader.Position };
                if (!_sections.TryAdd(group.Id, found) && _sections[group.Id].IsDifference)
                {
                    _ = ReadStateAsync(group.Id).ToBlockingEnumerable().Last();
                }
            }

            reader.Complete();
            file.PartBytes = file.PartBytes > 0 ? file.PartBytes : ReadPartAsync(0).GetAwaiter().GetResult().Length;
        }

        return manifest;
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadRangeAsync(long offset, long end)
    {
        Queue<Task<byte[]>> reads = [];
        for (long next = offset / file.PartBytes; offset < end; offset += file.PartBytes - (offset % file.PartBytes))
        {
            for (; reads.Count < PartsAhead && next * file.PartBytes < end; next++)
            {
                reads.Enqueue(ReadPartAsync(next));
            }

            yield return (await reads.Dequeue().ConfigureAwait(false)).AsMemory((int)(offset % file.PartBytes));
        }
    }

    private Task<byte[]> ReadPartAsync(long number)
    {
        lock (_gate)
        {
            if (_recent.Find(each => each.Number == number && !each.Read.IsFaulted).Read is not { } read)
            {
                read = number < file.Parts
                    ? archive.ReadAsync(ArchiveNames.Part(file.Folder, (uint)number))
                    : Task.FromResult(file.Tail.ToByteArray());
                _recent.Add((number, read));
                _recent.RemoveRange(0, Math.Max(0, _recent.Count - PartsAhead));
            }

            return read;
        }
    }
}
