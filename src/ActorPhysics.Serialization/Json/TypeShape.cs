using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using ActorPhysics.Serialization.Inspection;

namespace ActorPhysics.Serialization.Json;

internal enum ShapeKind
{
    Unsupported,

    /// <summary>A single value that the serializer knows.</summary>
    Scalar,

    /// <summary>A single value that only <see cref="ScalarConverters"/> knows.</summary>
    Text,

    /// <summary>The user's converter decides what is stored.</summary>
    Converted,

    /// <summary>The type <see cref="object"/>.</summary>
    Box,

    /// <summary>A collection with a <see cref="CollectionKind"/>.</summary>
    Collection,

    /// <summary>Any other collection.</summary>
    Enumerable,
    Object,
}

/// <summary>What a type holds, and how much of it plain JSON restores.</summary>
public sealed class TypeShape
{
    public const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    internal TypeShape(Type type, JsonSerializerOptions options)
    {
        EditedTypes.OfProcess?.Watch(type);
        Type = type;
        Info = InfoOf(type, options);
        Kind = Classify();
        Collection = Lineage(type).Select(CollectionKind.Of).FirstOrDefault(kind => kind is not null);
        ElementType = type.GetElementType() ?? Info?.ElementType;
        IsConstructible = Info?.CreateObject is not null || (Info?.ConstructorAttributeProvider is ConstructorInfo constructor
            && constructor.GetParameters().Length == Info.Properties.Count(property => property.AssociatedParameter is { IsMemberInitializer: false }));
        FieldShape[] all = Kind is ShapeKind.Object or ShapeKind.Enumerable
            ? [.. Lineage(type).SelectMany(owner => owner.GetFields(Declared).OrderBy(each => ContextRules.IsNative ? 0 : each.MetadataToken)).Select(each => new FieldShape(each, this))]
            : [];
        Ignored = [.. all.Where(each => each.IsIgnored)];
        Fields = [.. all.Where(each => !each.IsIgnored && (Kind == ShapeKind.Object || each.IsBesideItems))];
        bool comparesByReference = Kind == ShapeKind.Object && !type.IsInterface && (type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType ?? typeof(object)) == typeof(object);
        FieldInfo[] constants = [.. type.GetFields(BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic).Where(each => each.FieldType == type)];
        Singletons = comparesByReference && !IsConstructible ? constants : [];
        HasIdentity = !type.IsValueType && Fields.Any(each => !each.Field.IsInitOnly || (comparesByReference && constants.Length == 0));
        CacheFillers = !IsBaseLibrary(type) && Fields.Any(each => !each.IsRestored && !each.Field.IsPublic)
            ? [.. Info!.Properties.Select(property => property.Get).OfType<Func<object, object?>>()]
            : [];
    }

    internal Type Type { get; }
    internal ShapeKind Kind { get; }

    /// <summary>The plain contract; null if the serializer rejects the type.</summary>
    internal JsonTypeInfo? Info { get; }

    /// <summary>The known collection that the type is or derives from.</summary>
    internal CollectionKind? Collection { get; }
    internal Type? ElementType { get; }
    internal FieldShape[] Fields { get; }
    internal FieldShape[] Ignored { get; }

    /// <summary>Whether the serializer has a constructor that it can call.</summary>
    internal bool IsConstructible { get; }

    /// <summary>Whether it matters that two references lead to the same instance.</summary>
    internal bool HasIdentity { get; }

    /// <summary>The static instances of a class that is used like an enum. A copy of one is not equal to it.</summary>
    internal FieldInfo[] Singletons { get; }

    /// <summary>Getters that writing calls and that may fill a private cache.</summary>
    internal Func<object, object?>[] CacheFillers { get; }

    internal IEnumerable<Type> DerivedTypes => Info?.PolymorphismOptions?.DerivedTypes.Select(derived => derived.DerivedType) ?? [];

    internal IEnumerable<Type> ItemTypes =>
        new[] { Collection?.KeyType ?? Info?.KeyType, Collection is null ? ElementType : Collection.ValueType }.OfType<Type>();

    public static bool IsBaseLibrary(Type type) => type.Namespace is { } space && (space == "System" || space.StartsWith("System.", StringComparison.Ordinal));

    public static string NameOf(Type type) =>
        type.IsGenericType ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>" : type.Name;

    /// <summary>As in the source: without the decoration of a property's or a parameter's field.</summary>
    internal static string NameOf(FieldInfo field) =>
        field.Name.StartsWith('<') ? field.Name[1..field.Name.IndexOf('>', StringComparison.Ordinal)] : field.Name;

    public static string PathOf(FieldInfo field) => $"{NameOf(field.DeclaringType!)}.{NameOf(field)}";

    internal static object? DefaultOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null ? RuntimeHelpers.GetUninitializedObject(type) : null;

    public static IEnumerable<Type> Lineage(Type type)
    {
        for (Type? current = type; current is not null; current = current.BaseType)
        {
            yield return current;
        }
    }

    internal bool Restores(JsonPropertyInfo property) =>
        property.Get is not null && (property.Set is not null || (IsConstructible && property.AssociatedParameter is not null));

    private static JsonTypeInfo? InfoOf(Type type, JsonSerializerOptions options)
    {
        try
        {
            return options.GetTypeInfo(type);
        }
        catch (Exception fault) when (fault is InvalidOperationException or NotSupportedException or ArgumentException)
        {
            return null;
        }
    }

    private ShapeKind Classify() => Info switch
    {
        not null when Info.Converter.GetType().Assembly != typeof(JsonConverter).Assembly => ShapeKind.Converted,
        _ when Type == typeof(object) => ShapeKind.Box,
        _ when ScalarConverters.IsSimple(Type) => ShapeKind.Scalar,
        _ when ScalarConverters.For(Type) is not null => ShapeKind.Text,
        _ when CollectionKind.Of(Type) is not null => ShapeKind.Collection,
        _ when Type.IsVariableBoundArray => ShapeKind.Enumerable,
        _ when Type.IsAssignableTo(typeof(Delegate)) || Type.IsAssignableTo(typeof(MemberInfo)) || Type.IsPrimitive => ShapeKind.Unsupported,
        _ when Type.IsDefined(typeof(InlineArrayAttribute)) || Type.IsDefined(typeof(UnsafeValueTypeAttribute)) => ShapeKind.Unsupported,
        null => ShapeKind.Unsupported,
        { Kind: JsonTypeInfoKind.None } => ShapeKind.Scalar,
        { Kind: JsonTypeInfoKind.Object } => ShapeKind.Object,
        _ => ShapeKind.Enumerable,
    };
}
