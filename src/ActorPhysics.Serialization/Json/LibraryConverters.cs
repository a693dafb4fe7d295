using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Serialization.Json;

/// <summary>Hands the types that have <see cref="LibraryOptions"/> to those. See docs/design/stored-form.md.</summary>
public sealed class LibraryConverters : JsonConverterFactory
{
    /// <summary>The serializer refuses a converter for a type that has subtypes, so this resolver leaves those to the library's options.</summary>
    public static DefaultJsonTypeInfoResolver NewResolver() => new() { Modifiers = { HideSubtypes } };

    /// <summary>
    /// Whether a subtype is written as its base type would write it, so that a reader who knows only that gets it
    /// whole.
    /// </summary>
    public bool NamesSubtypes { get; init; }

    /// <summary>
    /// The most basic type whose library's options write this one under its name; the type itself if there is none.
    /// </summary>
    public static Type NamingBaseOf(Type type) => TypeShape.Lineage(type).Concat(type.GetInterfaces())
        .Where(LibraryOptions.AreDeclaredFor)
        .LastOrDefault(each => NamesAsSubtype(LibraryOptions.ContractOf(each), type)) ?? type;

    public override bool CanConvert(Type typeToConvert) => LibraryOptions.AreDeclaredFor(typeToConvert);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        JsonTypeInfo contract = LibraryOptions.ContractOf(typeToConvert);
        JsonTypeInfo writing = NamesSubtypes ? LibraryOptions.ContractOf(NamingBaseOf(typeToConvert)) : contract;
        return (JsonConverter)Activator.CreateInstance(
            typeof(Converter<>).MakeGenericType(typeToConvert), contract, writing)!;
    }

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

    private static bool NamesAsSubtype(JsonTypeInfo contract, Type type) =>
        contract.PolymorphismOptions?.DerivedTypes.Any(
            each => each.DerivedType == type && each.TypeDiscriminator is not null) == true;

    private static void HideSubtypes(JsonTypeInfo info)
    {
        if (Convert(info))
        {
            info.PolymorphismOptions = null;
        }
    }

    private sealed class Converter<T>(JsonTypeInfo<T> contract, JsonTypeInfo writing) : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize(ref reader, contract);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            if (writing is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null }
                && value!.GetType() != typeof(T))
            {
                throw new NotSupportedException($"Its options would write a {value.GetType().Name} as a plain {typeof(T).Name}.");
            }

            var json = new ArrayBufferWriter<byte>();
            using (var relaxed = new Utf8JsonWriter(json, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            {
                JsonSerializer.Serialize(relaxed, value, writing);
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
