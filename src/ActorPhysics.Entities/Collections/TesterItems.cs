using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Collections;

/// <summary>Stores the collections of an entity in a unit test. A read pauses the handler as on a node, so that a forgotten await shows.</summary>
internal sealed class TesterItems
{
    // The edits of each view are its items, and its place here, from 1, is its id.
    private readonly OrderedDictionary<string, CollectionView> _collections = new(StringComparer.Ordinal);

    public IEnumerable<Item> Of(string name) => _collections.GetValueOrDefault(name)?.Edits ?? [];

    /// <summary>For one run of a handler.</summary>
    public EntityItems Open()
    {
        CollectionView[] views = [.. _collections.Values];
        var row = new EntityRow();
        row.Collections.AddRange(views.Select((view, index) => new CollectionRow(view.Stored) { Id = (ulong)index + 1, Count = view.Edits.Count }));
        return EntityItems.Of(row, read => ReadAsync(views[read.Collection - 1], read));
    }

    public void Apply(Outcome outcome)
    {
        if (outcome.Erases)
        {
            _collections.Clear();
        }

        foreach (CollectionEdits edits in outcome.Collections)
        {
            if (edits.Clears || !_collections.TryGetValue(edits.Name, out CollectionView? view))
            {
                view = CollectionView.Of(new CollectionRow { Name = edits.Name, IsList = edits.IsList });
            }

            _collections[edits.Name] = view with { Edits = view.Edits.Except(edits.Items).Union(edits.Items.Where(item => !item.Value.IsEmpty)) };
        }

        if (outcome.Deleted)
        {
            _collections.Clear();
        }
    }

    private static async Task<ItemPage> ReadAsync(CollectionView view, ReadItems read)
    {
        await Task.Yield();
        if (read.Limit == 0)
        {
            return view.FindEdit(read.From) is { } item ? new ItemPage { Items = { item } } : new ItemPage();
        }

        Item[] found = [.. view.EditsFrom(read.From, read.Limit + 1)];
        return new ItemPage { Items = { found.Take(read.Limit) }, HasMore = found.Length > read.Limit };
    }
}
