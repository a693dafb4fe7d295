using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>What a <see cref="DurableMap{TValue}"/> or <see cref="DurableList{TItem}"/> stands for.</summary>
internal interface IDurableCollection
{
    (string Name, bool IsList, Type Item) Declaration { get; }
}

/// <summary>A map or list that an entity class declares by a property. Thread-safe.</summary>
internal sealed record CollectionType(string Name, bool IsList, ValueCodec Codec)
{
    /// <summary>Handles do nothing until they are used, so the properties can be read on an instance that no constructor has seen.</summary>
    /// <exception cref="NotSupportedException">A collection is declared wrongly.</exception>
    public static Dictionary<string, CollectionType> DeclaredBy(Type entity)
    {
        Dictionary<string, CollectionType> declared = new(StringComparer.Ordinal);
        foreach (PropertyInfo property in TypeShape.Lineage(entity).SelectMany(each => each.GetProperties(TypeShape.Declared))
            .Where(each => each.PropertyType.IsAssignableTo(typeof(IDurableCollection))))
        {
            IDurableCollection? handle = null;
            if (RoundTrip.Attempt(() => handle = (IDurableCollection?)property.GetValue(Blank(entity))) is not null || handle is null)
            {
                throw new NotSupportedException($"{property.Name} must only name its collection, as in '=> ListOf<Line>(\"ledger\")'.");
            }

            (string name, bool isList, Type item) = handle.Declaration;
            var type = new CollectionType(name, isList, ValueCodec.Of(item, JsonRole.State));
            string? problem =
                type.Codec.Problem ?? (declared.TryAdd(name, type) || declared[name] == type ? null : $"Another one is named '{name}'.");
            if (problem is not null)
            {
                throw new NotSupportedException($"{property.Name}: {problem}");
            }
        }

        return declared;
    }

    public static EntityException WouldDrop(UnknownMember member) => new(
        EntityFailure.IncompatibleState,
        $"A change of an item would drop its stored member '{member.Path}', which this build does not know. "
        + $"Finish the deployment, or put [RemovedMember(\"{member.Name}\")] on {member.Owner}.");

    /// <exception cref="EntityException">This build cannot read the item, or not store it again.</exception>
    public void RequireChangeable(ByteString stored)
    {
        object? value = Codec.Decode(stored.Span, out UnknownMember? unknown);
        _ = unknown is not null ? throw WouldDrop(unknown) : Codec.Encode(value);
    }

    private static object Blank(Type entity)
    {
        object blank = RuntimeHelpers.GetUninitializedObject(entity);
#pragma warning disable CA1816 // The finalizer of a user's class expects what its constructor sets.
        GC.SuppressFinalize(blank);
#pragma warning restore CA1816
        return blank;
    }
}
