using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorPhysics.Entities.Services;

/// <summary>The usual notations of the values for which System.Text.Json throws, or writes properties that do not hold the value.</summary>
internal static class ServiceConverters
{
    public static IReadOnlyList<JsonConverter> All { get; } =
    [
        new Notation<BigInteger>(text => BigInteger.Parse(text, CultureInfo.InvariantCulture), isNumber: true),
        new Notation<StringBuilder>(text => new StringBuilder(text)),
        new Notation<IPAddress>(IPAddress.Parse),
        new Notation<IPEndPoint>(IPEndPoint.Parse),
    ];

    private sealed class Notation<T>(Func<string, T> parse, bool isNumber = false) : JsonConverter<T>
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            string text = string.Create(CultureInfo.InvariantCulture, $"{value}");
            if (isNumber)
            {
                writer.WriteRawValue(text);
            }
            else
            {
                writer.WriteStringValue(text);
            }
        }

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            try
            {
                return parse(isNumber ? JsonElement.ParseValue(ref reader).ToString() : reader.GetString()!);
            }
            catch (FormatException fault)
            {
                // The serializer supplies a message that names the member.
                throw new JsonException(message: null, fault);
            }
        }
    }
}
