using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>
/// Encrypts one file or object in segments, with AES-256-GCM under a key of its own. Each nonce has the segment's number and says whether it is the
/// last, as in STREAM (Hoang, Reyhanitabar, Rogaway and Vizár, 2015). See docs/design/archive.md for the format.
/// </summary>
internal sealed class SegmentCipher : IDisposable
{
    public const int PlainBytes = 64 * 1024;
    public const int TagBytes = 16;
    public const int StoredBytes = PlainBytes + TagBytes;
    public const int HeaderBytes = ChecksumAt + ChecksumBytes;

    private const int NameAt = 8;
    private const int FingerprintAt = NameAt + BackupKey.MaxNameLength;
    private const int SaltAt = FingerprintAt + sizeof(ulong);
    private const int ChecksumAt = SaltAt + 32;
    private const int ChecksumBytes = 8;
    private const int NonceBytes = 12;

    private readonly AesGcm _aes;

    private SegmentCipher(BackupKey key, byte[] header, string context)
    {
        Key = key;
        _aes = new AesGcm(key.Derive([.. header, .. Encoding.UTF8.GetBytes(context)]), TagBytes);
    }

    public static ReadOnlySpan<byte> FileMagic => "APENCFL1"u8;

    public static ReadOnlySpan<byte> ObjectMagic => "APENCOB1"u8;

    public BackupKey Key { get; }

    public static int MaxLengthOf(int plainBytes) => HeaderBytes + plainBytes + (((plainBytes / PlainBytes) + 1) * TagBytes);

    /// <summary>Writes a header with a new salt.</summary>
    /// <param name="context">The name of an archive's object, which then decrypts under no other name. Empty for a file.</param>
    public static SegmentCipher Begin(Stream output, BackupKey key, string context)
    {
        byte[] header = new byte[HeaderBytes];
        (context.Length == 0 ? FileMagic : ObjectMagic).CopyTo(header);
        Encoding.ASCII.GetBytes(key.Name, header.AsSpan(NameAt..FingerprintAt));
        BinaryPrimitives.WriteUInt64BigEndian(header.AsSpan(FingerprintAt), key.Fingerprint);
        RandomNumberGenerator.Fill(header.AsSpan(SaltAt..ChecksumAt));
        ChecksumOf(header).CopyTo(header.AsSpan(ChecksumAt));
        output.Write(header);
        return new SegmentCipher(key, header, context);
    }

    /// <summary>Reads a header. Its checksum tells damage from a key that is missing.</summary>
    /// <inheritdoc cref="BackupKeys.Require"/>
    public static SegmentCipher Open(Stream input, BackupKeys keys, string context, string subject)
    {
        byte[] header = new byte[HeaderBytes];
        int length = input.ReadAtLeast(header, header.Length, throwOnEndOfStream: false);
        string name = Encoding.ASCII.GetString(header.AsSpan(NameAt..FingerprintAt)).TrimEnd('\0');
        if (length < header.Length || !header.AsSpan().EndsWith(ChecksumOf(header)) || !BackupKey.IsName(name))
        {
            throw new InvalidDataException($"{subject} is damaged: the checksum of its header does not match.");
        }

        ulong fingerprint = BinaryPrimitives.ReadUInt64BigEndian(header.AsSpan(FingerprintAt));
        return new SegmentCipher(keys.Require(name, fingerprint, subject), header, context);
    }

    /// <param name="segment">Its content, followed by room for the tag. It is encrypted in place.</param>
    public void Encrypt(long number, bool isLast, Span<byte> segment) =>
        _aes.Encrypt(NonceOf(number, isLast), segment[..^TagBytes], segment[..^TagBytes], segment[^TagBytes..]);

    /// <summary>Decrypts in place. Returns false unless the segment was written so, and at this place.</summary>
    public bool TryDecrypt(long number, bool isLast, Span<byte> segment)
    {
        if (segment.Length < TagBytes)
        {
            return false;
        }

        try
        {
            _aes.Decrypt(NonceOf(number, isLast), segment[..^TagBytes], segment[^TagBytes..], segment[..^TagBytes]);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    public void Dispose() => _aes.Dispose();

    private static ReadOnlySpan<byte> ChecksumOf(byte[] header) => SHA256.HashData(header.AsSpan(..ChecksumAt)).AsSpan(..ChecksumBytes);

    private static byte[] NonceOf(long number, bool isLast)
    {
        byte[] nonce = new byte[NonceBytes];
        BinaryPrimitives.WriteInt64BigEndian(nonce, number);
        nonce[^1] = isLast ? (byte)1 : (byte)0;
        return nonce;
    }
}
