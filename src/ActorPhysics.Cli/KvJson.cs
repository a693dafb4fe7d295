using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli;

/// <summary>Keys and values as JSON. A value is in <c>value</c> if it is valid UTF-8, otherwise in <c>valueBase64</c>.</summary>
internal static class KvJson
{
    public static JsonObject Of(string key, ReadOnlyMemory<byte>? value, ValueVersion version)
    {
        var json = new JsonObject { ["key"] = key, ["version"] = version == default ? null : version.ToString() };
        if (value is { } bytes)
        {
            bool isText = Utf8.IsValid(bytes.Span);
            json[isText ? "value" : "valueBase64"] = isText ? Encoding.UTF8.GetString(bytes.Span) : Convert.ToBase64String(bytes.Span);
        }

        return json;
    }
}
