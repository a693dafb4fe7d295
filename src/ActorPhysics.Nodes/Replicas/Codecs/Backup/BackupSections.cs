using ActorPhysics.Core.Coordinates;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>A checked backup, in a file or an archive, whose groups are read where they lie.</summary>
/// <param name="Name">What errors call it.</param>
/// <param name="Open">Gives a group's section as a stream that can seek.</param>
internal sealed record BackupSections(string Name, BackupManifest Manifest, Func<GroupId, Stream> Open)
{
    private const int MaxChunkBytes = 64 * 1024;

    /// <summary>Reads the whole file once, to check it.</summary>
    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public static BackupSections OfFile(string path)
    {
        DateTime written = File.Exists(path) ? File.GetLastWriteTimeUtc(path) : default;
        Dictionary<GroupId, (long Offset, long Length)> places = [];
        BackupManifest manifest = BackupReader.ReadAll(
            path, (group, reader) => places[group.Id] = (reader.Position, reader.CopySection(Stream.Null)));
        return new BackupSections(path, manifest, group => new ChunkStream(ChunksAt(path, places[group].Offset, written), places[group].Length));
    }

    public long SizeOf(BackupGroup group)
    {
        using Stream section = Open(group.Id);
        return section.Length;
    }

    private static IEnumerable<ReadOnlyMemory<byte>> ChunksAt(string path, long offset, DateTime written)
    {
        using Stream file = BackupReader.OpenFile(path);
        if (File.GetLastWriteTimeUtc(path) != written)
        {
            throw new InvalidDataException($"The backup '{path}' was replaced while it was read.");
        }

        file.Position = offset;
        using var reader = new BinaryReader(file);
        while (reader.ReadUInt32() is var length and > 0)
        {
            for (long left = length; left > 0; left -= MaxChunkBytes)
            {
                yield return reader.ReadBytes((int)Math.Min(left, MaxChunkBytes));
            }
        }
    }
}
