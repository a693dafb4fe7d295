using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Wire.Handshake;

namespace ActorPhysics.Akka.Machines;

/// <summary>How Hyperion writes a type: whole, as a count and its items, or as its fields in the order of their names.</summary>
internal sealed class HyperionShape
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConcurrentDictionary<Type, HyperionShape> Shapes = new();

    private readonly PropertyInfo? _comparer;
    private readonly object? _defaultComparer;

    private HyperionShape(Type type)
    {
        bool isWhole = IsWhole(type) || (type.IsSZArray && type.GetElementType()!.IsPrimitive);
        HasItems = !isWhole && IsCollection(type);
        if (HasItems)
        {
            _comparer = Array.Find(type.GetProperties(), property => property is { Name: "Comparer" or "KeyComparer", PropertyType.GenericTypeArguments.Length: 1 });
            _defaultComparer = _comparer is null ? null : DefaultOf(_comparer.PropertyType);
            bool extendsCollection = Lineage(type).Any(each => TypeShape.IsBaseLibrary(each) && each.IsAssignableTo(typeof(IEnumerable)));
            UnwrittenFields = extendsCollection ? [.. Lineage(type).Where(each => !TypeShape.IsBaseLibrary(each)).SelectMany(FieldsOf)] : [];
        }
        else if (!isWhole)
        {
            Fields = [.. Lineage(type).SelectMany(FieldsOf).OrderBy(field => field.Name, StringComparer.Ordinal)];
            Layout = NameHash.Of($"{type.Name}({string.Join(',', Fields.Select(field => IsWhole(field.FieldType) ? $"{field.FieldType.Name} {field.Name}" : field.Name))})");
        }
    }

    public bool HasItems { get; }

    public FieldInfo[] Fields { get; } = [];

    /// <summary>What a subclass adds to a collection.</summary>
    public FieldInfo[] UnwrittenFields { get; } = [];

    /// <summary>A hash of the names of the type and its fields; 0 if it has no fields to write. It is stored, so its text must not change.</summary>
    public ulong Layout { get; }

    public static HyperionShape Of(Type type) => Shapes.GetOrAdd(type, static type => new HyperionShape(type));

    /// <summary>Null if the collection tells its keys apart as one with the default comparer does.</summary>
    public object? CustomComparerOf(object collection) =>
        _comparer?.GetValue(collection) is { } comparer && !comparer.Equals(_defaultComparer) && !comparer.Equals(StringComparer.Ordinal) ? comparer : null;

    private static bool IsWhole(Type type) => type.IsPrimitive || type.IsEnum
        || type == typeof(string) || type == typeof(decimal) || type == typeof(Guid) || type == typeof(DateTime) || type == typeof(DateTimeOffset)
        || type.IsAssignableTo(typeof(MemberInfo)) || type.IsAssignableTo(typeof(Delegate)) || type.IsAssignableTo(typeof(Exception));

    /// <summary>The conditions of Hyperion's factories for collections.</summary>
    private static bool IsCollection(Type type)
    {
        if (!type.IsAssignableTo(typeof(IEnumerable)) || (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Stack<>)))
        {
            return false;
        }

        Type[] generic = Array.FindAll(type.GetInterfaces(), each => each.IsGenericType);
        Type items = Array.Find(generic, each => each.GetGenericTypeDefinition() == typeof(IEnumerable<>)) ?? typeof(IEnumerable<object>);
        ConstructorInfo[] constructors = type.GetConstructors(Instance);
        return type.IsArray || type.Namespace == "System.Collections.Immutable" || Array.Exists(generic, each => each.GetGenericTypeDefinition() == typeof(IDictionary<,>))
            || (Array.Exists(type.GetProperties(), property => property.Name == "Count" && property.PropertyType == typeof(int))
                && (Array.Exists(constructors, each => each.GetParameters() is [var only] && only.ParameterType == items)
                    || (Array.Exists(constructors, each => each.GetParameters().Length == 0) && Array.Exists(type.GetMethods(Instance), IsAdd))));
    }

    private static bool IsAdd(MethodInfo method) =>
        method.Name == "Add" && method.GetParameters().Length == 1 && (method.ReturnType == typeof(void) || method.ReturnType == typeof(bool));

    private static object? DefaultOf(Type comparer) =>
        (comparer.GetGenericTypeDefinition() == typeof(IComparer<>) ? typeof(Comparer<>) : typeof(EqualityComparer<>))
        .MakeGenericType(comparer.GenericTypeArguments).GetProperty("Default")!.GetValue(null);

    private static IEnumerable<FieldInfo> FieldsOf(Type type) => type.GetFields(Instance).Where(field =>
        !field.IsDefined(typeof(Hyperion.IgnoreAttribute)) && field.FieldType != typeof(nint) && field.FieldType != typeof(nuint) && field.Name != "_syncRoot");

    private static IEnumerable<Type> Lineage(Type type)
    {
        for (Type? current = type; current is not null; current = current.BaseType)
        {
            yield return current;
        }
    }
}
