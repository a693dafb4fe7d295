using System.Buffers.Binary;
using System.Security.Cryptography;
using ActorPhysics.Wire.Backup;

namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>
/// Reads what <see cref="BackupWriter"/> wrote, in bounded memory. Nothing is verified before <see cref="Complete"/> returns. Damage throws
/// <see cref="InvalidDataException"/>.
/// </summary>
/// <param name="name">What errors call the backup.</param>
internal sealed class BackupReader(Stream input, string name) : IDisposable
{
    private const long MaxManifestBytes = 64 * 1024 * 1024;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly byte[] _buffer = new byte[64 * 1024];

    /// <summary>The format that the backup must have.</summary>
    public uint Version { get; init; } = BackupWriter.Version;

    public long Position => input.Position;

    /// <summary>Whether it begins as a backup does, encrypted or not.</summary>
    public static bool HasMagic(Stream input) =>
        ReadMagic(input) is var magic && (magic.SequenceEqual(BackupWriter.Magic) || magic.SequenceEqual(SegmentCipher.FileMagic));

    /// <summary>Returns the file's content, decrypted with the environment's keys if it needs them. The stream can seek.</summary>
    public static Stream OpenFile(string path)
    {
        FileStream file = File.Exists(path) ? File.OpenRead(path) : throw new ArgumentException($"There is no file '{path}'.");
        try
        {
            if (!file.CanSeek)
            {
                throw new ArgumentException($"'{path}' is a pipe. Save the backup to a file first.");
            }

            bool isEncrypted = ReadMagic(file).SequenceEqual(SegmentCipher.FileMagic);
            file.Position = 0;
            return isEncrypted ? new DecryptingStream(file, BackupKeys.Load(), context: "", $"The backup '{path}'") : file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <param name="readState">Consumes one section.</param>
    public static BackupManifest ReadAll(string path, Action<BackupGroup, BackupReader> readState)
    {
        using Stream file = OpenFile(path);
        return ReadAll(file, path, readState);
    }

    /// <param name="name">What errors call the backup.</param>
    public static BackupManifest ReadAll(Stream backup, string name, Action<BackupGroup, BackupReader> readState)
    {
        using var reader = new BackupReader(backup, name);
        BackupManifest manifest = reader.ReadManifest();
        foreach (BackupGroup group in manifest.Groups)
        {
            readState(group, reader);
        }

        reader.Complete();
        return manifest;
    }

    public BackupManifest ReadManifest()
    {
        if (!ReadMagic(input).SequenceEqual(BackupWriter.Magic))
        {
            throw new InvalidDataException($"'{name}' is not an ActorPhysics backup, or its start is damaged. If it is compressed, unpack it first.");
        }

        _hash.AppendData(BackupWriter.Magic);
        if (ReadNumber() is var version && version != Version)
        {
            throw new InvalidDataException(
                $"'{name}' is damaged or from a later release: its format is {version}, and this release reads {Version}.");
        }

        using var manifest = new MemoryStream();
        CopySection(manifest, MaxManifestBytes);
        return BackupManifest.Decode(manifest.ToArray()) ?? throw Damaged("its manifest cannot be read");
    }

    /// <returns>The section's length in bytes.</returns>
    public long CopySection(Stream output, long maxBytes = long.MaxValue)
    {
        long total = 0;
        while (ReadNumber() is var length and > 0)
        {
            total += length <= maxBytes - total ? length : throw Damaged("a length is impossible");
            for (long left = length; left > 0; left -= _buffer.Length)
            {
                output.Write(Read((int)Math.Min(left, _buffer.Length)));
            }
        }

        return total;
    }

    public void Complete()
    {
        byte[] expected = _hash.GetCurrentHash();
        if (!Read(expected.Length).SequenceEqual(expected))
        {
            throw Damaged("its checksum does not match");
        }

        if (input.ReadByte() >= 0)
        {
            throw Damaged("there are bytes after its end");
        }
    }

    public void Dispose() => _hash.Dispose();

    private static ReadOnlySpan<byte> ReadMagic(Stream input)
    {
        byte[] start = new byte[BackupWriter.Magic.Length];
        return start.AsSpan(0, input.ReadAtLeast(start, start.Length, throwOnEndOfStream: false));
    }

    private uint ReadNumber() => BinaryPrimitives.ReadUInt32LittleEndian(Read(sizeof(uint)));

    private ReadOnlySpan<byte> Read(int count)
    {
        Span<byte> bytes = _buffer.AsSpan(0, count);
        if (input.ReadAtLeast(bytes, count, throwOnEndOfStream: false) < count)
        {
            throw Damaged("it ends too early");
        }

        _hash.AppendData(bytes);
        return bytes;
    }

    private InvalidDataException Damaged(string reason) => new($"The backup '{name}' is damaged: {reason}.");
}
