using System.Buffers.Binary;
using System.Text;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;

namespace ActorPhysics.Serialization.Snapshots;

/// <summary>
/// Says that a snapshot must be read whole, and which of its members were computed properties. It follows the bytes of the configuration, which releases
/// up to 0.2.0 pass over and no state hash covers.
/// <code>
/// mark := lines in UTF-8  u32 their length  "APSTRICT"
/// line := '=' name of computed properties only | '~' name that stored members have too | '*' if the names are not known
/// </code>
/// </summary>
public sealed class StrictMark
{
    private const string AnyName = "*";

    private readonly string[] _lines;

    private StrictMark(IEnumerable<string> lines) => _lines = [.. lines];

    /// <summary>For bytes whose writer is not known. What the reader computes is taken to have been computed.</summary>
    public static StrictMark OfUnknownWriter { get; } = new([AnyName]);

    private static ReadOnlySpan<byte> Magic => "APSTRICT"u8;

    /// <param name="captured">The types that the machine captures.</param>
    internal static StrictMark Of(IEnumerable<Layout> captured) => new(captured
        .SelectMany(root => root.Reach)
        .SelectMany(layout => layout.Members)
        .GroupBy(member => member.Name, StringComparer.Ordinal)
        .Where(namesakes => namesakes.Any(member => member.IsWriteOnly))
        .Select(namesakes => (namesakes.Any(member => member.IsRead) ? "~" : "=") + namesakes.Key)
        .Order(StringComparer.Ordinal));

    /// <summary>Removes the mark from the end of the bytes; null if they have none.</summary>
    public static StrictMark? TakeFrom(ref ReadOnlyMemory<byte> bytes)
    {
        int end = bytes.Length - Magic.Length - sizeof(uint);
        if (end < 0 || !bytes.Span.EndsWith(Magic) || BinaryPrimitives.ReadUInt32LittleEndian(bytes.Span[end..]) is var length && length > end)
        {
            return null;
        }

        string lines = Encoding.UTF8.GetString(bytes.Span[(end - (int)length)..end]);
        bytes = bytes[..(end - (int)length)];
        return new StrictMark(lines.Split('\n'));
    }

    public byte[] ToBytes()
    {
        byte[] lines = Encoding.UTF8.GetBytes(string.Join('\n', _lines));
        byte[] bytes = [.. lines, 0, 0, 0, 0, .. Magic];
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(lines.Length), lines.Length);
        return bytes;
    }

    /// <summary>Whether the writer did not read the member either. The form with fields holds no such members.</summary>
    internal bool WasComputed(UnreadMember member) => member.Owner.Form != JsonForm.Fields
        && (Has("=" + member.Name) || (member.Namesake is { IsWriteOnly: true } && (Has("~" + member.Name) || Has(AnyName))));

    private bool Has(string line) => _lines.Contains(line, StringComparer.Ordinal);
}
