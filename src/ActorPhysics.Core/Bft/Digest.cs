using System.Buffers.Binary;
using System.Security.Cryptography;

namespace ActorPhysics.Core.Bft;

/// <summary>A SHA-256 hash. <c>default</c> stands for no content.</summary>
internal readonly record struct Digest(UInt128 High, UInt128 Low)
{
    public const int Bytes = SHA256.HashSizeInBytes;

    public static Digest Of(ReadOnlySpan<byte> content)
    {
        Span<byte> hash = stackalloc byte[Bytes];
        SHA256.HashData(content, hash);
        return Read(hash);
    }

    /// <summary>Hashes a structure. Each use has a fixed count of numbers, which makes the encoding unambiguous.</summary>
    public static Digest Of(ReadOnlySpan<ulong> numbers, ReadOnlySpan<Digest> parts)
    {
        byte[] content = new byte[(numbers.Length * sizeof(ulong)) + (parts.Length * Bytes)];
        Span<byte> rest = content;
        foreach (ulong number in numbers)
        {
            BinaryPrimitives.WriteUInt64BigEndian(rest, number);
            rest = rest[sizeof(ulong)..];
        }

        foreach (Digest part in parts)
        {
            part.WriteTo(rest);
            rest = rest[Bytes..];
        }

        return Of(content);
    }

    /// <exception cref="FormatException">The length is wrong.</exception>
    public static Digest Read(ReadOnlySpan<byte> hash) => hash.Length == Bytes
        ? new(BinaryPrimitives.ReadUInt128BigEndian(hash), BinaryPrimitives.ReadUInt128BigEndian(hash[(Bytes / 2)..]))
        : throw new FormatException($"a digest has {Bytes} bytes");

    public void WriteTo(Span<byte> destination)
    {
        BinaryPrimitives.WriteUInt128BigEndian(destination, High);
        BinaryPrimitives.WriteUInt128BigEndian(destination[(Bytes / 2)..], Low);
    }

    public override string ToString() => $"{(ulong)(High >> 64):x16}";
}
