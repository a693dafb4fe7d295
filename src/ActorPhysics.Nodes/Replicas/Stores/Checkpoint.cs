using System.Buffers.Binary;
using System.Collections.Immutable;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes.Replicas.Ports;

namespace ActorPhysics.Nodes.Replicas.Stores;

/// <param name="Hash">XXH3 of the content.</param>
internal readonly record struct CheckpointFile(string Name, long LengthBytes, ulong Hash);

internal readonly record struct TableSize(long Count, long SizeBytes);

/// <summary>A folder with a replica's whole state at one log position.</summary>
internal sealed record Checkpoint(string Folder, CheckpointManifest Manifest)
{
    /// <summary>The position, the sessions and whatever else is not in the database's files.</summary>
    public const string StateFile = "STATE";

    // EIO, which .NET reports as the HResult.
    private const int MediumError = 5;

    /// <summary>A snapshot's checkpoint in a node's folder.</summary>
    public static Checkpoint In(string nodeFolder, SnapshotName name, CheckpointManifest manifest) =>
        new(Path.Combine(ReplicaFolder(nodeFolder, name.Group, name.Replica), $"{PrefixOf(name)}{manifest.Id:N}"), manifest);

    public static string ReplicaFolder(string nodeFolder, GroupId group, ReplicaId replica) => Path.Combine(nodeFolder, $"{group.Value}-{replica.Value}");

    public static string PrefixOf(SnapshotName name) => $"{name.Position.Index.Value}-";

    public string PathOf(string file) => Path.Combine(Folder, file);

    /// <summary>Says which file differs from the manifest; null if none does.</summary>
    /// <param name="readsInFull">Whether to hash the file of this name. Of the others only the length is checked.</param>
    public string? FindDamage(StoreFiles files, Func<string, bool> readsInFull)
    {
        foreach (CheckpointFile file in Manifest.Files)
        {
            string path = Path.GetFullPath(PathOf(file.Name));
            try
            {
                long? lengthBytes = files.LengthOf(path);
                if (lengthBytes != file.LengthBytes || (readsInFull(file.Name) && files.Measure(path) != file))
                {
                    return $"'{path}' is {(lengthBytes is null ? "missing" : "damaged")}";
                }
            }
            catch (IOException fault) when (fault.HResult == MediumError)
            {
                return fault.Message;
            }
        }

        return null;
    }
}

/// <summary>
/// What the host's snapshot store holds of a checkpoint, little-endian:
/// <code>
/// manifest := magic "APSTORE1"  i32 length of all  16 bytes id  (i64 entries, i64 bytes) per table  file*
/// file     := u8 length, name  i64 length  u64 hash
/// </code>
/// </summary>
internal sealed record CheckpointManifest(Guid Id, ImmutableArray<TableSize> Tables, ImmutableArray<CheckpointFile> Files)
{
    public const int HeadBytes = 12;

    private const int IdBytes = 16;
    private const int MaxBytes = 64 * 1024 * 1024;

    public long FileBytes => Files.Sum(file => file.LengthBytes);

    private static ReadOnlySpan<byte> Magic => "APSTORE1"u8;

    public static bool HasMagic(ReadOnlySpan<byte> head) => head.StartsWith(Magic);

    /// <summary>The length of the manifest that begins with these bytes.</summary>
    /// <exception cref="InvalidDataException">None does.</exception>
    public static int LengthOf(ReadOnlySpan<byte> head) =>
        head.Length >= HeadBytes && HasMagic(head) && BinaryPrimitives.ReadInt32LittleEndian(head[Magic.Length..]) is > HeadBytes and <= MaxBytes and int length
            ? length
            : throw new InvalidDataException("The snapshot is no checkpoint that this build knows.");

    /// <exception cref="InvalidDataException">The bytes are no manifest.</exception>
    public static CheckpointManifest Decode(byte[] bytes)
    {
        try
        {
            using var input = new BinaryReader(new MemoryStream(bytes, HeadBytes, LengthOf(bytes) - HeadBytes));
            var id = new Guid(input.ReadBytes(IdBytes));
            ImmutableArray<TableSize> tables = [.. Enumerable.Range(0, StateDatabase.TableCount).Select(_ => new TableSize(input.ReadInt64(), input.ReadInt64()))];
            var files = new List<CheckpointFile>();
            while (input.BaseStream.Position < input.BaseStream.Length)
            {
                var file = new CheckpointFile(input.ReadString(), input.ReadInt64(), input.ReadUInt64());

                // The name may come from another node, and becomes a path here.
                bool isPlain = file.Name is [not '.', ..] && file.Name.All(character => char.IsAsciiLetterOrDigit(character) || character is '.' or '-');
                files.Add(isPlain && file.LengthBytes >= 0 ? file : throw new InvalidDataException("The checkpoint lists an impossible file."));
            }

            return new CheckpointManifest(id, tables, [.. files]);
        }
        catch (Exception fault) when (fault is IOException or ArgumentException or FormatException)
        {
            throw new InvalidDataException("The checkpoint's manifest is incomplete.", fault);
        }
    }

    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var output = new BinaryWriter(bytes);
        output.Write(Magic);
        output.Write(0);
        output.Write(Id.ToByteArray());
        foreach (TableSize table in Tables)
        {
            output.Write(table.Count);
            output.Write(table.SizeBytes);
        }

        foreach (CheckpointFile file in Files)
        {
            output.Write(file.Name);
            output.Write(file.LengthBytes);
            output.Write(file.Hash);
        }

        bytes.Position = Magic.Length;
        output.Write((int)bytes.Length);
        return bytes.ToArray();
    }
}
