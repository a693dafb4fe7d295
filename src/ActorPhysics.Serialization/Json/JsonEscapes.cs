using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Google.Protobuf;

namespace ActorPhysics.Serialization.Json;

/// <summary>
/// Converts between two spellings of one JSON document. The <i>escaped</i> one is that of System.Text.Json, in which <c>&lt;</c> or a Russian letter
/// takes six bytes. The <i>compact</i> one has text as UTF-8. White space stays as it is. See docs/design/stored-form.md.
/// </summary>
public static class JsonEscapes
{
    /// <summary>The length of <c>\uXXXX</c>, and so the most by which a document can shrink.</summary>
    public const int EscapeBytes = 6;

    public static ByteString Compact(ByteString json) => MayHaveEscapes(json.Span) ? Compact(json.Span, keepsPlus: false) : json;

    /// <summary>Leaves the values of some top-level members of an object as they are.</summary>
    public static ByteString CompactExcept(ByteString document, IReadOnlyCollection<string> members)
    {
        ReadOnlySpan<byte> json = document.Span;
        if (members.Count == 0 || !MayHaveEscapes(json))
        {
            return Compact(document);
        }

        byte[] output = ArrayPool<byte>.Shared.Rent(json.Length);
        int read = 0;
        int written = 0;
        var reader = new Utf8JsonReader(json);
        reader.Read();
        for (int left = members.Count; left > 0 && reader.Read() && reader.TokenType == JsonTokenType.PropertyName;)
        {
            bool isKept = members.Contains(reader.GetString(), StringComparer.Ordinal);
            int start = (int)reader.BytesConsumed;
            reader.Skip();
            if (isKept)
            {
                written += Compact(json[read..start], output.AsSpan(written), keepsPlus: false);
                read = (int)reader.BytesConsumed;
                json[start..read].CopyTo(output.AsSpan(written));
                written += read - start;
                left--;
            }
        }

        written += Compact(json[read..], output.AsSpan(written), keepsPlus: false);
        ByteString compact = ByteString.CopyFrom(output, 0, written);
        ArrayPool<byte>.Shared.Return(output);
        return compact;
    }

    /// <summary>The size that limits count.</summary>
    public static int SizeOf(ByteString json) => Compact(json).Length;

    /// <summary>Whether two documents that we have written differ at most in their spelling.</summary>
    public static bool AreSame(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        int same = one.CommonPrefixLength(other);
        if (same == one.Length || same == other.Length)
        {
            return one.Length == other.Length;
        }

        bool isAtEscape = one[same] == '\\' || other[same] == '\\' || (same > 0 && one[same - 1] == '\\');
        return isAtEscape && Compact(one, keepsPlus: false) == Compact(other, keepsPlus: false);
    }

    /// <summary>A shorter spelling from which <see cref="Unpack"/> gives the very same bytes again; null if there is none.</summary>
    public static ByteString? TryPack(ByteString escaped)
    {
        // Strings escape a plus sign, and times and bytes do not, so a bare one must stay bare.
        ByteString packed = MayHaveEscapes(escaped.Span) ? Compact(escaped.Span, keepsPlus: true) : escaped;
        return packed.Length < escaped.Length && Unpack(packed) == escaped ? packed : null;
    }

    /// <summary>Stored calls depend on this, so it cannot change.</summary>
    public static ByteString Unpack(ByteString packed)
    {
        string text = packed.ToStringUtf8();
        var escaped = new StringBuilder(text.Length);
        for (int i = 0; i < text.Length; i++)
        {
            char unit = text[i];
            if (unit == '\\' && i + 1 < text.Length)
            {
                i++;
                escaped.Append(text[i] == '"' ? @"\u0022" : text.AsSpan(i - 1, 2));
            }
            else if (unit is > '~' or '<' or '>' or '&' or '\'' or '`')
            {
                escaped.Append(CultureInfo.InvariantCulture, $@"\u{(int)unit:X4}");
            }
            else
            {
                escaped.Append(unit);
            }
        }

        return ByteString.CopyFromUtf8(escaped.ToString());
    }

    /// <summary>Whether it has the escape of U+FFFD, which System.Text.Json writes in place of half a surrogate pair.</summary>
    public static bool HasReplacement(ReadOnlySpan<byte> json)
    {
        while (json.IndexOf(@"\uFFFD"u8) is var at and >= 0)
        {
            int backslashesBefore = at - json[..at].TrimEnd((byte)'\\').Length;
            if (backslashesBefore % 2 == 0)
            {
                return true;
            }

            json = json[(at + EscapeBytes)..];
        }

        return false;
    }

    private static bool MayHaveEscapes(ReadOnlySpan<byte> json) => json.IndexOf(@"\u"u8) >= 0;

    /// <summary>Returns the number of bytes written, which is at most that of the input.</summary>
    private static int Compact(ReadOnlySpan<byte> json, Span<byte> output, bool keepsPlus)
    {
        int written = 0;
        while (!json.IsEmpty)
        {
            if (TryReadEscape(json, out Rune rune) && !Rune.IsControl(rune) && !(keepsPlus && rune.Value == '+'))
            {
                if (rune.Value is '"' or '\\')
                {
                    output[written++] = (byte)'\\';
                }

                written += rune.EncodeToUtf8(output[written..]);
                json = json[(rune.Utf16SequenceLength * EscapeBytes)..];
                continue;
            }

            // The byte after a backslash begins no escape, even if it is another backslash.
            int skipped = json is [(byte)'\\', _, ..] ? 2 : 1;
            int length = json[skipped..].IndexOf((byte)'\\') is var next and >= 0 ? skipped + next : json.Length;
            json[..length].CopyTo(output[written..]);
            written += length;
            json = json[length..];
        }

        return written;
    }

    private static ByteString Compact(ReadOnlySpan<byte> json, bool keepsPlus)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(json.Length);
        ByteString compact = ByteString.CopyFrom(buffer, 0, Compact(json, buffer, keepsPlus));
        ArrayPool<byte>.Shared.Return(buffer);
        return compact;
    }

    /// <summary>False also for half a surrogate pair, which UTF-8 cannot hold.</summary>
    private static bool TryReadEscape(ReadOnlySpan<byte> json, out Rune rune)
    {
        rune = default;
        return UnitAt(json) is { } first
            && (Rune.TryCreate(first, out rune) || (UnitAt(json[EscapeBytes..]) is { } second && Rune.TryCreate(first, second, out rune)));
    }

    private static char? UnitAt(ReadOnlySpan<byte> json) =>
        json is [(byte)'\\', (byte)'u', _, _, _, _, ..]
        && ushort.TryParse(json[2..EscapeBytes], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort unit)
            ? (char)unit
            : null;
}
