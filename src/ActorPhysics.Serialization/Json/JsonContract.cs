using System.Collections;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Json.Members;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Json;

/// <summary>The serializer options for each <see cref="JsonForm"/>, derived from the user's options.</summary>
internal sealed class JsonContract
{
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonContract> ByOptions = [];

    private readonly ConcurrentDictionary<Type, TypeShape> _shapes = new();
    private readonly ConcurrentDictionary<(Type Type, JsonForm Form), Layout> _layouts = new();
    private readonly JsonSerializerOptions _plain;

    // A source-generated resolver does not know the types of private fields.
    private readonly JsonSerializerOptions _reflecting;
    private readonly JsonSerializerOptions _values;
    private readonly JsonSerializerOptions _fields;

    private JsonContract(JsonSerializerOptions plain)
    {
        _plain = plain;
        _reflecting = plain.TypeInfoResolver switch
        {
            ContextResolver when ContextResolver.HasReflection => new(plain) { TypeInfoResolver = new DefaultJsonTypeInfoResolver() },
            ContextResolver or DefaultJsonTypeInfoResolver => plain,
            var own => new(plain) { TypeInfoResolver = JsonTypeInfoResolver.Combine(own, new DefaultJsonTypeInfoResolver()) },
        };
        _reflecting.MakeReadOnly();
        _values = Extended(JsonForm.Values);
        _fields = Extended(JsonForm.Fields);
        Guarded = new JsonSerializerOptions(plain) { TypeInfoResolver = plain.TypeInfoResolver!.WithAddedModifier(RejectSubclasses) };
        Inferring = new JsonSerializerOptions(_reflecting) { Converters = { new Factory(this, onlyComparers: true) } };
        Recovering = new JsonSerializerOptions(Inferring)
        {
            TypeInfoResolver = Inferring.TypeInfoResolver!.WithAddedModifier(info => PlainSnapshots.AddSetters(info, ShapeOf(info.Type))),
        };
    }

    /// <summary>Writes the plain form, but throws on an undeclared subclass.</summary>
    public JsonSerializerOptions Guarded { get; }

    /// <summary>Reads the plain form of a state and infers its comparers.</summary>
    public JsonSerializerOptions Inferring { get; }

    /// <summary>See <see cref="PlainSnapshots"/>.</summary>
    public JsonSerializerOptions Recovering { get; }

    public bool AllowsHashOrder => PayloadOptions.AllowsHashOrder(_plain);

    public static JsonContract Of(JsonSerializerOptions options) => ByOptions.GetValue(options, static plain => new JsonContract(plain));

    public JsonSerializerOptions OptionsOf(JsonForm form) => form switch { JsonForm.Values => _values, JsonForm.Fields => _fields, _ => _plain };

    /// <summary>A nullable value type has the shape of its value.</summary>
    public TypeShape ShapeOf(Type type) => _shapes.GetOrAdd(type, static (type, self) =>
        Nullable.GetUnderlyingType(type) is { } inner && !self._plain.Converters.Any(each => each.CanConvert(type))
            ? self.ShapeOf(inner)
            : new TypeShape(type, self._reflecting), this);

    public Layout LayoutOf(Type type, JsonForm form) =>
        _layouts.GetOrAdd((ShapeOf(type).Type, form), static (key, self) => new Layout(self, self.ShapeOf(key.Type), key.Form), this);

    private static void RejectSubclasses(JsonTypeInfo info)
    {
        if (!info.Type.IsSealed && (info.Kind == JsonTypeInfoKind.Object || (info.Kind == JsonTypeInfoKind.Enumerable && info.Type.IsClass)))
        {
            info.OnSerializing += value =>
            {
                if (value.GetType() != info.Type)
                {
                    throw new NotSupportedException($"{value.GetType().Name} is not a declared subtype of {info.Type.Name}.");
                }
            };
        }
    }

    private JsonSerializerOptions Extended(JsonForm form) => new(_reflecting)
    {
        TypeInfoResolver = _reflecting.TypeInfoResolver!.WithAddedModifier(info => ObjectContracts.Extend(info, this, form)),
        NumberHandling = _plain.NumberHandling | JsonNumberHandling.AllowNamedFloatingPointLiterals,
        ReferenceHandler = null,
        Converters = { new Factory(this, onlyComparers: false) },
    };

    private sealed class Factory(JsonContract contract, bool onlyComparers) : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) => CanCreate(typeToConvert) && (onlyComparers
            ? CollectionKind.Of(typeToConvert) is { HasComparer: true } && contract.ShapeOf(typeToConvert).Info?.Kind != JsonTypeInfoKind.Object
            : ScalarConverters.For(typeToConvert) is not null || typeToConvert.IsVariableBoundArray || CollectionKind.Of(typeToConvert) is not null);

        public override JsonConverter? CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            ScalarConverters.For(typeToConvert) ?? (JsonConverter?)(CollectionKind.Of(typeToConvert) is { } kind
                ? ConverterOf(kind)
                : Activator.CreateInstance(typeof(GridConverter<,>).MakeGenericType(typeToConvert, typeToConvert.GetElementType()!)));

        /// <summary>Native AOT leaves other collections to the serializer. A value that needs more does not read back, and is refused.</summary>
        private static bool CanCreate(Type type) => RuntimeFeature.IsDynamicCodeSupported || ScalarConverters.For(type) is not null
            || (CollectionKind.Of(type) is { HasComparer: true } kind && kind.KeyType == typeof(string) && !PayloadOptions.IsHashOrdered(type));

        private object? ConverterOf(CollectionKind kind) => RuntimeFeature.IsDynamicCodeSupported
            ? Activator.CreateInstance(typeof(CollectionConverter<,>).MakeGenericType(kind.Type, kind.KeyType), kind, contract._reflecting)
            : new CollectionConverter<IEnumerable, string>(kind, contract._reflecting);
    }
}
