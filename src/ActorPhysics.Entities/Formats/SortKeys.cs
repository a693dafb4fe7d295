using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace ActorPhysics.Entities.Formats;

/// <summary>How the JSON of a member is ordered. The letters are stored.</summary>
internal enum SortKind
{
    /// <summary>By its UTF-8 bytes.</summary>
    Text = 's',
    Number = 'n',
    Real = 'f',

    /// <summary>By the instant. A time without an offset counts as UTC.</summary>
    Time = 't',
    Duration = 'd',

    /// <summary>By the JSON token, which is good for equality only.</summary>
    Token = 'r',
}

/// <summary>
/// Turns the members of an ordered index into bytes that sort as their values do. No key of a member is the start of another, and none begins with
/// 0x00 or 0xFF, so keys can be joined and inverted. The index's name lists a mark, the kind and the stored name of each member.
/// These encodings decide replicated state, so they cannot change.
/// </summary>
internal static class SortKeys
{
    /// <summary>Texts that share so many bytes are ordered by their hashes.</summary>
    public const int OrderedTextBytes = 256;

    private const byte NullMark = 1;
    private const byte ValueMark = 2;
    private const decimal FractionScale = 1e28m;

    /// <summary>Sorts first. It also stands for a member that is absent, or not of its kind.</summary>
    public static byte[] Null => [NullMark];

    /// <summary>What every key but <see cref="Null"/> begins with.</summary>
    public static byte[] AnyValue => [ValueMark];

    public static string NameOf(IEnumerable<(SortKind Kind, string Member)> members) =>
        string.Concat(members.Select(each => $"{EntityRequests.OrderedMark}{(char)each.Kind}{each.Member}"));

    public static IEnumerable<(SortKind Kind, string Member)> MembersOf(string index) =>
        index.Split(EntityRequests.OrderedMark, StringSplitOptions.RemoveEmptyEntries).Select(part => ((SortKind)part[0], part[1..]));

    /// <summary>The keys of all members, joined. Null if there is no state.</summary>
    public static byte[]? Of(string index, ReadOnlySpan<byte> state, out bool hasNull)
    {
        hasNull = state.IsEmpty;
        if (state.IsEmpty)
        {
            return null;
        }

        byte[] key = [];
        ReadOnlySpan<byte> name = Encoding.UTF8.GetBytes(index);
        foreach (Range place in name.Split((byte)EntityRequests.OrderedMark))
        {
            if (name[place] is [var kind, .. var member])
            {
                byte[] part = OfMember((SortKind)kind, state, member);
                hasNull |= part is [NullMark];
                key = key is [] ? part : [.. key, .. part];
            }
        }

        return key;
    }

    public static byte[] OfText(ReadOnlySpan<byte> utf8)
    {
        ReadOnlySpan<byte> kept = utf8.Length <= OrderedTextBytes ? utf8 : (byte[])[.. utf8[..OrderedTextBytes], .. SHA256.HashData(utf8)];
        List<byte> key = new(kept.Length + 3) { ValueMark };
        foreach (byte each in kept)
        {
            key.Add(each);
            if (each == 0)
            {
                key.Add(byte.MaxValue);
            }
        }

        return [.. key, 0, 1];
    }

    /// <summary>The sign, then the whole part and the fraction, which are inverted below zero.</summary>
    public static byte[] OfNumber(decimal value)
    {
        decimal size = Math.Abs(value);
        decimal whole = decimal.Truncate(size);
        byte[] digits = new byte[32];
        BinaryPrimitives.WriteUInt128BigEndian(digits, (UInt128)whole);
        BinaryPrimitives.WriteUInt128BigEndian(digits.AsSpan(16), (UInt128)((size - whole) * FractionScale));

        // A decimal has 96 bits.
        byte[] kept = [.. digits.AsSpan(4, 12), .. digits.AsSpan(20, 12)];
        return value < 0 ? [ValueMark, 0, .. Invert(kept)] : [ValueMark, 1, .. kept];
    }

    public static byte[] OfReal(double value)
    {
        long bits = BitConverter.DoubleToInt64Bits(value == 0 ? 0 : value);
        return double.IsNaN(value) ? Null : OfTicks(bits < 0 ? bits ^ long.MaxValue : bits);
    }

    public static byte[] OfTicks(long ticks)
    {
        byte[] key = new byte[1 + sizeof(long)];
        key[0] = ValueMark;
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(1), ticks ^ long.MinValue);
        return key;
    }

    /// <summary>Inverted keys sort the other way round.</summary>
    public static byte[] Invert(byte[] key) => Array.ConvertAll(key, static each => (byte)~each);

    public static bool IsOrdered(string index) => index is [EntityRequests.OrderedMark, ..];

    public static byte[] PositionOf(byte[] sortKey, ReadOnlySpan<byte> entity, bool isDescending) =>
        [.. isDescending ? Invert(sortKey) : sortKey, .. entity, 0];

    private static byte[] OfMember(SortKind kind, ReadOnlySpan<byte> state, ReadOnlySpan<byte> member)
    {
        try
        {
            var reader = new Utf8JsonReader(state);
            if (!reader.Read() || !IndexValues.TryEnter(ref reader, member)
                || reader.TokenType is not (JsonTokenType.String or JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False))
            {
                return Null;
            }

            ReadOnlySpan<byte> token = state[(int)reader.TokenStartIndex..(int)reader.BytesConsumed];
            return kind == SortKind.Token
                ? OfText(IndexValues.ValueOf(token))
                : Parse(kind, reader.TokenType == JsonTokenType.String ? reader.GetString()! : Encoding.UTF8.GetString(token));
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            return Null;
        }
    }

    /// <summary>Nothing here may depend on the machine's time zone, culture or date.</summary>
    private static byte[] Parse(SortKind kind, string text)
    {
        const string TimeFormat = "yyyy'-'MM'-'dd'T'HH':'mm':'ss.FFFFFFFK";
        CultureInfo invariant = CultureInfo.InvariantCulture;
        return kind switch
        {
            SortKind.Text => OfText(Encoding.UTF8.GetBytes(text)),
            SortKind.Number when decimal.TryParse(text, NumberStyles.Float, invariant, out decimal number) => OfNumber(number),
            SortKind.Real when double.TryParse(text, NumberStyles.Float, invariant, out double real) => OfReal(real),
            SortKind.Time when DateTimeOffset.TryParseExact(text, TimeFormat, invariant, DateTimeStyles.AssumeUniversal, out DateTimeOffset time) =>
                OfTicks(time.UtcTicks),
            SortKind.Duration when TimeSpan.TryParseExact(text, "c", invariant, out TimeSpan duration) => OfTicks(duration.Ticks),
            _ => Null,
        };
    }
}
