using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using ActorPhysics.Entities.Services;
using ActorPhysics.Serialization.Json;
using Google.Protobuf;

namespace ActorPhysics.Entities.Progress;

/// <summary>A piece is one line of ordinary JSON, which a browser gets as it is.</summary>
internal static class PieceJson
{
    public const int MaxBytes = 64 * 1024;
    public const byte LineEnd = (byte)'\n';

    private static readonly JsonSerializerOptions Options = NewOptions();

    /// <exception cref="EntityException">The piece is too large, or cannot be JSON.</exception>
    public static byte[] ToLine<T>(T piece)
    {
        byte[] json;
        try
        {
            json = JsonSerializer.SerializeToUtf8Bytes<object?>(piece is char letter ? $"{letter}" : piece, Options);
        }
        catch (Exception fault) when (fault is JsonException or NotSupportedException)
        {
            throw new EntityException(EntityFailure.NotStorable, $"A piece of {typeof(T)} cannot be JSON: {fault.Message}", fault);
        }

        json = JsonEscapes.Compact(UnsafeByteOperations.UnsafeWrap(json)).ToByteArray();
        if (json.Length > MaxBytes)
        {
            throw new EntityException(EntityFailure.TooLarge, $"The piece has {json.Length} bytes, and the limit is {MaxBytes}.");
        }

        // A converter may have written raw JSON with line breaks between its tokens.
        json.AsSpan().Replace(LineEnd, (byte)' ');
        return [.. json, LineEnd];
    }

    /// <exception cref="EntityException">A piece is not of this type.</exception>
    public static T[] Read<T>(ReadOnlySpan<byte> lines)
    {
        try
        {
            return JsonSerializer.Deserialize<T[]>(ToArray(lines), Options)!;
        }
        catch (Exception fault) when (fault is JsonException or NotSupportedException)
        {
            string remedy = "Follow one destination, or read pieces as JsonElement.";
            throw new EntityException(EntityFailure.IncompatibleState, $"A piece is no {typeof(T)}. {remedy} {fault.Message}", fault);
        }
    }

    public static string ToArray(ReadOnlySpan<byte> lines) => $"[{Encoding.UTF8.GetString(lines.TrimEnd(LineEnd)).Replace('\n', ',')}]";

    private static JsonSerializerOptions NewOptions()
    {
        var options = new JsonSerializerOptions(ServiceJson.Default.Options)
        {
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
            Converters = { new ExactStrings() },
        };

        // Each reader chooses the type of the pieces, and may choose a base type.
        options.Converters.Insert(0, new LibraryConverters { NamesSubtypes = true });
        return options;
    }

    /// <summary>A token may end between the halves of a surrogate pair. System.Text.Json replaces such a half, and refuses to read one.</summary>
    private sealed class ExactStrings : JsonConverter<string>
    {
        // The escapes of JSON are among those of regular expressions.
        public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.ValueIsEscaped ? Regex.Unescape(Encoding.UTF8.GetString(reader.ValueSpan)) : reader.GetString();

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options)
        {
            if (!value.AsSpan().ContainsAnyInRange('\ud800', '\udfff'))
            {
                writer.WriteStringValue(value);
                return;
            }

            var json = new StringBuilder("\"");
            foreach (char each in value)
            {
                _ = each switch
                {
                    '\n' => json.Append(@"\n"),
                    '\r' => json.Append(@"\r"),
                    '\t' => json.Append(@"\t"),
                    < ' ' or '"' or '\\' or (>= '\ud800' and <= '\udfff') => json.Append(CultureInfo.InvariantCulture, $"\\u{(int)each:x4}"),
                    _ => json.Append(each),
                };
            }

            writer.WriteRawValue(json.Append('"').ToString(), skipInputValidation: true);
        }
    }
}
