using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace ActorPhysics.Serialization.Json;

/// <summary>Takes one of the base library's collections apart and builds it again with the same order and comparer.</summary>
internal abstract class CollectionKind
{
    private static readonly ConcurrentDictionary<Type, CollectionKind?> Known = new();

    private readonly PropertyInfo? _comparer;
    private readonly PropertyInfo? _valueComparer;

    protected CollectionKind(Type type, Type key, Type? value)
    {
        (Type, KeyType, ValueType) = (type, key, value);
        _comparer = type.GetProperty("KeyComparer") ?? type.GetProperty("Comparer");
        _valueComparer = type.GetProperty("ValueComparer");
        IsSorted = type.Name.Contains("Sorted", StringComparison.Ordinal);
        IsStack = type.Name.Contains("Stack", StringComparison.Ordinal);
        IsMutable = type.Namespace is not ("System.Collections.Immutable" or "System.Collections.Frozen") && !type.IsValueType;
        HasRandomOrder = HasComparer && !IsSorted && type.Namespace != "System.Collections.Generic";
    }

    public Type Type { get; }

    /// <summary>The type of a map's keys, a priority queue's priorities, or a sequence's items.</summary>
    public Type KeyType { get; }

    /// <summary>Null for a sequence.</summary>
    public Type? ValueType { get; }

    public bool IsSorted { get; }
    public bool IsStack { get; }
    public bool IsMutable { get; }
    public bool HasComparer => _comparer is not null;
    public bool SortsStrings => IsSorted && KeyType == typeof(string);

    private bool HasRandomOrder { get; }

    /// <summary>Null for any other type, also for a subclass of a known collection.</summary>
    public static CollectionKind? Of(Type type) => Known.GetOrAdd(type, Find);

    /// <summary>The list behind a read-only view; any other collection itself.</summary>
    public static object Unwrap(object collection) =>
        collection.GetType() is { IsGenericType: true } type && type.GetGenericTypeDefinition() == typeof(ReadOnlyCollection<>)
            ? type.GetProperty("Items", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(collection)!
            : collection;

    /// <summary>The map or set behind read-only wrappers, which has their comparer; any other collection itself.</summary>
    public static object BehindWrappers(object collection)
    {
        Type type = collection.GetType();
        Type? definition = type.IsGenericType ? type.GetGenericTypeDefinition() : null;
        string? inner = definition == typeof(ReadOnlyDictionary<,>) ? "Dictionary" : definition == typeof(ReadOnlySet<>) ? "Set" : null;
        return inner is null ? collection : BehindWrappers(type.GetProperty(inner, TypeShape.Declared)!.GetValue(collection)!);
    }

    /// <summary>Null for the default comparer.</summary>
    public object? ComparerOf(object collection) => _comparer?.GetValue(collection) is { } comparer && !IsDefault(comparer) ? comparer : null;

    public object? ValueComparerOf(object collection) => _valueComparer?.GetValue(collection);

    /// <summary>In an order that does not depend on the process; null for a default <see cref="ImmutableArray{T}"/>.</summary>
    public IEnumerable<(object? Key, object? Value)>? EntriesOf(object collection) => HasRandomOrder
        ? Enumerate(collection)!.OrderBy(entry => Convert.ToString(entry.Key, CultureInfo.InvariantCulture), StringComparer.Ordinal)
        : Enumerate(collection);

    public abstract object Build(IEnumerable<(object? Key, object? Value)> entries, object? comparer);

    protected abstract IEnumerable<(object? Key, object? Value)>? Enumerate(object collection);

    protected abstract bool IsDefault(object comparer);

    private static CollectionKind? Find(Type type)
    {
        Type[] arguments = type.IsSZArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        bool isCandidate = type.IsSZArray || (TypeShape.IsBaseLibrary(type) && (type.IsAssignableTo(typeof(IEnumerable)) || type.Name == "PriorityQueue`2"));
        if (!isCandidate || arguments.Length is not (1 or 2) || arguments[0].IsPointer || type == typeof(byte[]))
        {
            return null;
        }

        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            return arguments.Length == 1 && arguments[0] == typeof(string) ? Sequence<string>.For(type)
                : type.IsAssignableTo(typeof(IEnumerable)) ? new NativeCollectionKind(type, arguments)
                : null;
        }

        Type family = arguments.Length == 1 ? typeof(Sequence<>) : typeof(Map<,>);
        Type closed = family.MakeGenericType(type.Name == "PriorityQueue`2" ? [arguments[1], arguments[0]] : arguments);
        return (CollectionKind?)closed.GetMethod(nameof(Sequence<>.For))!.Invoke(null, [type]);
    }

    private static bool IsDefault<T>(object comparer) => comparer.Equals(Comparer<T>.Default) || comparer.Equals(EqualityComparer<T>.Default);

