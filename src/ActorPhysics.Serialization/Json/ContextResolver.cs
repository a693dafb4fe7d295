using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Serialization.Json;

/// <summary>A user's generated JSON metadata under the options of <see cref="PayloadOptions"/>. It writes and reads what reflection does.</summary>
public sealed class ContextResolver : IJsonTypeInfoResolver
{
    private static readonly ConditionalWeakTable<IJsonTypeInfoResolver, ContextResolver> Known = [];

    private readonly IJsonTypeInfoResolver _context;

    private ContextResolver(IJsonTypeInfoResolver context)
    {
        _context = context;
        Strict = new JsonSerializerOptions(PayloadOptions.Strict) { TypeInfoResolver = this };
        Lenient = new JsonSerializerOptions(PayloadOptions.Lenient) { TypeInfoResolver = this };
        Strict.MakeReadOnly();
        Lenient.MakeReadOnly();
    }

    /// <summary>Whether the serializer's reflection may stand in where generated metadata would behave differently.</summary>
    internal static bool HasReflection => RuntimeFeature.IsDynamicCodeSupported && JsonSerializer.IsReflectionEnabledByDefault;

    public JsonSerializerOptions Strict { get; }
    public JsonSerializerOptions Lenient { get; }
    internal Type ContextType => _context.GetType();

    public static ContextResolver Of(IJsonTypeInfoResolver context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return Known.GetValue(context, static each => new ContextResolver(each));
    }

    /// <summary>The resolver for a payload. Users do not list the empty query and answer of a machine without queries.</summary>
    public ContextResolver For<T>() =>
        typeof(T) is { Namespace: "ActorPhysics.Actors.StateMachines", Name: "NoQuery" or "NoAnswer" } ? Of(EmptyStruct<T>.Instance) : this;

    internal bool Lists(Type type) => Generated(type, Lenient) is not null;

    /// <summary>Whether the context writes by name an enum that reflection writes by number.</summary>
    internal bool Renames(Type type) => type.IsEnum && !type.IsDefined(typeof(JsonConverterAttribute))
        && ContextType.GetCustomAttribute<JsonSourceGenerationOptionsAttribute>() is { UseStringEnumConverter: true };

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        JsonTypeInfo? info = Generated(type, options);
        if (HasReflection)
        {
            JsonTypeInfo? reflected = PayloadOptions.Lenient.TypeInfoResolver!.GetTypeInfo(type, options);
            return info is not null && reflected is not null && !Renames(type) && BehavesAlike(info, reflected) ? info : reflected;
        }

        foreach (JsonPropertyInfo property in info?.Properties ?? [])
        {
            // Code that was generated before .NET 11 overwrites the initial value of an init-only property that a
            // document lacks.
            property.IsRequired |= property.AssociatedParameter is { IsMemberInitializer: true } && HasInitialValue(info!, property);
        }

        return info;
    }

    private JsonTypeInfo? Generated(Type type, JsonSerializerOptions options) =>
        _context.GetTypeInfo(type, options) ?? ((IJsonTypeInfoResolver)NotationContext.Default).GetTypeInfo(type, options);

    /// <summary>Generated code cannot reach private members, and sets init-only properties in another way.</summary>
    private static bool BehavesAlike(JsonTypeInfo generated, JsonTypeInfo reflected)
    {
        bool isAlike = false;
        _ = RoundTrip.Attempt(() => isAlike = generated.Converter.GetType().Assembly == reflected.Converter.GetType().Assembly
            && generated.CreateObject is null == reflected.CreateObject is null
            && generated.Properties.Select(Traits).SequenceEqual(reflected.Properties.Select(Traits)));
        return isAlike;

        static object Traits(JsonPropertyInfo each) =>
            (each.Name, each.Get is null, each.Set is null, each.IsGetNullable, each.IsSetNullable, each.IsRequired, each.AssociatedParameter?.Position, each.CustomConverter?.GetType());
    }

    /// <summary>True also if no instance can be made to find out.</summary>
    private static bool HasInitialValue(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        object? initial = null;
        return RoundTrip.Attempt(() => initial = property.Get!(owner.ConstructorAttributeProvider is ConstructorInfo constructor
                ? constructor.Invoke(new object?[constructor.GetParameters().Length])
                : Activator.CreateInstance(owner.Type)!)) is not null
            || (initial is not null && !(initial.GetType() == property.PropertyType && initial is ValueType && initial.Equals(RuntimeHelpers.GetUninitializedObject(property.PropertyType))));
    }

    private sealed class EmptyStruct<T> : IJsonTypeInfoResolver
    {
        public static EmptyStruct<T> Instance { get; } = new();

        public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) => type != typeof(T) ? null
#pragma warning disable CS8714 // T is a struct.
            : JsonMetadataServices.CreateObjectInfo(options, new JsonObjectInfoValues<T> { ObjectCreator = () => default!, PropertyMetadataInitializer = _ => [] });
#pragma warning restore CS8714
    }
}

/// <summary>The types that the notations of <see cref="JsonForm.Values"/> add to a document.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(int))]
[JsonSerializable(typeof(ushort[]))]
[JsonSerializable(typeof(IEnumerable<ushort>))]
internal sealed partial class NotationContext : JsonSerializerContext;
