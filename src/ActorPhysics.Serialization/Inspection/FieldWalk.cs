using System.Reflection;
using System.Text;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>Hashes what a value holds, up to a number of objects. Hashes are valid within one process, and ignore the order of sets and dictionaries.</summary>
internal sealed class FieldWalk(int maxObjects)
{
    private const int MaxDepth = 64;

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);

    /// <summary>How many values it has looked at.</summary>
    public int Visited { get; private set; }

    /// <summary>Whether a part was left out. The hash then covers the beginning, and the sizes of the collections that were entered.</summary>
    public bool IsCut { get; private set; }

    /// <summary>Called once for each object that can change.</summary>
    public Action<object>? OnMutable { get; init; }

    /// <summary>Says whether to enter a field, given its value.</summary>
    public Func<FieldInfo, object?, bool>? OnField { get; init; }

    /// <summary>Leaves out values in which nothing can change.</summary>
    public bool SkipsImmutable { get; init; }

    /// <summary>Null, a default value or an empty collection.</summary>
    public static bool IsBlank(object? value) => value is null or "" || (value.GetType().IsValueType && value.Equals(System.Runtime.CompilerServices.RuntimeHelpers.GetUninitializedObject(value.GetType())))
        || (FieldGraph.Of(value.GetType()) is { IsCollection: true } graph && !graph.ItemsOf(value).GetEnumerator().MoveNext());

    public ulong Hash(object? value) => Hash(value, 0);

    private static ulong Mix(ulong hash, ulong value) => (ulong.RotateLeft(hash, 29) ^ value ^ (value >> 32)) * 0x9E37_79B1_85EB_CA87 + 1;

    private static ulong HashOfLeaf(object value) => value switch
    {
        long number => (ulong)number,
        IRevised store => (ulong)store.Revision,
        StringBuilder text => (ulong)text.Length,
        MemoryStream bytes => (ulong)bytes.Length,
        string or ValueType => (ulong)value.GetHashCode(),
        _ => 1,
    };

    private ulong Hash(object? value, int depth)
    {
        IsCut |= ++Visited > maxObjects || depth > MaxDepth;
        if (value is null || Visited > maxObjects || depth > MaxDepth)
        {
            return 0;
        }

        FieldGraph graph = FieldGraph.Of(value.GetType());
        if ((SkipsImmutable && graph.IsDeeplyImmutable) || (graph.IsMutable && !_seen.Add(value)))
        {
            return 1;
        }

        if (graph.IsMutable)
        {
            OnMutable?.Invoke(value);
        }

        if (!graph.IsCollection && graph.Fields.Length == 0)
        {
            return Mix(1, HashOfLeaf(value));
        }

        // A default ImmutableArray cannot be enumerated.
        ulong hash = graph.IsCollection && !(value is ValueType && IsBlank(value)) ? HashOfItems(value, graph, depth) : 1;
        foreach (FieldInfo field in graph.Fields)
        {
            object? member = field.GetValue(value);
            hash = OnField?.Invoke(field, member) == false ? hash : Mix(hash, Hash(member, depth + 1));
        }

        return hash;
    }

    private ulong HashOfItems(object collection, FieldGraph graph, int depth)
    {
        ulong hash = 0;
        if (!(SkipsImmutable && collection.GetType() is var type && (type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments) is [_, ..] items
            && Array.TrueForAll(items, each => FieldGraph.Of(each).IsDeeplyImmutable)))
        {
            foreach (object? item in graph.ItemsOf(collection))
            {
                hash = graph.IsUnordered ? hash + Mix(0, Hash(item, depth + 1)) : Mix(hash, Hash(item, depth + 1));
                if (Visited > maxObjects)
                {
                    break;
                }
            }
        }

        return Mix(hash, (ulong)graph.CountOf(collection));
    }
}