    private sealed class Sequence<T>(Type type, Func<IEnumerable<T>, object?, object> build) : CollectionKind(type, typeof(T), null)
    {
        private static readonly (Type Type, Func<IEnumerable<T>, object?, object> Build)[] Builders =
        [
            (typeof(List<T>), (items, _) => items.ToList()),
            (typeof(T[]), (items, _) => items.ToArray()),
            (typeof(LinkedList<T>), (items, _) => new LinkedList<T>(items)),
            (typeof(Queue<T>), (items, _) => new Queue<T>(items)),
            (typeof(Stack<T>), (items, _) => new Stack<T>(items.Reverse())),
            (typeof(Collection<T>), (items, _) => new Collection<T>([.. items])),
            (typeof(ObservableCollection<T>), (items, _) => new ObservableCollection<T>(items)),
            (typeof(ReadOnlyCollection<T>), (items, _) => items.ToList().AsReadOnly()),
            (typeof(ConcurrentQueue<T>), (items, _) => new ConcurrentQueue<T>(items)),
            (typeof(ConcurrentStack<T>), (items, _) => new ConcurrentStack<T>(items.Reverse())),
            (typeof(ImmutableList<T>), (items, _) => items.ToImmutableList()),
            (typeof(ImmutableArray<T>), (items, _) => items.ToImmutableArray()),
            (typeof(ImmutableQueue<T>), (items, _) => ImmutableQueue.CreateRange(items)),
            (typeof(ImmutableStack<T>), (items, _) => ImmutableStack.CreateRange(items.Reverse())),
            (typeof(HashSet<T>), (items, comparer) => items.ToHashSet(comparer as IEqualityComparer<T>)),
            (typeof(ImmutableHashSet<T>), (items, comparer) => items.ToImmutableHashSet(comparer as IEqualityComparer<T>)),
            (typeof(FrozenSet<T>), (items, comparer) => items.ToFrozenSet(comparer as IEqualityComparer<T>)),
            (typeof(SortedSet<T>), (items, comparer) => new SortedSet<T>(items, comparer as IComparer<T>)),
            (typeof(ImmutableSortedSet<T>), (items, comparer) => items.ToImmutableSortedSet(comparer as IComparer<T>)),
        ];

        /// <summary>An interface gets the first collection that implements it, as it does from the serializer.</summary>
        public static Sequence<T>? For(Type type) => Array.Find(Builders, each => each.Type.IsAssignableTo(type)).Build is { } found ? new(type, found) : null;

        public override object Build(IEnumerable<(object? Key, object? Value)> entries, object? comparer) => build(entries.Select(entry => (T)entry.Key!), comparer);

        protected override IEnumerable<(object? Key, object? Value)>? Enumerate(object collection) =>
            collection is ImmutableArray<T> { IsDefault: true } ? null : ((IEnumerable<T>)collection).Select(item => ((object?)item, (object?)null));

        protected override bool IsDefault(object comparer) => IsDefault<T>(comparer);
    }

    private sealed class Map<TKey, TValue>(Type type, Func<IEnumerable<KeyValuePair<TKey, TValue>>, object?, object> build)
        : CollectionKind(type, typeof(TKey), typeof(TValue))
        where TKey : notnull
    {
        private static readonly (Type Type, Func<IEnumerable<KeyValuePair<TKey, TValue>>, object?, object> Build)[] Builders =
        [
            (typeof(Dictionary<TKey, TValue>), (pairs, comparer) => pairs.ToDictionary(comparer as IEqualityComparer<TKey>)),
            (typeof(OrderedDictionary<TKey, TValue>), (pairs, comparer) => Fill(new OrderedDictionary<TKey, TValue>(comparer as IEqualityComparer<TKey>), pairs)),
            (typeof(ConcurrentDictionary<TKey, TValue>), (pairs, comparer) => new ConcurrentDictionary<TKey, TValue>(pairs, comparer as IEqualityComparer<TKey>)),
            (typeof(ImmutableDictionary<TKey, TValue>), (pairs, comparer) => pairs.ToImmutableDictionary(comparer as IEqualityComparer<TKey>)),
            (typeof(FrozenDictionary<TKey, TValue>), (pairs, comparer) => pairs.ToFrozenDictionary(comparer as IEqualityComparer<TKey>)),
            (typeof(SortedDictionary<TKey, TValue>), (pairs, comparer) => Fill(new SortedDictionary<TKey, TValue>(comparer as IComparer<TKey>), pairs)),
            (typeof(SortedList<TKey, TValue>), (pairs, comparer) => Fill(new SortedList<TKey, TValue>(comparer as IComparer<TKey>), pairs)),
            (typeof(ImmutableSortedDictionary<TKey, TValue>),
                (pairs, comparer) => Fill(ImmutableSortedDictionary.CreateBuilder<TKey, TValue>(comparer as IComparer<TKey>), pairs).ToImmutable()),
            (typeof(PriorityQueue<TValue, TKey>), Heap),
        ];

        public static Map<TKey, TValue>? For(Type type) => Array.Find(Builders, each => each.Type.IsAssignableTo(type)).Build is { } found ? new(type, found) : null;

        public override object Build(IEnumerable<(object? Key, object? Value)> entries, object? comparer) =>
            build(entries.Select(entry => KeyValuePair.Create((TKey)entry.Key!, (TValue)entry.Value!)), comparer);

        protected override IEnumerable<(object? Key, object? Value)> Enumerate(object collection) => collection is PriorityQueue<TValue, TKey> queue
            ? queue.UnorderedItems.Select(item => ((object?)item.Priority, (object?)item.Element))
            : ((IEnumerable<KeyValuePair<TKey, TValue>>)collection).Select(pair => ((object?)pair.Key, (object?)pair.Value));

        protected override bool IsDefault(object comparer) => IsDefault<TKey>(comparer);

        private static TMap Fill<TMap>(TMap map, IEnumerable<KeyValuePair<TKey, TValue>> pairs)
            where TMap : IDictionary<TKey, TValue> =>
            pairs.All(pair => map.TryAdd(pair.Key, pair.Value)) ? map : throw new JsonException("A key occurs twice.");

        /// <summary>Enqueuing a heap's array in order moves nothing, so items of equal priority leave in the same order as before.</summary>
        private static PriorityQueue<TValue, TKey> Heap(IEnumerable<KeyValuePair<TKey, TValue>> pairs, object? comparer)
        {
            var queue = new PriorityQueue<TValue, TKey>(comparer as IComparer<TKey>);
            foreach ((TKey priority, TValue item) in pairs)
            {
                queue.Enqueue(item, priority);
            }

            return queue;
        }
    }
}
