using System.Net.Http.Headers;
using System.Net.Mime;
using System.Text;
using System.Text.Unicode;

namespace ActorPhysics.Effects;

/// <summary>Brings the body of a response into UTF-8, in which it is stored and read.</summary>
internal static class BodyText
{
    private static readonly string[] Compressions = ["gzip", "x-gzip", "deflate", "br", "zstd", "compress"];

    /// <summary>Says why the body is no text; null if it is not compressed.</summary>
    public static string? CompressionOf(ReadOnlySpan<byte> body, HttpContentHeaders headers)
    {
        string? name = headers.ContentEncoding.FirstOrDefault(each => Compressions.Contains(each, StringComparer.OrdinalIgnoreCase));
        return name is null || IsUtf8Text(body) ? null : $"the body is compressed ({name}). Pass an HttpClient with AutomaticDecompression.";
    }

    /// <summary>A body whose charset is unknown counts as UTF-8.</summary>
    /// <param name="isStrict">Otherwise what cannot be decoded is replaced.</param>
    /// <exception cref="DecoderFallbackException">The body is not in its charset.</exception>
    public static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> body, MediaTypeHeaderValue? type, bool isStrict)
    {
        if (EncodingOf(body.Span, type) is not { } found || found is UTF8Encoding)
        {
            return body;
        }

        var encoding = (Encoding)found.Clone();
        encoding.DecoderFallback = isStrict ? DecoderFallback.ExceptionFallback : new DecoderReplacementFallback("\uFFFD");
        return Encoding.UTF8.GetBytes(encoding.GetString(body.Span).TrimStart('\uFEFF'));
    }

    private static Encoding? EncodingOf(ReadOnlySpan<byte> body, MediaTypeHeaderValue? type)
    {
        Encoding? declared = Named(type?.CharSet?.Trim('"'));
        bool isPlainText = MediaTypeNames.Text.Plain.Equals(type?.MediaType, StringComparison.OrdinalIgnoreCase);
        return body switch
        {
            [0xEF, 0xBB, 0xBF, ..] => null,
            [0xFF, 0xFE, 0, 0, ..] => Encoding.UTF32,
            [0xFF, 0xFE, ..] => Encoding.Unicode,
            [0xFE, 0xFF, ..] => Encoding.BigEndianUnicode,
            [0, not 0, ..] when declared is UnicodeEncoding && IsUnordered(type) => Encoding.BigEndianUnicode,

            // Many servers put their default charset on UTF-8. JSON, or text of one byte a letter, is hardly ever valid UTF-8 by chance.
            _ when (!isPlainText || declared is { IsSingleByte: true }) && IsUtf8Text(body) => null,
            _ => declared,
        };
    }

    private static bool IsUnordered(MediaTypeHeaderValue? type) => type?.CharSet?.Contains("LE", StringComparison.OrdinalIgnoreCase) == false;

    /// <summary>NUL and ESC are the marks of UTF-16 and ISO 2022, whose bytes can be valid UTF-8 too.</summary>
    private static bool IsUtf8Text(ReadOnlySpan<byte> body) => Utf8.IsValid(body) && !body.ContainsAny((byte)0, (byte)0x1B);

    private static Encoding? Named(string? charset)
    {
        try
        {
            return charset is null ? null : CodePagesEncodingProvider.Instance.GetEncoding(charset) ?? Encoding.GetEncoding(charset);
        }
        catch (Exception fault) when (fault is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }
}
