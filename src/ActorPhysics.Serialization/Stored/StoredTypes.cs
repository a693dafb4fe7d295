using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Json.Members;
using ActorPhysics.Serialization.Upgrade;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Chooses how each type is stored. The choice never depends on a value. Thread-safe.</summary>
internal sealed class StoredTypes(JsonSerializerOptions options)
{
    private readonly ConcurrentDictionary<Type, StoredType> _known = new();

    public static StoredTypes Strict { get; } = new(PayloadOptions.ForEntities.Strict);

    public static StoredTypes Lenient { get; } = new(PayloadOptions.ForEntities.Lenient);

    public JsonSerializerOptions Options => options;

    public JsonContract Contract { get; } = JsonContract.Of(options);

    public JsonSerializerOptions ConverterOptions => field ??= StoredByConverter.OptionsFor(this);

    public PlainDocuments PlainDocuments => field ??= new PlainDocuments(this);

    public StoredType Of(Type type) => _known.GetOrAdd(type, static (type, self) => self.Describe(type), this);

    /// <summary>As <see cref="Of(Type)"/>, under the attributes of a member and its owner.</summary>
    public StoredType Of(JsonMember member, Layout owner) =>
        member.Contract.CustomConverter is { } converter ? WithConverter(member.Type, converter) : Of(member.Type, NumbersOf(member, owner));

    public StoredType Of(Type type, JsonNumberHandling? numbers) =>
        numbers is not null && HoldsNumbers(Contract.ShapeOf(type)) ? new StoredBySerializer(this, type, numbers.Value) : Of(type);

    public static JsonNumberHandling? NumbersOf(JsonMember member, Layout owner) =>
        member.Declaration!.GetCustomAttribute<JsonNumberHandlingAttribute>()?.Handling ?? owner.Info!.NumberHandling;

    private static bool HoldsNumbers(TypeShape shape)
    {
        Type item = shape.ItemTypes.LastOrDefault(shape.Type);
        return (Nullable.GetUnderlyingType(item) ?? item).GetInterface("INumber`1") is not null;
    }

    private StoredType WithConverter(Type type, JsonConverter converter) =>
        Nullable.GetUnderlyingType(type) is { } inner && !converter.CanConvert(type)
            ? new StoredNullable(WithConverter(inner, converter))
            : new StoredByConverter(this, type, converter);

    private StoredType Describe(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } inner)
        {
            return new StoredNullable(Of(inner));
        }

        Layout layout = Contract.LayoutOf(type, JsonForm.Fields);
        TypeShape shape = layout.Shape;
        return shape.Kind switch
        {
            ShapeKind.Scalar => (StoredType)Activator.CreateInstance(typeof(StoredScalar<>).MakeGenericType(type), this)!,
            ShapeKind.Converted => new StoredByConverter(this, type, converter: null),
            ShapeKind.Collection => new StoredCollection(this, shape.Collection!),
            ShapeKind.Object when layout.Info is not null && !shape.Fields.Any(each => each.IsRuntimeDetail) => new StoredObject(this, layout),
            _ => new StoredBySerializer(this, type, JsonNumberHandling.Strict),
        };
    }
}
