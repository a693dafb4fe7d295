namespace ActorPhysics.Serialization.Json;

/// <summary>How a JSON document is to be read. The numbers are stored.</summary>
public enum JsonForm
{
    /// <summary>What System.Text.Json writes by itself. It has no trailer.</summary>
    Plain = 0,

    /// <summary>Adds comparers, stack order, shared references, and values that JSON has no notation for.</summary>
    Values = 1,

    /// <summary>As <see cref="Values"/>, and adds the fields that no public setter or constructor restores.</summary>
    Fields = 2,

    /// <summary>A result that does not round-trip: one line with the reason, then the least lossy form if there is one.</summary>
    Refused = 3,
}

/// <summary>
/// The last 12 bytes of a document that is not plain: a signature, two bits of form and two bits of comparer, highest bit first.
/// A tab is 1 and a space is 0, so readers that know only plain JSON skip the trailer as white space.
/// </summary>
/// <param name="StringOrder">Index into <see cref="Comparers.Common"/>: the comparer of sorted string collections that name none.</param>
public readonly record struct JsonTrailer(JsonForm Form, int StringOrder)
{
    public const int LengthBytes = 12;
    public const int MaxNumber = 15;

    /// <summary>Stands for the trailer where white space does not last, as in an export. 0 if the document is plain.</summary>
    public int Number => (int)Form | (StringOrder << 2);

    private static ReadOnlySpan<byte> Signature => "\t \t\t  \t "u8;

    public static JsonTrailer Of(ReadOnlySpan<byte> document)
    {
        if (document.Length < LengthBytes || !document[^LengthBytes..].StartsWith(Signature) || document[^4..].ContainsAnyExcept(" \t"u8))
        {
            return default;
        }

        return new JsonTrailer((JsonForm)TwoBits(document[^4..]), TwoBits(document[^2..]));
    }

    internal static JsonTrailer OfNumber(int number) => new((JsonForm)(number & 3), number >> 2);

    internal byte[] ToBytes() =>
        Form == JsonForm.Plain ? [] : [.. Signature, Bit((int)Form & 2), Bit((int)Form & 1), Bit(StringOrder & 2), Bit(StringOrder & 1)];

    private static int TwoBits(ReadOnlySpan<byte> bits) => (bits[0] == '\t' ? 2 : 0) + (bits[1] == '\t' ? 1 : 0);

    private static byte Bit(int value) => (byte)(value == 0 ? ' ' : '\t');
}
