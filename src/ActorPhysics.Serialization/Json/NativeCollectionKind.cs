using System.Collections;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using static System.Diagnostics.CodeAnalysis.DynamicallyAccessedMemberTypes;

namespace ActorPhysics.Serialization.Json;

/// <summary>A collection under Native AOT, which cannot instantiate generic code at run time. Only maps with a comparer can be built.</summary>
internal sealed class NativeCollectionKind : CollectionKind
{
    [DynamicDependency(PublicConstructors | PublicProperties, typeof(SortedDictionary<,>))]
    [DynamicDependency(PublicConstructors | PublicProperties, typeof(SortedList<,>))]
    [DynamicDependency(PublicConstructors | PublicProperties, typeof(OrderedDictionary<,>))]
    [DynamicDependency(PublicFields | PublicProperties | PublicMethods, typeof(ImmutableSortedDictionary<,>))]
    [DynamicDependency("Comparer", typeof(SortedSet<>))]
    [DynamicDependency("KeyComparer", typeof(ImmutableSortedSet<>))]
    [DynamicDependency("Comparer", typeof(Dictionary<,>))]
    [DynamicDependency("Comparer", typeof(HashSet<>))]
    [DynamicDependency("Items", typeof(System.Collections.ObjectModel.ReadOnlyCollection<>))]
    [DynamicDependency("ToArray", typeof(Memory<>))]
    [DynamicDependency("ToArray", typeof(ReadOnlyMemory<>))]
    [DynamicDependency(NonPublicFields | PublicProperties, typeof(KeyValuePair<,>))]
    public NativeCollectionKind(Type type, Type[] arguments)
        : base(type, arguments[0], arguments.ElementAtOrDefault(1))
    {
    }

    public override object Build(IEnumerable<(object? Key, object? Value)> entries, object? comparer)
    {
        Type[] comparerType = [IsSorted ? typeof(IComparer<string>) : typeof(IEqualityComparer<string>)];
        var map = (IDictionary)(IsMutable
            ? Type.GetConstructor(comparerType)!.Invoke([comparer])
            : Type.GetMethod("WithComparers", comparerType)!.Invoke(Type.GetField("Empty")!.GetValue(null), [comparer])!);
        MethodInfo? with = IsMutable ? null : Type.GetMethod("Add");
        foreach ((object? key, object? value) in entries)
        {
            if (map.Contains(key!))
            {
                throw new JsonException("A key occurs twice.");
            }

            if (with is null)
            {
                map.Add(key!, value);
            }
            else
            {
                map = (IDictionary)with.Invoke(map, [key, value])!;
            }
        }

        return map;
    }

    protected override IEnumerable<(object? Key, object? Value)>? Enumerate(object collection) => collection switch
    {
        IDictionary map => map.Keys.Cast<object?>().Zip(map.Values.Cast<object?>()),

        // A default ImmutableArray.
        System.ValueType and ICollection items when RoundTrip.Attempt(() => _ = items.Count) is not null => null,
        _ => ((IEnumerable)collection).Cast<object?>().Select(item => (item, (object?)null)),
    };

    /// <summary>The default comparers are the generic ones of the base library, except those made from a delegate.</summary>
    protected override bool IsDefault(object comparer) => comparer.Equals(EqualityComparer<string>.Default)
        || comparer.GetType() is { IsGenericType: true, Namespace: "System.Collections.Generic", Name: not ("ComparisonComparer`1" or "DelegateEqualityComparer`1") };
}
