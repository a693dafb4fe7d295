using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace ActorPhysics.Serialization.Json;

/// <summary>The serializer's options for payloads and states. Users know them as <c>JsonPayload</c>.</summary>
public static class PayloadOptions
{
    internal const string HashOrderProblem = "whose order differs between replicas. Use a sorted collection, a list or an array.";

    private const int StrictDepth = 32;
    private const int LenientDepth = 64;

    private static readonly Type[] HashOrdered =
    [
        typeof(Dictionary<,>), typeof(IDictionary<,>), typeof(IReadOnlyDictionary<,>), typeof(ConcurrentDictionary<,>),
        typeof(ImmutableDictionary<,>), typeof(IImmutableDictionary<,>), typeof(FrozenDictionary<,>),
        typeof(HashSet<>), typeof(ISet<>), typeof(IReadOnlySet<>), typeof(ImmutableHashSet<>), typeof(IImmutableSet<>), typeof(FrozenSet<>),
    ];

    public static JsonSerializerOptions Strict { get; } = Seal(new JsonSerializerOptions(JsonSerializerOptions.Strict), StrictDepth);
    public static JsonSerializerOptions Lenient { get; } = Seal(new JsonSerializerOptions(), LenientDepth);

    /// <summary>The same two, with enums by name. They allow hashed collections: one process writes an entity's bytes for all replicas.</summary>
    public static (JsonSerializerOptions Strict, JsonSerializerOptions Lenient) ForEntities { get; } = (
        OfEntities(JsonSerializerOptions.Strict, StrictDepth),
        OfEntities(new JsonSerializerOptions(), LenientDepth));

    internal static bool AllowsHashOrder(JsonSerializerOptions options) => options == ForEntities.Strict || options == ForEntities.Lenient;

    /// <summary>Walks everything that a value of the type may hold.</summary>
    /// <exception cref="NotSupportedException">Names the first hash-ordered collection and what to use instead.</exception>
    public static void RequireOrdered(Type type, JsonSerializerOptions options) => Walk(type, type.Name, options, []);

    private static void Walk(Type type, string path, JsonSerializerOptions options, HashSet<Type> seen)
    {
        if (!seen.Add(type))
        {
            return;
        }

        if (IsHashOrdered(type) && !AllowsHashOrder(options))
        {
            throw new NotSupportedException($"{path} is a {type.Name}, {HashOrderProblem}");
        }

        JsonTypeInfo info = ContractOf(type, path, options);
        if (AllowsHashOrder(options))
        {
            LibraryConverters.RequireDeclaredInTime(info);
        }

        foreach (JsonPropertyInfo property in info.Properties.Where(property => property.Get is not null || property.Set is not null))
        {
            Walk(property.PropertyType, $"{path}.{property.Name}", options, seen);
        }

        foreach (Type? part in (ReadOnlySpan<Type?>)[info.KeyType, info.ElementType])
        {
            if (part is not null)
            {
                Walk(part, $"{path}[]", options, seen);
            }
        }

        foreach (JsonDerivedType derived in info.PolymorphismOptions?.DerivedTypes ?? [])
        {
            Walk(derived.DerivedType, derived.DerivedType.Name, options, seen);
        }
    }

    private static JsonTypeInfo ContractOf(Type type, string path, JsonSerializerOptions options)
    {
        try
        {
            return options.GetTypeInfo(type);
        }
        catch (InvalidOperationException fault)
        {
            string member = type.GetProperties().FirstOrDefault(each => fault.Message.Contains($"'{each.PropertyType}'", StringComparison.Ordinal)) is { } named
                ? $"{path}.{named.Name}" : path;
            throw new NotSupportedException($"{member} cannot be JSON. {TypeRules.Remedy} ({fault.Message})", fault);
        }
    }

    internal static bool IsHashOrdered(Type type)
    {
        for (Type? current = type; current is not null; current = current.BaseType)
        {
            if (current.IsGenericType && HashOrdered.Contains(current.GetGenericTypeDefinition()))
            {
                return true;
            }
        }

        return false;
    }

    private static JsonSerializerOptions OfEntities(JsonSerializerOptions basis, int maxDepth) =>
        Seal(new(basis) { Converters = { new LibraryConverters(), new EnumsByName() } }, maxDepth, LibraryConverters.NewResolver());

    private static JsonSerializerOptions Seal(JsonSerializerOptions options, int maxDepth, IJsonTypeInfoResolver? resolver = null)
    {
        options.MaxDepth = maxDepth;
        options.PropertyNamingPolicy = JsonNamingPolicy.CamelCase;
        options.TypeInfoResolver = resolver ?? new DefaultJsonTypeInfoResolver();
        options.MakeReadOnly();
        return options;
    }
}
