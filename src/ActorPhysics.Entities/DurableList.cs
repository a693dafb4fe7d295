using ActorPhysics.Entities.Collections;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>
/// An entity's list, of any length. A handler loads only the items that it asks for, and its changes are committed with the state, also those made
/// in place. Use it only in a handler. See docs/guide/entities-collections.md.
/// </summary>
public sealed class DurableList<TItem> : IDurableCollection, IDurableList
    where TItem : notnull
{
    private readonly Entity _owner;
    private readonly string _name;

    internal DurableList(Entity owner, string name)
    {
        _owner = owner;
        _name = name;
    }

    public long Count => Items.View.Length;

    (string Name, bool IsList, Type Item) IDurableCollection.Declaration => (_name, true, typeof(TItem));

    private WorkingCollection Items => _owner.Open(this).OfDeclaredKind();

    /// <summary>Appends an item, without reading anything.</summary>
    public void Add(TItem item)
    {
        ArgumentNullException.ThrowIfNull(item);
        Items.Append(ItemKeys.Of(Count), item);
    }

    /// <summary>Replaces an item.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The list has no such index.</exception>
    public void Set(long index, TItem item)
    {
        ArgumentNullException.ThrowIfNull(item);
        Items.Set(KeyOfItem(index), item);
    }

    /// <summary>Removes all items, at the same cost for any number.</summary>
    public void Clear() => _owner.Open(this).Clear();

    /// <exception cref="ArgumentOutOfRangeException">The list has no such index.</exception>
    public async ValueTask<TItem> GetAsync(long index) => await Items.FindAsync(KeyOfItem(index)).ConfigureAwait(true) is TItem item
        ? item
        : throw new InvalidOperationException("The list was cleared while the item was read.");

    /// <summary>Yields the items from an index on, and loads them a page at a time.</summary>
    public async IAsyncEnumerable<TItem> ReadAsync(long from = 0)
    {
        await foreach ((_, object item) in Items.ReadAsync(ItemKeys.Of(from)).ConfigureAwait(true))
        {
            yield return (TItem)item;
        }
    }

    private ByteString KeyOfItem(long index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(index, Count);
        return ItemKeys.Of(index);
    }
}
