using System.Buffers.Binary;

namespace ActorPhysics.Machines.Stores;

/// <summary>The first eight bytes of a key as a big-endian number, padded with zeros. Keys whose heads differ are ordered as their heads are.</summary>
internal static class KeyHead
{
    public static ulong Of(ReadOnlySpan<byte> rest)
    {
        if (rest.Length >= sizeof(ulong))
        {
            return BinaryPrimitives.ReadUInt64BigEndian(rest);
        }

        ulong head = 0;
        for (int i = 0; i < rest.Length; i++)
        {
            head |= (ulong)rest[i] << (8 * (sizeof(ulong) - 1 - i));
        }

        return head;
    }
}
