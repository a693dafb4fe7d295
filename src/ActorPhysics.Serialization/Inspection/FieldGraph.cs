using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text;
using System.Text.Json.Serialization;
using ActorPhysics.Serialization.Code;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>How to get from an object of a state to those that it holds. Of libraries, only collections and tuples are entered.</summary>
internal sealed class FieldGraph
{
    private static readonly ConcurrentDictionary<Type, FieldGraph> ByType = new();
    private static readonly ConcurrentDictionary<Assembly, Type[]> TypesByAssembly = new();

    private readonly PropertyInfo? _count;
    private readonly PropertyInfo? _items;
    private readonly Lazy<bool> _isImmutable;

    private FieldGraph(Type type)
    {
        Type? collection = type.IsArray ? type : TypeShape.Lineage(type).FirstOrDefault(each => each.Namespace?.StartsWith("System.Collections", StringComparison.Ordinal) == true);
        _items = collection?.GetProperty("UnorderedItems");
        IsCollection = _items is not null || collection?.IsAssignableTo(typeof(IEnumerable)) == true;
        _count = IsCollection ? collection!.GetProperty("Count") ?? collection.GetProperty("Length") : null;
        IsUnordered = IsCollection && (_items is not null || collection!.Name.Contains("Set", StringComparison.Ordinal) || collection.Name.Contains("Dictionary", StringComparison.Ordinal));
        Fields = [.. TypeShape.Lineage(type).Where(IsEntered).SelectMany(each => each.GetFields(TypeShape.Declared)).Where(each => !IsDeclaredNotState(each))];
        IsMutable = type.IsAssignableTo(typeof(IRevised)) || type == typeof(StringBuilder) || type == typeof(MemoryStream)
            || (!type.IsValueType && ((IsCollection && !IsFrozen(collection!)) || Fields.Any(each => !each.IsInitOnly)));
        _isImmutable = new(() => HoldsNothingMutable(type, []));
    }

    public bool IsCollection { get; }
    public bool IsUnordered { get; }
    public FieldInfo[] Fields { get; }

    /// <summary>Whether the object itself can change, whatever it holds.</summary>
    public bool IsMutable { get; }

    /// <summary>Whether nothing can change that a variable of this type leads to.</summary>
    public bool IsDeeplyImmutable => _isImmutable.Value;

    public static FieldGraph Of(Type type) => ByType.GetOrAdd(type, static each => new FieldGraph(each));

    /// <summary>The concrete types that a variable may hold, as far as its own assembly and one other show.</summary>
    public static IEnumerable<Type> SubtypesOf(Type type, Assembly other) =>
        new[] { type.Assembly, other }.Distinct().SelectMany(TypesIn).Prepend(type).Where(each => each is { IsAbstract: false, ContainsGenericParameters: false } && each.IsAssignableTo(type)).Distinct();

    public static Type[] TypesIn(Assembly assembly) => TypesByAssembly.GetOrAdd(assembly, static each =>
    {
        try
        {
            return each.GetTypes();
        }
        catch (ReflectionTypeLoadException partly)
        {
            return [.. partly.Types.OfType<Type>()];
        }
    });

    public int CountOf(object value) => _count?.GetValue(value) as int? ?? 0;

    public IEnumerable ItemsOf(object value) => !IsCollection ? Array.Empty<object>() : (IEnumerable)(_items?.GetValue(value) ?? value);

    private static bool IsFrozen(Type type) => type.Namespace is "System.Collections.Immutable" or "System.Collections.Frozen" && type.Name != "Builder";

    private static bool IsEntered(Type type) => !LibraryCalls.IsLibrary(type)
        || (type.IsGenericType && (type.Name.Contains("Tuple`", StringComparison.Ordinal) || type.Name is "KeyValuePair`2" or "Nullable`1" or "Inbox`1" or "InboxAnswer`1"));

    private static bool IsDeclaredNotState(FieldInfo field)
    {
        PropertyInfo? backed = Array.Find(field.DeclaringType!.GetProperties(TypeShape.Declared), each => each.Name == TypeShape.NameOf(field));
        return field.FieldType.IsAssignableTo(typeof(Delegate)) || field.FieldType.IsPointer || LibraryCalls.IsDiagnostic(field.FieldType)
            || IsMarked(field) || (backed is not null && IsMarked(backed));

        static bool IsMarked(MemberInfo member) =>
            EngineTypes.IsMarkedNotState(member) || member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition == JsonIgnoreCondition.Always;
    }

    private static bool HoldsNothingMutable(Type type, HashSet<Type> seen)
    {
        if (!seen.Add(type))
        {
            return true;
        }

        FieldGraph graph = Of(type);
        if (graph.IsCollection)
        {
            return !graph.IsMutable && type.GenericTypeArguments.All(each => HoldsNothingMutable(each, seen));
        }

        return !graph.IsMutable && !type.IsInterface && type != typeof(object) && graph.Fields.All(each => HoldsNothingMutable(each.FieldType, seen))
            && (type.IsSealed || LibraryCalls.IsLibrary(type) || SubtypesOf(type, type.Assembly).All(each => HoldsNothingMutable(each, seen)));
    }
}
