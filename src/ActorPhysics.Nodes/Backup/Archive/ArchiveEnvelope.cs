using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Nodes.Replicas.Codecs.Backup;

namespace ActorPhysics.Nodes.Backup.Archive;

/// <summary>
/// Compresses and checksums an object:
/// <code>object := "APARCHIV"  u32 version  u32 length of the content  content in Brotli  SHA-256 of the object's name and all before</code>
/// The name is hashed too, so an object that was copied to another place counts as damaged. An encrypted object wraps all of that.
/// </summary>
internal static class ArchiveEnvelope
{
    private const uint Version = 1;
    private const int HeaderBytes = 16;

    // Higher levels save a few percent, and take several times the CPU of a node that also serves.
    private const int Quality = 1;
    private const int WindowBits = 22;

    private static ReadOnlySpan<byte> Magic => "APARCHIV"u8;

    public static int MaxLengthOf(int contentBytes) => HeaderBytes + BrotliEncoder.GetMaxCompressedLength(contentBytes) + SHA256.HashSizeInBytes;

    /// <param name="stored">Gets the object. See <see cref="MaxLengthOf"/>.</param>
    /// <returns>The object's length.</returns>
    public static int Seal(string name, ReadOnlySpan<byte> content, byte[] stored)
    {
        Magic.CopyTo(stored);
        BinaryPrimitives.WriteUInt32LittleEndian(stored.AsSpan(8), Version);
        BinaryPrimitives.WriteInt32LittleEndian(stored.AsSpan(12), content.Length);
        if (!BrotliEncoder.TryCompress(content, stored.AsSpan(HeaderBytes..^SHA256.HashSizeInBytes), out int compressed, Quality, WindowBits))
        {
            throw new InvalidOperationException($"'{name}' cannot be compressed.");
        }

        int end = HeaderBytes + compressed;
        HashOf(name, stored.AsSpan(0, end)).CopyTo(stored, end);
        return end + SHA256.HashSizeInBytes;
    }

    /// <exception cref="InvalidDataException">The object is damaged, or of a later release.</exception>
    public static byte[] Open(string name, ReadOnlySpan<byte> stored)
    {
        int end = stored.Length - SHA256.HashSizeInBytes;
        if (end < HeaderBytes || !stored.StartsWith(Magic) || !stored[end..].SequenceEqual(HashOf(name, stored[..end])))
        {
            throw new InvalidDataException($"The object '{name}' is damaged: its checksum does not match.");
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(stored[8..]) is var version and not Version)
        {
            throw new InvalidDataException(
                $"The object '{name}' is from a later release: its format is {version}, and this release reads {Version}.");
        }

        byte[] content = GC.AllocateUninitializedArray<byte>(BinaryPrimitives.ReadInt32LittleEndian(stored[12..]));
        return BrotliDecoder.TryDecompress(stored[HeaderBytes..end], content, out int length) && length == content.Length
            ? content
            : throw new InvalidDataException($"The object '{name}' is damaged: it cannot be decompressed.");
    }

    /// <param name="stored">Gets the object. See <see cref="SegmentCipher.MaxLengthOf"/>.</param>
    /// <returns>The object's length.</returns>
    public static int Encrypt(string name, ReadOnlySpan<byte> envelope, BackupKey key, byte[] stored)
    {
        using var output = new MemoryStream(stored);
        using var encrypting = new EncryptingStream(output, key, name);
        encrypting.Write(envelope);
        encrypting.Complete();
        return (int)output.Position;
    }

    public static ReadOnlySpan<byte> Decrypt(string name, byte[] stored, BackupKeys keys)
    {
        using var input = new DecryptingStream(new MemoryStream(stored), keys, name, $"The object '{name}'");
        byte[] envelope = GC.AllocateUninitializedArray<byte>(stored.Length);
        return envelope.AsSpan(0, input.ReadAtLeast(envelope, envelope.Length, throwOnEndOfStream: false));
    }

    private static byte[] HashOf(string name, ReadOnlySpan<byte> bytes)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(Encoding.UTF8.GetBytes(name));
        hash.AppendData(bytes);
        return hash.GetHashAndReset();
    }
}
