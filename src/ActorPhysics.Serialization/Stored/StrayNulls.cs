using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>Finds the places where a value has null although its class declares that there is none.</summary>
internal sealed class StrayNulls
{
    private static readonly ConditionalWeakTable<MemberInfo, NullabilityInfo> Declared = [];

    private readonly StoredTypes _types;
    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly List<string> _paths = [];

    private StrayNulls(StoredTypes types) => _types = types;

    /// <summary>Paths such as <c>state.lines[].sku</c>, in which all items of a collection are alike.</summary>
    public static IReadOnlyList<string> In(StoredCodec codec, object? state)
    {
        var walk = new StrayNulls(codec.Types);
        walk.Visit(state, codec.Root, declared: null, "state");
        return walk._paths;
    }

    private static NullabilityInfo NullabilityOf(MemberInfo member) => member is PropertyInfo property
        ? new NullabilityInfoContext().Create(property)
        : new NullabilityInfoContext().Create((FieldInfo)member);

    private void Visit(object? value, StoredType type, NullabilityInfo? declared, string path)
    {
        if (value is null)
        {
            if (declared is { ReadState: NullabilityState.NotNull, WriteState: not NullabilityState.Nullable })
            {
                _paths.Add(path);
            }

            return;
        }

        switch (type)
        {
            case StoredNullable nullable:
                Visit(value, nullable.Inner, declared, path);
                break;
            case StoredObject when _types.Of(value.GetType()) is StoredObject actual && _seen.Add(value):
                VisitMembers(value, actual, path);
                break;
            case StoredCollection collection:
                VisitItems(value, collection.Kind, declared, $"{path}[]");
                break;
            default:
                break;
        }
    }

    private void VisitMembers(object owner, StoredObject type, string path)
    {
        foreach (StoredProperty property in type.Properties.Where(
            each => each is { IsWritten: true, MayBeUnset: false }))
        {
            if (property.TryGetStoredValue(owner, out object? value))
            {
                NullabilityInfo declared = Declared.GetValue(property.Member.Declaration!, NullabilityOf);
                Visit(value, property.Value, declared, $"{path}.{property.Name}");
            }
        }
    }

    private void VisitItems(object collection, CollectionKind kind, NullabilityInfo? declared, string path)
    {
        NullabilityInfo? ofItems = declared?.ElementType ?? declared?.GenericTypeArguments.LastOrDefault();
        StoredType items = _types.Of(kind.ValueType ?? kind.KeyType);
        foreach ((object? key, object? value) in kind.EntriesOf(collection) ?? [])
        {
            Visit(kind.ValueType is null ? key : value, items, ofItems, path);
        }
    }
}
