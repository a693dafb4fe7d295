using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Migration;

/// <summary>
/// A meaning is a hash of the way from stored bytes to an indexed member's value, or of a state's migration steps. A stamp lists the meanings of the
/// build that wrote the state. See docs/design/stored-form.md.
/// </summary>
internal static class Meanings
{
    /// <summary>In a stamp that has meanings of release 0.4.0 only for that release's sake. A later one goes by the others.</summary>
    public static readonly uint LegacyMark = HashOf("legacy meanings");

    /// <summary>In the stamp of a state that lacks an indexed member because its code rebuilds it. Rewriting it would change nothing.</summary>
    public static readonly uint LeftOutMark = HashOf("member left out");

    /// <param name="descriptions">This build's first, then those of the earlier builds whose states mean the same.</param>
    public static Meaning Of(params IEnumerable<string> descriptions) => new() { Hashes = { descriptions.Select(HashOf) } };

    public static uint HashOf(string description) => BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(description)));

    public static byte[] StampOf(params ReadOnlySpan<uint> hashes)
    {
        byte[] stamp = new byte[sizeof(uint) * hashes.Length];
        for (int i = 0; i < hashes.Length; i++)
        {
            BinaryPrimitives.WriteUInt32BigEndian(stamp.AsSpan(sizeof(uint) * i), hashes[i]);
        }

        return stamp;
    }

    public static bool Has(this StampRow row, uint hash)
    {
        for (ReadOnlySpan<byte> rest = row.Stamp.Span; rest.Length >= sizeof(uint); rest = rest[sizeof(uint)..])
        {
            if (BinaryPrimitives.ReadUInt32BigEndian(rest) == hash)
            {
                return true;
            }
        }

        return false;
    }

    public static bool Fits(this StampRow row, Meaning meaning) => meaning.Hashes.Any(row.Has);

    /// <summary>The stamps of one shard's states that this build has to rewrite.</summary>
    public static IEnumerable<StampRow> OutdatedIn(this TypeSchema schema, TypeRow type) => type.Stamps.Where(row => !schema.Meanings.All(row.Fits));

    /// <summary>Until a shard has indexed its stamps, all its states count.</summary>
    public static long CountOutdated(this TypeSchema schema, TypeRow type) =>
        schema.Meanings.Count == 0 || IndexValues.AreStampsComplete(type) ? schema.OutdatedIn(type).Sum(row => row.States) : type.Entities;
}
