using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace ActorPhysics.Wire.Handshake;

internal static class NameHash
{
    /// <summary>The number that stands for a name; never 0.</summary>
    public static ulong Of(string name) => BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(name))) | 1;
}
