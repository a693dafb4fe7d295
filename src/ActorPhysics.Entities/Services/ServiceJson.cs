using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization;

namespace ActorPhysics.Entities.Services;

/// <summary>The JSON of other systems. It is read by System.Text.Json, which is kept from dropping or inventing a value. Thread-safe.</summary>
internal sealed class ServiceJson(JsonSerializerOptions options)
{
    private readonly JsonSerializerOptions _reading = new(options)
    {
        AllowDuplicateProperties = false,
        AllowOutOfOrderMetadataProperties = true,
        RespectNullableAnnotations = true,
        TypeInfoResolver = (options.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(AddHiddenSetters),
    };

    public static ServiceJson Default { get; } = new(new(JsonSerializerOptions.Web) { IncludeFields = true, Converters = { new EnumsByName() } });

    public JsonSerializerOptions Options => options;

    /// <summary>Whether an empty response says all that the type can hold.</summary>
    public bool NeedsNoData(Type reply) =>
        reply == typeof(string) || reply == typeof(object) || _reading.GetTypeInfo(reply) is { Kind: JsonTypeInfoKind.Object, Properties.Count: 0 };

    /// <param name="declared">Says which items of a collection may be null. Without it, all may.</param>
    /// <exception cref="JsonException">The value would say something else than the JSON does. The type's own code may throw anything.</exception>
    public object? ReadWhole(ReadOnlySpan<byte> json, Type type, NullabilityInfo? declared)
    {
        JsonElement root = JsonSerializer.Deserialize<JsonElement>(json, _reading);
        object? value = root.Deserialize(type, _reading);
        new ReplyCheck(_reading).Require(root, type, declared, "$");
        return value;
    }

    /// <summary>Null unless the JSON can be read whole.</summary>
    public object? TryRead(ReadOnlySpan<byte> json, Type type)
    {
        try
        {
            return ReadWhole(json, type, declared: null);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>System.Text.Json writes a public member without a public setter, and then skips it when it reads.</summary>
    private static void AddHiddenSetters(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties.Where(each => each is { Get: not null, Set: null }))
        {
            if ((property.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling) == JsonObjectCreationHandling.Populate)
            {
                continue;
            }

            property.Set = property.AttributeProvider switch
            {
                PropertyInfo { SetMethod: not null } settable => settable.SetValue,
                PropertyInfo auto when BackingFieldOf(auto) is { } field => field.SetValue,
                FieldInfo field => field.SetValue,
                _ => null,
            };
            property.IsSetNullable = property.AssociatedParameter?.IsNullable ?? property.IsGetNullable;
        }
    }

    private static FieldInfo? BackingFieldOf(PropertyInfo property) =>
        property.DeclaringType?.GetField($"<{property.Name}>k__BackingField", BindingFlags.Instance | BindingFlags.NonPublic);
}
