using System.Buffers.Binary;
using ActorPhysics.Wire.Protos.Streams;

namespace ActorPhysics.Actors.StateMachines.Streams;

/// <summary>Writes a number so that keys sort by it.</summary>
internal static class SortableNumber
{
    public static byte[] Bytes(long value)
    {
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        return bytes;
    }
}
