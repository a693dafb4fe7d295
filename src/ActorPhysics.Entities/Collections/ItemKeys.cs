using System.Buffers.Binary;
using ActorPhysics.Entities.Types;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>The stored keys of the items of maps and lists.</summary>
internal static class ItemKeys
{
    public static ByteString Of(long index)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(index);
        Span<byte> key = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, index);
        return ByteString.CopyFrom(key);
    }

    public static ByteString Of(string key) => ByteString.CopyFromUtf8(Names.Require(key, "map's key"));

    public static long IndexOf(ByteString key) => BinaryPrimitives.ReadInt64BigEndian(key.Span);

    /// <summary>Where a read begins that leaves this key out. Without a key, that is the start.</summary>
    public static ByteString After(string? key) => string.IsNullOrEmpty(key) ? ByteString.Empty : After(Of(key));

    public static ByteString After(ByteString key) => ByteString.CopyFrom([.. key.Span, 0]);
}
