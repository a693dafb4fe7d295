using System.Collections.Immutable;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>
/// One collection as a handler finds it: the stored items, under the edits of earlier handlers that are not committed yet. Immutable.
/// </summary>
/// <param name="Stored">Without an id if nothing of it is stored, or it was cleared.</param>
/// <param name="Edits">By key. One without a value hides a stored item.</param>
/// <param name="Length">Of a list, with the edits.</param>
internal sealed record CollectionView(CollectionRow Stored, ImmutableSortedSet<Item> Edits, long Length)
{
    private static readonly ImmutableSortedSet<Item> NoEdits =
        ImmutableSortedSet.Create<Item>(Comparer<Item>.Create(static (one, other) => one.Key.Span.SequenceCompareTo(other.Key.Span)));

    public static CollectionView Of(CollectionRow stored) => new(stored, NoEdits, stored.Count);

    public Item? FindEdit(ByteString key) => Edits.TryGetValue(new Item { Key = key }, out Item? edit) ? edit : null;

    public CollectionView With(Item edit) => this with { Edits = Edits.Remove(edit).Add(edit) };

    /// <summary>The first edits from a key on.</summary>
    public IEnumerable<Item> EditsFrom(ByteString key, int limit)
    {
        int found = Edits.IndexOf(new Item { Key = key });
        int first = found < 0 ? ~found : found;
        return Enumerable.Range(first, Math.Min(limit, Edits.Count - first)).Select(index => Edits[index]);
    }
}

/// <summary>The collections of one entity, from one stored version on. Immutable.</summary>
internal sealed class EntityItems
{
    private readonly ImmutableDictionary<string, CollectionView> _views;
    private readonly ulong _version;
    private readonly Func<ReadItems, Task<ItemPage>>? _read;

    private EntityItems(ImmutableDictionary<string, CollectionView> views, ulong version, Func<ReadItems, Task<ItemPage>>? read)
    {
        _views = views;
        _version = version;
        _read = read;
    }

    public static EntityItems None { get; } = new(ImmutableDictionary.Create<string, CollectionView>(StringComparer.Ordinal), 0, read: null);

    /// <summary>Whether a handler has changed any since that version.</summary>
    public bool HasEdits { get; private init; }

    /// <param name="read">Reads from the shard, whatever version the entity has there by then.</param>
    public static EntityItems Of(EntityRow row, Func<ReadItems, Task<ItemPage>> read) =>
        new(row.Collections.ToImmutableDictionary(each => each.Name, CollectionView.Of, StringComparer.Ordinal), row.Version, read);

    public CollectionView? Find(string name) => _views.GetValueOrDefault(name);

    public EntityItems With(string name, CollectionView view) => new(_views.SetItem(name, view), _version, _read) { HasEdits = true };

    /// <exception cref="EntityException">The entity has changed. Its outcome will meet a conflict, and the handler will run again.</exception>
    public async ValueTask<ItemPage> ReadAsync(CollectionRow stored, ByteString from, int limit)
    {
        if (stored.Id == 0)
        {
            return new ItemPage();
        }

        ItemPage page = await _read!(new ReadItems { Collection = stored.Id, From = from, Limit = limit }).ConfigureAwait(true);
        return page.Version == _version
            ? page
            : throw new EntityException(EntityFailure.HandlerFailed, $"The entity has changed, or its leader has, while '{stored.Name}' was read.");
    }
}
