using System.Net.Http.Headers;
using System.Text;
using System.Text.Unicode;

namespace ActorPhysics.Machines.Effects;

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

    /// <summary>
    /// Decodes by the byte order mark, or else by the declared charset. Without either, or with an unknown charset, the
    /// body counts as UTF-8. Such a body is returned unchecked, since its caller may expect no text at all.
    /// </summary>
    /// <param name="isStrict">Otherwise what cannot be decoded is replaced.</param>
    /// <exception cref="DecoderFallbackException">The body is not in its charset.</exception>
    public static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> body, MediaTypeHeaderValue? type, bool isStrict)
    {
        Encoding encoding = Named(type?.CharSet?.Trim('"')) ?? Encoding.UTF8;
        if (encoding is not UTF8Encoding)
        {
            encoding = (Encoding)encoding.Clone();
            encoding.DecoderFallback =
                isStrict ? DecoderFallback.ExceptionFallback : new DecoderReplacementFallback("\uFFFD");
        }

        // The reader knows its encoding after its first read.
        using var content = new ReadOnlyMemoryContent(body);
        using var reader = new StreamReader(content.ReadAsStream(), encoding);
        _ = reader.Peek();
        return reader.CurrentEncoding is UTF8Encoding ? body : Encoding.UTF8.GetBytes(reader.ReadToEnd());
    }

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
