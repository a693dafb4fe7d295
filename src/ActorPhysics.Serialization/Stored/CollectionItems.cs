using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Text.Json;
using ActorPhysics.Serialization.Json;

namespace ActorPhysics.Serialization.Stored;

/// <summary>The stored names of a collection's comparer and, behind an interface, of its class. Each is null if a reader assumes it.</summary>
internal readonly record struct CollectionRules(string? Comparer, string? Class);

/// <summary>The items of a collection that was read. It is built once its owner exists, because only that can supply a custom comparer.</summary>
internal sealed class CollectionItems(StoredCollection type, List<(object? Key, object? Value)> entries, CollectionRules rules, int id)
{
    // A document can name no other class.
    private static readonly Type[] Classes =
    [
        typeof(HashSet<>), typeof(SortedSet<>), typeof(ImmutableHashSet<>), typeof(ImmutableSortedSet<>), typeof(FrozenSet<>),
        typeof(Dictionary<,>), typeof(OrderedDictionary<,>), typeof(SortedDictionary<,>), typeof(SortedList<,>),
        typeof(ConcurrentDictionary<,>), typeof(ImmutableDictionary<,>), typeof(ImmutableSortedDictionary<,>), typeof(FrozenDictionary<,>),
    ];

    private (object? Collection, CollectionKind? Kind, object? Comparer) _built;

    /// <summary>0 unless the collection is shared.</summary>
    public int Id => id;

    /// <summary>Returns the same collection again, unless a constructor or setter has changed it since.</summary>
    /// <param name="initial">What the member holds so far.</param>
    public object Build(object? initial, ReadContext context)
    {
        (CollectionKind kind, object? comparer) = ChooseRules(initial, context);
        bool wasHandedOver = _built.Collection is not null && context.Member is { TakesInitialComparer: true };
        bool isOwnersCopy = wasHandedOver && id == 0 && initial is not null && type.KindOf(initial) == kind;
        if (isOwnersCopy && Equals(type.ComparerOf(initial!), comparer) && kind.EntriesOf(initial!)?.SequenceEqual(entries) == true)
        {
            // The constructor or setter may have subscribed to the copy that it made.
            return initial!;
        }

        bool isBuilt = _built.Kind == kind && Equals(_built.Comparer, comparer) && kind.EntriesOf(_built.Collection!)!.SequenceEqual(entries);
        if (!isBuilt)
        {
            _built = (Create(kind, comparer, context), kind, comparer);
        }

        return _built.Collection!;
    }

    /// <summary>Whether the object is a view, and has these very items.</summary>
    /// <remarks>A wrapper of a shared list does not count, because it is built around that list again.</remarks>
    public bool AreShownBy(object? view) => view is not null
        && (CollectionKind.Of(view.GetType()) is null || (id == 0 && CollectionKind.Unwrap(view) != view))
        && type.Kind.EntriesOf(view)!.SequenceEqual(entries);

    private object Create(CollectionKind kind, object? comparer, ReadContext context)
    {
        object collection = kind.Build(entries, comparer);
        if (collection is IEnumerable items and not IList && items.Cast<object>().Count() != entries.Count)
        {
            throw new JsonException("It has items that count as equal, and would lose all but one of them.");
        }

        return type.IsView && id != 0
            ? Activator.CreateInstance(kind.Type, context.Share(CollectionKind.Unwrap(collection), id))!
            : context.Share(collection, id);
    }

    private (CollectionKind Kind, object? Comparer) ChooseRules(object? initial, ReadContext context)
    {
        CollectionKind kind = rules.Class is null ? type.Kind : KindNamed(rules.Class);
        if (rules.Comparer is { } name)
        {
            return (kind.HasComparer ? kind : CollectionKind.Of(kind.Build([], comparer: null).GetType())!, Comparers.Parse(name));
        }

        object? supplied = initial is null ? null : type.ComparerOf(initial);
        object? implied = kind.SortsStrings ? Comparers.Common[context.Trailer.StringOrder] : null;
        if (context.IsByHand && supplied is not null)
        {
            return (type.KindOf(initial!), supplied);
        }

        if (context.LacksFields)
        {
            // Release 0.3.0 stored no comparer that the owner's code supplied.
            return initial is not null && context.Member is { TakesInitialComparer: true } ? (type.KindOf(initial), supplied) : (kind, implied);
        }

        return (kind, Comparers.IsCustom(supplied) ? supplied : implied);
    }

    /// <summary>The member may have become a class since, which then decides.</summary>
    private CollectionKind KindNamed(string name)
    {
        Type[] arguments = type.Kind.Type.GenericTypeArguments;
        Type? named = Array.Find(Classes, each => each.Name == $"{name}`{arguments.Length}")?.MakeGenericType(arguments);
        return named?.IsAssignableTo(type.Kind.Type) == true ? CollectionKind.Of(named)! : type.Kind;
    }
}
