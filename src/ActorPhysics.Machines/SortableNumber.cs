using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Machines;

/// <summary>Writes a number so that keys sort by it.</summary>
[Experimental("APINTERNAL")]
public static class SortableNumber
{
    public static byte[] Bytes(long value)
    {
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        return bytes;
    }
}
