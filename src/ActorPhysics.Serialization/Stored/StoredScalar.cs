using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>A single value that System.Text.Json knows, such as a number, a string, an enum or a date.</summary>
internal sealed class StoredScalar<T>(StoredTypes types) : StoredType
{
    private readonly JsonConverter<T> _converter = (JsonConverter<T>)types.Options.GetConverter(typeof(T));

    // A request's members must not repeat, but raw JSON inside it is only a value, and was written as it is.
    private readonly JsonSerializerOptions _reading = PayloadOptions.ForEntities.Lenient;

    private static bool IsText => typeof(T) == typeof(string) || typeof(T) == typeof(char);

    private static bool IsFloat => typeof(T) == typeof(double) || typeof(T) == typeof(float) || typeof(T) == typeof(Half);

    private JsonSerializerOptions Extended => types.Contract.OptionsOf(JsonForm.Values);

    public override void Write(Utf8JsonWriter writer, object? value, WriteContext context)
    {
        if (value is null)
        {
            writer.WriteNullValue();
        }
        else if (!IsText && LossIn(value, context) is { } loss)
        {
            throw new JsonException(loss);
        }
        else if ((IsText || IsFloat) && ScalarConverters.NeedsExtension(value))
        {
            context.IsExtended = true;
            using var document = new DocumentContext(new JsonTrailer(JsonForm.Values, 0));
            JsonSerializer.Serialize(writer, (T)value, Extended);
        }
        else
        {
            _converter.Write(writer, (T)value, types.Options);
        }
    }

    public override object? Read(ref Utf8JsonReader reader, ReadContext context)
    {
        if (reader.TokenType == JsonTokenType.Null && !typeof(T).IsValueType)
        {
            return null;
        }

        if ((IsText && reader.TokenType == JsonTokenType.StartArray) || (IsFloat && reader.TokenType == JsonTokenType.String))
        {
            // A list of numbers must not pass for a string.
            using var document = new DocumentContext(new JsonTrailer(JsonForm.Values, 0));
            object unusual = JsonSerializer.Deserialize<T>(ref reader, Extended)!;
            return ScalarConverters.NeedsExtension(unusual) ? unusual : throw new JsonException($"It is no {typeof(T).Name}.");
        }

        object? value = typeof(T).IsEnum ? ReadEnum(ref reader) : _converter.Read(ref reader, typeof(T), _reading);
        if (IsFloat || typeof(T) == typeof(decimal))
        {
            RequireAllDigits(reader.ValueSpan, (IUtf8SpanFormattable)value!);
        }

        return value;
    }

    /// <summary>What the serializer would lose of the value, with the remedy; null if nothing.</summary>
    private static string? LossIn(object value, WriteContext context) => value switch
    {
        JsonElement { ValueKind: JsonValueKind.Undefined } => "It is a default JsonElement. Declare it as JsonElement? and use null.",

        // A fingerprint is never read back.
        _ when context.IsCanonical => null,
        Uri { IsAbsoluteUri: true, OriginalString: var text } when !new Uri(text, UriKind.RelativeOrAbsolute).IsAbsoluteUri =>
            "It is a Uri that was made from a path, and would come back as a relative one. Make it from its AbsoluteUri.",
        Uri or JsonNode when HasHalfPair(value, depth: 0) => "It has half a surrogate pair. Keep such a text in a string.",

        // Only a state is used both before and after it is stored. The receiver of a message always gets a parsed copy.
        JsonNode node when context.Role == JsonRole.State && NodeCase.IsIgnoredIn(node) => NodeCase.Loss,
        _ => null,
    };

    private static bool HasHalfPair(object? value, int depth) => depth <= PayloadOptions.Lenient.MaxDepth && value switch
    {
        Uri uri => ScalarConverters.NeedsExtension(uri.OriginalString),
        JsonValue single => single.TryGetValue(out string? text) && ScalarConverters.NeedsExtension(text),
        JsonArray items => items.Any(item => HasHalfPair(item, depth + 1)),
        JsonObject members => NodeCase.MembersOf(members)
            .Any(each => ScalarConverters.NeedsExtension(each.Key) || HasHalfPair(each.Value, depth + 1)),
        _ => false,
    };

    /// <summary>The converter's own exception has no message.</summary>
    private T? ReadEnum(ref Utf8JsonReader reader)
    {
        try
        {
            return _converter.Read(ref reader, typeof(T), types.Options);
        }
        catch (JsonException fault) when (reader.TokenType == JsonTokenType.String)
        {
            throw new JsonException($"{typeof(T).Name} has no value '{reader.GetString()}'.", fault);
        }
    }

    /// <summary>The serializer rounds a number that was stored by a wider type.</summary>
    private static void RequireAllDigits(ReadOnlySpan<byte> stored, IUtf8SpanFormattable value)
    {
        Span<byte> text = stackalloc byte[64];
        value.TryFormat(text, out int length, format: default, CultureInfo.InvariantCulture);
        if (!stored.SequenceEqual(text[..length]) && SignificantDigits(stored) != SignificantDigits(text[..length]))
        {
            throw new JsonException($"A {typeof(T).Name} would round it.");
        }
    }

    private static string SignificantDigits(ReadOnlySpan<byte> number) =>
        Encoding.UTF8.GetString(number).Split('e', 'E')[0].Replace(".", "", StringComparison.Ordinal).Trim('-', '0');
}
