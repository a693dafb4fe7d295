using System.Collections;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Entities.Services;

/// <summary>The JSON of other systems. It is read by System.Text.Json, which is kept from dropping or inventing a value. Thread-safe.</summary>
internal sealed class ServiceJson(JsonSerializerOptions options)
{
    // A cycle has no innermost member.
    private const int MaxPathDepth = 8;

    private readonly JsonSerializerOptions _reading = new(Completed(options))
    {
        AllowDuplicateProperties = false,
        AllowOutOfOrderMetadataProperties = true,
        RespectNullableAnnotations = true,
        TypeInfoResolver = (options.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(AddHiddenSetters),
    };

    public static ServiceJson Default { get; } = new(new(JsonSerializerOptions.Web)
    {
        IncludeFields = true,
        Converters = { new LibraryConverters(), new EnumsByName() },
        TypeInfoResolver = LibraryConverters.NewResolver(),
    });

    public JsonSerializerOptions Options { get; } = Completed(options);

    public HalfPairs HalfPairs => field ??= new HalfPairs(Options);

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

    /// <summary>The path of the member for which writing has failed, such as <c>.lines[].price</c>. Most exceptions do not have it.</summary>
    public string FindUnwritable(object value)
    {
        var path = new StringBuilder();
        RoundTrip.Attempt(() =>
        {
            for (int depth = 0; depth < MaxPathDepth && PartsOf(value).FirstOrDefault(IsUnwritable) is (string name, var read); depth++)
            {
                path.Append(name);
                value = read()!;
            }
        });
        return path.ToString();

        bool IsUnwritable((string Name, Func<object?> Read) part) =>
            RoundTrip.Attempt(() => JsonSerializer.SerializeToElement(part.Read(), Options)) is not null;
    }

    private IEnumerable<(string Name, Func<object?> Read)> PartsOf(object owner) => owner is IEnumerable items
        ? items.Cast<object?>().Select(item => ("[]", (Func<object?>)(() => item)))
        : Options.GetTypeInfo(owner.GetType()).Properties.Select(member => ($".{member.Name}", (Func<object?>)(() => member.Get?.Invoke(owner))));

    /// <summary>The application's own converters come first, and so win.</summary>
    private static JsonSerializerOptions Completed(JsonSerializerOptions given)
    {
        var completed = new JsonSerializerOptions(given)
        {
            TypeInfoResolver = (given.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(OmitUnsetJson),
        };
        foreach (JsonConverter converter in ServiceConverters.All)
        {
            completed.Converters.Add(converter);
        }

        return completed;
    }

    private static void OmitUnsetJson(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo property in type.Properties.Where(each => each.PropertyType == typeof(JsonElement) && each.CustomConverter is null))
        {
            // A predicate would override the options that ignore read-only members.
            if (property.Set is not null || type.Options is { IgnoreReadOnlyProperties: false, IgnoreReadOnlyFields: false })
            {
                property.ShouldSerialize ??= static (_, value) => value is not JsonElement { ValueKind: JsonValueKind.Undefined };
            }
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
