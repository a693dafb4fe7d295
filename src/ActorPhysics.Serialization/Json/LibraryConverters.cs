using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Serialization;

/// <summary>Hands the types that have <see cref="LibraryOptions"/> to those. See docs/design/stored-form.md.</summary>
public sealed class LibraryConverters : JsonConverterFactory
{
    /// <summary>The serializer refuses a converter for a type that has subtypes, so this resolver leaves those to the library's options.</summary>
    public static DefaultJsonTypeInfoResolver NewResolver() => new() { Modifiers = { HideSubtypes } };

    public override bool CanConvert(Type typeToConvert) => LibraryOptions.AreDeclaredFor(typeToConvert);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(Converter<>).MakeGenericType(typeToConvert), LibraryOptions.ContractOf(typeToConvert))!;

    internal static bool Convert(JsonTypeInfo info) => info.Converter.GetType().DeclaringType == typeof(LibraryConverters);

    /// <summary>A process chooses the form of a type once, and another that has seen the declaration in time would choose otherwise.</summary>
    internal static void RequireDeclaredInTime(JsonTypeInfo info)
    {
        if (!Convert(info) && LibraryOptions.AreDeclaredFor(info.Type))
        {
            throw new NotSupportedException(
                $"{TypeShape.NameOf(info.Type)} was used before the assembly with its [StoredWithOptions] was loaded. "
                + "Repeat that attribute in each assembly whose states or requests hold the type.");
        }
    }

    private static void HideSubtypes(JsonTypeInfo info)
    {
        if (Convert(info))
        {
            info.PolymorphismOptions = null;
        }
    }

    private sealed class Converter<T>(JsonTypeInfo<T> contract) : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize(ref reader, contract);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            if (contract is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null } && value!.GetType() != typeof(T))
            {
                throw new NotSupportedException($"Its options would write a {value.GetType().Name} as a plain {typeof(T).Name}.");
            }

            var json = new ArrayBufferWriter<byte>();
            using (var relaxed = new Utf8JsonWriter(json, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            {
                JsonSerializer.Serialize(relaxed, value, contract);
            }

            // This encoder escapes U+FFFD only where it has put that in place of half a pair.
            if (JsonEscapes.HasReplacement(json.WrittenSpan))
            {
                throw new NotSupportedException("It has half a surrogate pair, which its options would replace. Cut texts between characters.");
            }

            // A member of type object comes back as a JsonElement, so only this spelling is the same before and after.
            using var document = JsonDocument.Parse(json.WrittenMemory);
            document.WriteTo(writer);
        }

        public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ((JsonConverter<T>)contract.Converter).ReadAsPropertyName(ref reader, typeToConvert, contract.Options);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, [DisallowNull] T value, JsonSerializerOptions options) =>
            ((JsonConverter<T>)contract.Converter).WriteAsPropertyName(writer, value, contract.Options);
    }
}
