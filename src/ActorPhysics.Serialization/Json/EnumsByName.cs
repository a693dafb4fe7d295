using System.Text.Json;
using System.Text.Json.Serialization;

namespace ActorPhysics.Serialization.Json;

/// <summary>Writes enums by name, so that a value which is inserted or moved does not change what a stored one means.</summary>
public sealed class EnumsByName : JsonConverterFactory
{
    // A converter in the options would override the attribute on the type.
    public override bool CanConvert(Type typeToConvert) => typeToConvert.IsEnum && !typeToConvert.IsDefined(typeof(JsonConverterAttribute), inherit: false);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) => new JsonStringEnumConverter().CreateConverter(typeToConvert, options);
}
