using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using ActorPhysics.Serialization.Json;
using Google.Protobuf;

namespace ActorPhysics.Entities.Services;

/// <summary>Writes half a surrogate pair as its escape, as JavaScript does. System.Text.Json would put U+FFFD in its place. Thread-safe.</summary>
internal sealed partial class HalfPairs(JsonSerializerOptions options)
{
    // Stands for the start of an escape, because a writer takes no raw name of a member. It never leaves the process, so no text has it.
    private static readonly string Marker = Guid.NewGuid().ToString("N");

    private readonly JsonSerializerOptions _marking = WithMarkers(options);

    [GeneratedRegex(@"\\uD[89A-F]", RegexOptions.NonBacktracking)]
    private static partial Regex SurrogateEscape { get; }

    public static bool MayBeIn(ReadOnlyMemory<byte> json) =>
        SurrogateEscape.IsMatch(JsonEscapes.Compact(UnsafeByteOperations.UnsafeWrap(json)).ToStringUtf8());

    /// <param name="json">The value as the options write it.</param>
    public ByteString Restore<T>(ByteString json, T value) =>
        JsonEscapes.HasReplacement(json.Span) && JsonSerializer.Serialize(value, _marking) is var marked
        && marked.Contains(Marker, StringComparison.Ordinal)
            ? ByteString.CopyFromUtf8(marked.Replace(Marker, @"\u", StringComparison.Ordinal))
            : json;

    /// <summary>They come after the application's converters, and before ours.</summary>
    private static JsonSerializerOptions WithMarkers(JsonSerializerOptions completed)
    {
        var marking = new JsonSerializerOptions(completed);
        foreach (JsonConverter converter in (JsonConverter[])[new Marking<string>(), new Marking<char>(), new Marking<StringBuilder>()])
        {
            marking.Converters.Insert(marking.Converters.Count - ServiceConverters.All.Count, converter);
        }

        return marking;
    }

    private static string Mark(ReadOnlySpan<char> text)
    {
        var marked = new StringBuilder(text.Length);
        while (!text.IsEmpty)
        {
            bool isWhole = Rune.DecodeFromUtf16(text, out _, out int length) == OperationStatus.Done;
            marked.Append(isWhole ? text[..length] : string.Create(CultureInfo.InvariantCulture, $"{Marker}{(int)text[0]:X4}"));
            text = text[length..];
        }

        return marked.ToString();
    }

    private sealed class Marking<T> : JsonConverter<T>
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => writer.WriteStringValue(Mark($"{value}"));

        public override void WriteAsPropertyName(Utf8JsonWriter writer, [DisallowNull] T value, JsonSerializerOptions options) =>
            writer.WritePropertyName(Mark(value is string key ? options.DictionaryKeyPolicy?.ConvertName(key) ?? key : $"{value}"));

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => throw new NotSupportedException();
    }
}
