using ActorPhysics.Entities.Formats;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>
/// One collection during one run of a handler. It remembers the objects that it has handed out or been given, so that a change in place is stored
/// as a change of the state is. Used in the handler's turn.
/// </summary>
/// <param name="enter">Admits the thread to the entity again after a wait.</param>
/// <param name="incomplete">The loaded objects of all collections that lack a stored member, which this build does not know.</param>
internal sealed class WorkingCollection(
    CollectionType type,
    EntityItems items,
    CollectionView view,
    Action enter,
    Dictionary<object, UnknownMember> incomplete)
{
    private const int PageItems = 256;

    // The value of an edit whose object is encoded when the handler has returned.
    private static readonly ByteString Pending = ByteString.CopyFrom(0);

    private readonly OrderedDictionary<ByteString, Tracked> _tracked = [];
    private bool _isCleared;

    public CollectionView View { get; private set; } = view;

    /// <summary>How often it was cleared, or an item was set or removed.</summary>
    public int Changes { get; private set; }

    /// <summary>Whether the handler has set or read an item that is still there.</summary>
    public bool HasItemAtHand => _tracked.Values.Any(static each => each.Value is not null);

    public static CollectionView EmptyView(CollectionType type) => CollectionView.Of(new CollectionRow { Name = type.Name, IsList = type.IsList });

    /// <exception cref="EntityException">A list is stored under the name of this map, or a map under the name of this list.</exception>
    public WorkingCollection OfDeclaredKind() => View.Stored.IsList == type.IsList
        ? this
        : throw new EntityException(EntityFailure.IncompatibleState, $"'{type.Name}' is stored as a {(type.IsList ? "map" : "list")}.");

    /// <param name="value">Null removes the item.</param>
    public void Set(ByteString key, object? value)
    {
        Tracked? known = _tracked.GetValueOrDefault(key);
        bool? wasPresent = View.FindEdit(key) is { } earlier ? !earlier.Value.IsEmpty : known is null ? null : true;
        Set(key, value, type.IsList ? true : wasPresent);
    }

    public void Append(ByteString key, object value) => Set(key, value, wasPresent: false);

    public void Clear()
    {
        Changes++;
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
        while (View.Unchecked.Min is { } edit)
        {
            ItemPage stored = await ReadStoredAsync(edit.Key, limit: 0).ConfigureAwait(true);

            // Another count of the same handler may have been quicker.
            if (View.Unchecked.Contains(edit))
            {
                View = View with { Length = View.Length - stored.Items.Count, Unchecked = View.Unchecked.Remove(edit) };
            }
        }

        return View.Length;
    }

    /// <summary>The items from a key on, in order. Keys that the handler adds meanwhile are left out.</summary>
    public async IAsyncEnumerable<(ByteString Key, object Value)> ReadAsync(ByteString from)
    {
        CollectionView atStart = View;
        for (ByteString? next = from; next is not null;)
        {
            ItemPage stored = await ReadStoredAsync(next, PageItems).ConfigureAwait(true);
            Item[] edits = [.. atStart.EditsFrom(next, PageItems)];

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
            if (tracked.AsLoaded is not null && IsImmutable(tracked.Value))
            {
                continue;
            }

            // Finishing also finds a change that the JSON does not show.
            StoredDocument? written = tracked.Value is null ? null : type.Codec.Write(tracked.Value);
            ByteString json = written is null ? ByteString.Empty : type.Codec.Finish(written, EntityRequests.MaxValueBytes);
            if (written is not null && written.Json == tracked.AsLoaded)
            {
                continue;
            }

            if (tracked.Value is not null && (tracked.Unknown ?? incomplete.GetValueOrDefault(tracked.Value)) is { } unknown)
            {
                throw CollectionType.WouldDrop(unknown);
            }

            edits.Items.Add(new Item { Key = key, Value = json });
            View = View.With(edits.Items[^1]);
        }

        return edits is { Clears: false, Items.Count: 0 } ? null : edits;
    }

    private static bool IsImmutable(object? value) => value is string or Enum or decimal or Guid or DateTimeOffset || value!.GetType().IsPrimitive;

    private static ByteString? Earlier(ByteString? one, ByteString? other) =>
        one is null || (other is not null && other.Span.SequenceCompareTo(one.Span) < 0) ? other : one;

    /// <param name="wasPresent">Null if only the store knows.</param>
    private void Set(ByteString key, object? value, bool? wasPresent)
    {
        Changes++;
        var edit = new Item { Key = key, Value = value is null ? ByteString.Empty : Pending };
        _tracked[key] = new Tracked(value, AsLoaded: null, _tracked.GetValueOrDefault(key)?.Unknown);
        View = View.With(edit) with
        {
            Length = View.Length + (value is null ? 0 : 1) - (wasPresent == true ? 1 : 0),
            Unchecked = wasPresent is null && View.Stored.Id != 0 ? View.Unchecked.Add(edit) : View.Unchecked,
        };
    }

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

        object value = type.Codec.Decode(json.Span, out UnknownMember? unknown)!;
        ByteString? asLoaded = IsImmutable(value) ? json : type.Codec.Write(value).Json;
        if (unknown is not null)
        {
            incomplete[value] = unknown;
        }
        else if (!JsonEscapes.AreSame(asLoaded.Span, json.Span) && type.Codec.Write(type.Codec.Decode(json.Span)).Json != asLoaded)
        {
            // A new member starts with a value such as Guid.NewGuid(). Only storing it makes the next read agree.
            asLoaded = null;
        }

        _tracked.Add(key, new Tracked(value, asLoaded, unknown));
        return value;
    }

    /// <param name="Value">Null if it was removed.</param>
    /// <param name="AsLoaded">This build's JSON of it; null if it is to be stored in any case.</param>
    /// <param name="Unknown">A member of the stored item that this build would drop.</param>
    private sealed record Tracked(object? Value, ByteString? AsLoaded, UnknownMember? Unknown);
}
