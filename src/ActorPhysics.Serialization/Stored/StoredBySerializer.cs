using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>
/// A rarer type, such as a user's collection class, a grid or a <c>BigInteger</c>. The checked JSON of machines writes it, and hands the objects
/// inside it back to <see cref="StoredObject"/>.
/// </summary>
internal sealed class StoredBySerializer(StoredTypes types, Type type, JsonNumberHandling numbers) : StoredType
{
    // The serializer passes no state to a converter.
    [ThreadStatic]
    private static DocumentPosition? _position;

    private JsonSerializerOptions Plain => field ??= OptionsOf(JsonForm.Plain);

    private JsonSerializerOptions Extended => field ??= OptionsOf(JsonForm.Fields);

    public override void Write(Utf8JsonWriter writer, object? value, WriteContext context)
    {
        if (value is null || ArrivesAsJson(context))
        {
            JsonSerializer.Serialize(writer, value, types.ConverterOptions);
            return;
        }

        context.IsExtended = true;
        context.NeedsCheck = true;
        using var document = new DocumentContext(new JsonTrailer(JsonForm.Fields, context.StringOrder));
        using var scope = new PositionScope(context);
        JsonSerializer.Serialize(writer, value, type, Extended);
    }

    public override object? Read(ref Utf8JsonReader reader, ReadContext context)
    {
        using var document = new DocumentContext(context.Trailer);
        using var scope = new PositionScope(context);
        return JsonSerializer.Deserialize(ref reader, type, context.IsPlain ? Plain : Extended);
    }

    /// <summary>A transaction's request or result may be of type <see cref="object"/>.</summary>
    private bool ArrivesAsJson(WriteContext context) =>
        type == typeof(object) && context.Role != JsonRole.State && context.Member is not { IsSettable: false };

    private JsonSerializerOptions OptionsOf(JsonForm form)
    {
        var options = new JsonSerializerOptions(types.Contract.OptionsOf(form));
        options.NumberHandling |= numbers;
        options.Converters.Insert(0, new ObjectConverters(types));

        // The serializer refuses a converter for a type that has subtypes.
        options.TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(static info =>
            info.PolymorphismOptions = info.Kind == JsonTypeInfoKind.None ? null : info.PolymorphismOptions);
        return options;
    }

    private readonly struct PositionScope : IDisposable
    {
        private readonly DocumentPosition? _outer = _position;

        public PositionScope(DocumentPosition position) => _position = position;

        public void Dispose() => _position = _outer;
    }

    private sealed class ObjectConverters(StoredTypes types) : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) => types.Of(typeToConvert) is StoredObject;

        public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            (JsonConverter)Activator.CreateInstance(typeof(ObjectConverter<>).MakeGenericType(typeToConvert), types.Of(typeToConvert))!;
    }

    private sealed class ObjectConverter<T>(StoredType stored) : JsonConverter<T>
    {
        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            var context = (WriteContext)_position!;
            context.Enter(member: null);
            stored.Write(writer, value, context);
            context.Leave();
        }

        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var context = (ReadContext)_position!;
            context.Enter(member: null);
            var value = (T?)stored.Read(ref reader, context);
            context.Leave();
            return value;
        }
    }
}
