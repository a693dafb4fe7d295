using ActorPhysics.Entities.Storage;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>
/// One collection during one run of a handler. It remembers the objects that it has handed out or been given, so that a change in place is stored
/// as a change of the state is. Used in the handler's turn.
/// </summary>
/// <param name="enter">Admits the thread to the entity again after a wait.</param>
internal sealed class WorkingCollection(CollectionType type, EntityItems items, CollectionView view, Action enter)
{
    private const int PageItems = 256;

    // The value of an edit whose object is encoded when the handler has returned.
    private static readonly ByteString Pending = ByteString.CopyFrom(0);

    private readonly OrderedDictionary<ByteString, Tracked> _tracked = [];
    private bool _isCleared;

    public CollectionView View { get; private set; } = view;

    public static CollectionView EmptyView(CollectionType type) => CollectionView.Of(new CollectionRow { Name = type.Name, IsList = type.IsList });

    /// <param name="value">Null removes the item.</param>
    public void Set(ByteString key, object? value)
    {
        _tracked[key] = new Tracked(value, AsLoaded: null, _tracked.GetValueOrDefault(key)?.Unknown);
        View = View.With(new Item { Key = key, Value = value is null ? ByteString.Empty : Pending });
    }

    public void Append(ByteString key, object value)
    {
        Set(key, value);
        View = View with { Length = View.Length + 1 };
    }

    public void Clear()
    {
        _isCleared = true;
        _tracked.Clear();
        View = EmptyView(type);
    }

    public async ValueTask<object?> FindAsync(ByteString key)
    {
        bool isAtHand = _tracked.ContainsKey(key) || View.FindEdit(key) is not null;
        ItemPage? stored = isAtHand ? null : await ReadStoredAsync(key, limit: 0).ConfigureAwait(true);
        return ValueOf(key, stored?.Items.FirstOrDefault());
    }

    public async ValueTask<long> CountAsync()
    {
        CollectionView counted = View;
        long count = counted.Stored.Count;
        foreach (Item edit in counted.Edits)
        {
            count += (edit.Value.IsEmpty ? 0 : 1) - (await items.ReadAsync(counted.Stored, edit.Key, limit: 0).ConfigureAwait(true)).Items.Count;
        }

        return count;
    }

    /// <summary>The items from a key on, in order. The handler may change the collection meanwhile.</summary>
    public async IAsyncEnumerable<(ByteString Key, object Value)> ReadAsync(ByteString from)
    {
        for (ByteString? next = from; next is not null;)
        {
            ItemPage stored = await ReadStoredAsync(next, PageItems).ConfigureAwait(true);
            Item[] edits = [.. View.EditsFrom(next, PageItems)];

            // Past the end of a full page, either side may have keys that it has not shown.
            ByteString? last = Earlier(stored.HasMore ? stored.Items[^1].Key : null, edits.Length == PageItems ? edits[^1].Key : null);
            ulong id = View.Stored.Id;
            IEnumerable<(Item Item, bool IsStored)> both = stored.Items.Select(each => (each, true)).Concat(edits.Select(each => (each, false)));
            foreach ((Item item, bool isStored) in both.DistinctBy(each => each.Item.Key).OrderBy(each => each.Item, View.Edits.KeyComparer)
                .TakeWhile(each => Earlier(each.Item.Key, last) == each.Item.Key))
            {
                enter();
                if (ValueOf(item.Key, id == View.Stored.Id && isStored ? item : null) is { } value)
                {
                    yield return (item.Key, value);
                }
            }

            next = last is null ? null : ByteString.CopyFrom([.. last.Span, 0]);
        }
    }

    /// <summary>Returns what the handler has changed, or null. <see cref="View"/> then holds it too.</summary>
    /// <exception cref="EntityException">An item cannot be stored.</exception>
    public CollectionEdits? Finish()
    {
        var edits = new CollectionEdits { Name = type.Name, IsList = type.IsList, Clears = _isCleared };
        foreach ((ByteString key, Tracked tracked) in _tracked)
        {
            if (tracked.AsLoaded is { } before && (IsImmutable(tracked.Value) || type.Codec.Write(tracked.Value).Json == before))
            {
                continue;
            }

            ByteString json = tracked.Value is null ? ByteString.Empty
                : tracked.Unknown is { } unknown ? throw CollectionType.WouldDrop(unknown)
                : type.Codec.Encode(tracked.Value);
            edits.Items.Add(new Item { Key = key, Value = json });
            View = View.With(edits.Items[^1]);
        }

        return edits is { Clears: false, Items.Count: 0 } ? null : edits;
    }

    private static bool IsImmutable(object? value) => value is string or Enum or decimal or Guid or DateTimeOffset || value!.GetType().IsPrimitive;

    private static ByteString? Earlier(ByteString? one, ByteString? other) =>
        one is null || (other is not null && other.Span.SequenceCompareTo(one.Span) < 0) ? other : one;

    /// <summary>Empty if the collection was cleared during the wait.</summary>
    private async ValueTask<ItemPage> ReadStoredAsync(ByteString from, int limit)
    {
        CollectionRow stored = View.Stored;
        ItemPage page = await items.ReadAsync(stored, from, limit).ConfigureAwait(true);
        enter();
        return stored.Id == View.Stored.Id ? page : new ItemPage();
    }

    /// <param name="stored">Counts unless the handler, or one before it, has touched the key.</param>
    private object? ValueOf(ByteString key, Item? stored)
    {
        if (_tracked.TryGetValue(key, out Tracked? tracked))
        {
            return tracked.Value;
        }

        if ((View.FindEdit(key) ?? stored) is not { Value: { IsEmpty: false } json })
        {
            return null;
        }

        object value = type.Codec.Decode(json.Span, out ReadContext reading)!;
        _tracked.Add(key, new Tracked(value, IsImmutable(value) ? json : type.Codec.Write(value).Json, reading.Unknown.FirstOrDefault()));
        return value;
    }

    /// <param name="Value">Null if it was removed.</param>
    /// <param name="AsLoaded">This build's JSON of it; null if the handler has set or removed it.</param>
    /// <param name="Unknown">A member of the stored item that this build would drop.</param>
    private sealed record Tracked(object? Value, ByteString? AsLoaded, UnknownMember? Unknown);
}
