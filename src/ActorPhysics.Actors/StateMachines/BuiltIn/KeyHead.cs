using System.Buffers.Binary;

namespace ActorPhysics.Actors.StateMachines.BuiltIn;

/// <summary>The first eight bytes of a key as a big-endian number, padded with zeros. Keys whose heads differ are ordered as their heads are.</summary>
internal static class KeyHead
{
    public static ulong Of(ReadOnlySpan<byte> rest)
    {
        if (rest.Length >= sizeof(ulong))
        {
            return BinaryPrimitives.ReadUInt64BigEndian(rest);
        }

        Span<byte> padded = stackalloc byte[sizeof(ulong)];
        padded.Clear();
        rest.CopyTo(padded);
        return BinaryPrimitives.ReadUInt64BigEndian(padded);
    }
}
