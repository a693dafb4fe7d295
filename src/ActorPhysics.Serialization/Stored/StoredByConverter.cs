using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>A value that a converter of the user's writes and reads.</summary>
internal sealed class StoredByConverter : StoredType
{
    private readonly JsonTypeInfo _info;
    private readonly Lazy<JsonTypeInfo> _withFields;

    // The default of a struct whose converter rejects it, such as an id that was never set. It is stored as null.
    private readonly object? _unset;

    /// <param name="converter">Null if the type names its own.</param>
    public StoredByConverter(StoredTypes types, Type type, JsonConverter? converter)
    {
        _info = InfoOf(type, converter, types.ConverterOptions);
        _withFields = new(() => InfoOf(type, converter, types.Contract.OptionsOf(JsonForm.Fields)));
        if (type.IsValueType && Nullable.GetUnderlyingType(type) is null)
        {
            object zero = RuntimeHelpers.GetUninitializedObject(type);
            _unset = RoundTrip.Attempt(() => JsonSerializer.Deserialize(BytesOf(zero, _info), _info)) is null ? null : zero;
        }
    }

    /// <summary>What a converter gets. An object that it hands back to the serializer keeps its fields and private setters too.</summary>
    public static JsonSerializerOptions OptionsFor(StoredTypes types)
    {
        IJsonTypeInfoResolver resolver = types.Options.TypeInfoResolver!.WithAddedModifier(info => AddFields(info, types.Contract));
        var options = new JsonSerializerOptions(types.Options) { TypeInfoResolver = resolver };
        options.MakeReadOnly();
        return options;
    }

    public override void Write(Utf8JsonWriter writer, object? value, WriteContext context)
    {
        if (_unset is not null && RuntimeHelpers.Equals(value, _unset))
        {
            writer.WriteNullValue();
            return;
        }

        if (value is not null && NeedsExtension(value))
        {
            context.IsExtended = true;
            using var document = new DocumentContext(new JsonTrailer(JsonForm.Fields, context.StringOrder));
            JsonSerializer.Serialize(writer, value, _withFields.Value);
        }
        else
        {
            JsonSerializer.Serialize(writer, value, _info);
        }

        if (value is not null)
        {
            context.Converted.Add((this, value, context.Member));
        }
    }

    public override object? Read(ref Utf8JsonReader reader, ReadContext context)
    {
        if (_unset is not null && reader.TokenType == JsonTokenType.Null)
        {
            return _unset;
        }

        Utf8JsonReader start = reader;
        try
        {
            object? value = JsonSerializer.Deserialize(ref reader, _info);
            bool isPlainScalar = context.IsPlain && start.TokenType is not (JsonTokenType.StartArray or JsonTokenType.StartObject);
            if (isPlainScalar || value is null || !NeedsExtension(value))
            {
                return value;
            }
        }
        catch (Exception fault) when (!context.IsPlain && fault is JsonException or NotSupportedException)
        {
            // Release 0.3.0 gave converters the options of the document's form.
        }

        using var document = new DocumentContext(context.Trailer);
        reader = start;
        return JsonSerializer.Deserialize(ref reader, _withFields.Value);
    }

    /// <summary>A converter may leave out what it likes, but it must read all that it wrote.</summary>
    public void RequireReadsBack(object value)
    {
        if (!ReadsBack(value, _info, out Exception? fault) && !NeedsExtension(value))
        {
            ExceptionDispatchInfo.Throw(fault ?? new NotSupportedException("Its converter reads another value than it wrote."));
        }
    }

    private static bool ReadsBack(object value, JsonTypeInfo info, out Exception? fault)
    {
        bool isAlike = false;
        fault = RoundTrip.Attempt(() =>
        {
            byte[] written = BytesOf(value, info);
            object? copy = JsonSerializer.Deserialize(written, info);

            // One that encrypts never writes the same bytes twice.
            isAlike = written.SequenceEqual(BytesOf(copy, info)) || value.Equals(copy) || !written.SequenceEqual(BytesOf(value, info));
        });
        return isAlike;
    }

    private static byte[] BytesOf(object? value, JsonTypeInfo info) => JsonSerializer.SerializeToUtf8Bytes(value, info);

    private static JsonTypeInfo InfoOf(Type type, JsonConverter? converter, JsonSerializerOptions options)
    {
        options.MakeReadOnly();
        if (converter is null)
        {
            return options.GetTypeInfo(type);
        }

        converter = converter is JsonConverterFactory factory ? factory.CreateConverter(type, options) : converter;
        return (JsonTypeInfo)typeof(JsonMetadataServices).GetMethod(nameof(JsonMetadataServices.CreateValueInfo))!
            .MakeGenericMethod(type).Invoke(null, [options, converter])!;
    }

    private static void AddFields(JsonTypeInfo info, JsonContract contract)
    {
        if (info.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(info.Type) is not null)
        {
            return;
        }

        foreach (FieldShape field in contract.ShapeOf(info.Type).Fields.Where(each => !each.IsRestored && !each.IsRuntimeDetail))
        {
            if (contract.ProblemOf(field.Field.FieldType) is not null)
            {
                continue;
            }

            if (info.Properties.FirstOrDefault(each => each.Name == field.Property?.Name) is { } getOnly)
            {
                getOnly.Set = field.Field.SetValue;
            }
            else if (field.IsVisible || !MayLeadBack(field, contract))
            {
                info.Properties.Add(ObjectContracts.PropertyFor(field, info, accessors: []));
            }
        }
    }

    /// <summary>A private reference to a parent would close a cycle.</summary>
    private static bool MayLeadBack(FieldShape field, JsonContract contract) =>
        contract.LayoutOf(field.Field.FieldType, JsonForm.Fields).Reach.Any(each => each.Shape.Type == field.Field.DeclaringType);

    /// <summary>Whether the converter hands the serializer something that plain JSON does not restore, such as a stack or a map by objects.</summary>
    private bool NeedsExtension(object value)
    {
        if (LibraryConverters.Convert(_info))
        {
            return false;
        }

        // Plain JSON misreads only arrays in silence, so most values need no reading back here.
        bool hasArray = true;
        _ = RoundTrip.Attempt(() => hasArray = BytesOf(value, _info).Contains((byte)'['));
        return hasArray && !ReadsBack(value, _info, out _) && ReadsBackExtended(value);
    }

    private bool ReadsBackExtended(object value)
    {
        using var document = new DocumentContext(new JsonTrailer(JsonForm.Fields, 0));
        return ReadsBack(value, _withFields.Value, out _);
    }
}
