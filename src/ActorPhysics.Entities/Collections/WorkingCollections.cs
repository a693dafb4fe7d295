using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Collections;

/// <summary>The collections that one run of a handler has used. Used in the handler's turn.</summary>
internal sealed class WorkingCollections(EntityType type, EntityItems items)
{
    private readonly OrderedDictionary<string, WorkingCollection> _used = new(StringComparer.Ordinal);
    private readonly Dictionary<object, UnknownMember> _incomplete = new(ReferenceEqualityComparer.Instance);

    public int Changes => _used.Values.Sum(static each => each.Changes);

    /// <inheritdoc cref="WorkingCollection.HasItemAtHand"/>
    public bool HasItemAtHand => _used.Values.Any(static each => each.HasItemAtHand);

    /// <inheritdoc cref="WorkingCollection"/>
    public WorkingCollection Open(IDurableCollection handle, Action enter)
    {
        (string name, bool isList, Type item) = handle.Declaration;
        if (type.Collections.GetValueOrDefault(name) is not { } declared || declared.IsList != isList || declared.Codec.Type != item)
        {
            throw new InvalidOperationException($"{type.Class.Name} has no property that returns this collection '{name}'. Declare it by one.");
        }

        if (!_used.TryGetValue(name, out WorkingCollection? working))
        {
            working = new WorkingCollection(declared, items, items.Find(name) ?? WorkingCollection.EmptyView(declared), enter, _incomplete);
            _used.Add(name, working);
        }

        return working;
    }

    /// <summary>Adds the changes to the outcome, and returns the collections as the next handler finds them.</summary>
    /// <exception cref="EntityException">An item cannot be stored.</exception>
    public EntityItems Finish(Outcome outcome)
    {
        EntityItems after = items;
        foreach ((string name, WorkingCollection working) in _used)
        {
            if (working.Finish() is { } edits)
            {
                outcome.Collections.Add(edits);
                after = after.With(name, working.View);
            }
        }

        return after;
    }
}
