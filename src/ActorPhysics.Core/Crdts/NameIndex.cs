using ActorPhysics.Protocol.Crdts;

namespace ActorPhysics.Core.Crdts;

internal class Named(string name)
{
    public static IComparer<Named> Order { get; } = Comparer<Named>.Create(static (a, b) => string.CompareOrdinal(a.Name, b.Name));

    public string Name { get; } = name;
}

/// <summary>Items in the ordinal order of their names. Unlike a sorted dictionary, it can start a page in the middle.</summary>
internal sealed class NameIndex<T>() : SortedSet<Named>(Named.Order)
    where T : Named
{
    public IEnumerable<T> Items => this.Cast<T>();

    public T? Find(string name) => TryGetValue(new Named(name), out Named? item) ? (T)item : null;

    public T Insert(T item)
    {
        Add(item);
        return item;
    }

    public IEnumerable<T> Matching(CrdtQuery query)
    {
        var first = new Named(string.CompareOrdinal(query.After, query.Prefix) > 0 ? query.After! : query.Prefix);
        return Max is not { } last || Comparer.Compare(first, last) > 0
            ? []
            : GetViewBetween(first, last).SkipWhile(item => item.Name == query.After)
                .TakeWhile(item => item.Name.StartsWith(query.Prefix, StringComparison.Ordinal)).Cast<T>();
    }
}
