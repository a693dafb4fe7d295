using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;

namespace ActorPhysics.Http.Dashboard.Application;

/// <summary>Turns stored keys, states and events into text. The page shows it as text, so it is not escaped for HTML.</summary>
internal static class StoredText
{
    public static EntityName NameOf(ReadOnlySpan<byte> key)
    {
        string[] parts = Encoding.UTF8.GetString(key).Split('/', 2);
        return new EntityName(parts[0], parts.ElementAtOrDefault(1) ?? "");
    }

    /// <summary>What is no valid JSON, or is nested too deeply to indent, is shown as it is stored.</summary>
    public static string Format(ByteString json, bool isIndented)
    {
        var options = new JsonWriterOptions { Indented = isIndented, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        var output = new ArrayBufferWriter<byte>();
        try
        {
            using var writer = new Utf8JsonWriter(output, options);
            JsonElement.Parse(json.Span).WriteTo(writer);
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException or ArgumentException)
        {
            return Encoding.UTF8.GetString(json.Span).Trim();
        }

        return Encoding.UTF8.GetString(output.WrittenSpan);
    }
}
