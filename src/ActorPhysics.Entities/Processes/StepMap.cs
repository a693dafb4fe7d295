using ActorPhysics.Entities.Collections;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Processes;

/// <summary>One of the <see cref="StepItems"/> during one run of a handler. Unlike an application's map, it can be read after a deletion.</summary>
internal sealed class StepMap(string name, EntityItems items)
{
    private const int PageItems = 16;

    private OrderedDictionary<string, Item>? _edits;
    private CollectionView? _view = items.Find(name);
    private bool _isCleared;

    public bool Exists => items.Find(name) is not null;

    /// <summary>The items that this run has removed.</summary>
    public IEnumerable<Item> Removals => _edits?.Values.Where(static edit => edit.Value.IsEmpty) ?? [];

    private CollectionView View => _view ??= CollectionView.Of(new CollectionRow { Name = name });

    /// <exception cref="EntityException">An import has damaged the item.</exception>
    public static T Decode<T>(Item item, MessageParser<T> parser)
        where T : class, IMessage<T> => StepItems.TryDecode(item.Value, parser) ?? throw Damaged();

    public static EntityException Damaged() =>
        new(EntityFailure.IncompatibleState, "The collections of the process do not fit its step. Import them as they were exported.");

    /// <summary>Reads an item of any collection as it is stored. Null if it is absent.</summary>
    public static async ValueTask<Item?> FindAsync(EntityItems items, CollectionView? view, ByteString key)
    {
        Item? item = view is null
            ? null
            : view.FindEdit(key) ?? (await items.ReadAsync(view.Stored, key, limit: 0).ConfigureAwait(true)).Items.FirstOrDefault();
        return item is { Value.IsEmpty: false } ? item : null;
    }

    public async ValueTask<T?> FindAsync<T>(string key, MessageParser<T> parser)
        where T : class, IMessage<T> =>
        _view is not null && await FindAsync(items, _view, ByteString.CopyFromUtf8(key)).ConfigureAwait(true) is { } item
            ? Decode(item, parser)
            : null;

    /// <summary>The items whose keys have a prefix, in order.</summary>
    public async IAsyncEnumerable<Item> ReadAsync(string prefix, string? from = null)
    {
        CollectionView view = View;
        IComparer<Item> order = view.Edits.KeyComparer;
        for (ByteString? next = ByteString.CopyFromUtf8(from ?? prefix); next is not null;)
        {
            ItemPage page = await items.ReadAsync(view.Stored, next, PageItems).ConfigureAwait(true);
            IEnumerable<Item> edits = view.EditsFrom(next, int.MaxValue).TakeWhile(edit => !page.HasMore || order.Compare(edit, page.Items[^1]) <= 0);
            foreach (Item item in edits.UnionBy(page.Items, static each => each.Key).Where(static each => !each.Value.IsEmpty).Order(order))
            {
                if (!item.Key.ToStringUtf8().StartsWith(prefix, StringComparison.Ordinal))
                {
                    yield break;
                }

                yield return item;
            }

            next = page.HasMore ? ByteString.CopyFrom([.. page.Items[^1].Key.Span, 0]) : null;
        }
    }

    /// <param name="row">Null removes the item.</param>
    public void Set(string key, IMessage? row)
    {
        var edit = new Item { Key = ByteString.CopyFromUtf8(key), Value = row is null ? ByteString.Empty : StepItems.Encode(row) };
        (_edits ??= new OrderedDictionary<string, Item>(StringComparer.Ordinal))[key] = edit;
        _view = View.With(edit);
    }

    public void Clear()
    {
        _isCleared = items.Find(name) is not null;
        _edits = null;
        _view = null;
    }

    /// <inheritdoc cref="WorkingCollections.Finish"/>
    public EntityItems Finish(Outcome outcome, EntityItems after)
    {
        if (_edits is null && !_isCleared)
        {
            return after;
        }

        outcome.Collections.Add(new CollectionEdits { Name = name, Clears = _isCleared, Items = { _edits?.Values.ToArray() ?? [] } });
        return after.With(name, View);
    }
}
