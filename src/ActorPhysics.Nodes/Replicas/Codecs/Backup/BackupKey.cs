using System.Buffers.Binary;
using System.Security.Cryptography;

namespace ActorPhysics.Nodes.Replicas.Codecs.Backup;

/// <summary>One key for backups. Its fingerprint identifies it, and its name is for people.</summary>
internal sealed class BackupKey(string name, byte[] secret)
{
    public const int SecretBytes = 32;
    public const int MaxNameLength = 32;

    public string Name => name;

    public ulong Fingerprint => BinaryPrimitives.ReadUInt64BigEndian(Derive([.. "fingerprint"u8]));

    public static bool IsName(string text) =>
        text.Length is > 0 and <= MaxNameLength && text.All(each => char.IsAsciiLetterOrDigit(each) || each is '-' or '_' or '.');

    public static string Describe(string name, ulong fingerprint) => $"'{name}' ({fingerprint:x16})";

    /// <summary>Returns a key that tells nothing about this one, or about those for other purposes.</summary>
    public byte[] Derive(byte[] purpose) => HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, SecretBytes, salt: [], purpose);

    public override string ToString() => Describe(name, Fingerprint);
}
