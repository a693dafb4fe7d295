using ActorPhysics.Entities.Collections;
using Google.Protobuf;

namespace ActorPhysics.Entities;

/// <summary>
/// An entity's map from strings to values, of any size. A handler loads only the values that it asks for, and its changes are committed with the
/// state, also those made in place. Use it only in a handler. See docs/guide/entities-collections.md.
/// </summary>
public sealed class DurableMap<TValue> : IDurableCollection
    where TValue : notnull
{
    private readonly Entity _owner;
    private readonly string _name;

    internal DurableMap(Entity owner, string name)
    {
        _owner = owner;
        _name = name;
    }

    (string Name, bool IsList, Type Item) IDurableCollection.Declaration => (_name, false, typeof(TValue));

    private WorkingCollection Items => _owner.Open(this).OfDeclaredKind();

    /// <summary>Adds or replaces a value, without reading anything.</summary>
    public void Set(string key, TValue value)
    {
        ArgumentNullException.ThrowIfNull(value);
        Items.Set(ItemKeys.Of(key), value);
    }

    /// <summary>Does nothing if the key is absent.</summary>
    public void Remove(string key) => Items.Set(ItemKeys.Of(key), value: null);

    /// <summary>Removes all values, at the same cost for any number.</summary>
    public void Clear() => _owner.Open(this).Clear();

    /// <summary>Returns the default value of the type if the key is absent.</summary>
    public async ValueTask<TValue?> GetAsync(string key) =>
        await Items.FindAsync(ItemKeys.Of(key)).ConfigureAwait(true) is TValue value ? value : default;

    public async ValueTask<bool> ContainsKeyAsync(string key) => await Items.FindAsync(ItemKeys.Of(key)).ConfigureAwait(true) is not null;

    /// <summary>It reads only the keys that were just set or removed without a read.</summary>
    public ValueTask<long> CountAsync() => Items.CountAsync();

    /// <summary>Yields the values in the order of their keys' UTF-8 bytes, and loads them a page at a time.</summary>
    /// <param name="after">The last key that is left out; null to begin with the first.</param>
    public async IAsyncEnumerable<KeyValuePair<string, TValue>> ReadAsync(string? after = null)
    {
        ByteString from = ItemKeys.After(after);
        await foreach ((ByteString key, object value) in Items.ReadAsync(from).ConfigureAwait(true))
        {
            yield return KeyValuePair.Create(key.ToStringUtf8(), (TValue)value);
        }
    }
}
