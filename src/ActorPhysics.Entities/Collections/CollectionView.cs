using System.Collections.Immutable;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Collections;

/// <summary>
/// One collection as a handler finds it: the stored items, under the edits of earlier handlers that are not committed yet. Immutable.
/// </summary>
/// <param name="Stored">Without an id if nothing of it is stored, or it was cleared.</param>
/// <param name="Edits">By key. One without a value hides a stored item.</param>
/// <param name="Length">With the edits, and as if the store had none of the keys in <see cref="Unchecked"/>.</param>
internal sealed record CollectionView(CollectionRow Stored, ImmutableSortedSet<Item> Edits, long Length)
{
    private static readonly ImmutableSortedSet<Item> NoEdits =
        ImmutableSortedSet.Create<Item>(Comparer<Item>.Create(static (one, other) => one.Key.Span.SequenceCompareTo(other.Key.Span)));

    /// <summary>The keys that were set or removed without a read.</summary>
    public ImmutableSortedSet<Item> Unchecked { get; init; } = NoEdits;

    public static CollectionView Of(CollectionRow stored) => new(stored, NoEdits, stored.Count);

    public static CollectionView Of(CollectionState state) =>
        new(state.Stored, NoEdits.Union(state.Edits), state.Length) { Unchecked = NoEdits.Union(state.Unchecked) };

    public CollectionState ToState() =>
        new() { Stored = Stored, Edits = { Edits }, Length = Length, Unchecked = { Unchecked.Select(edit => new Item { Key = edit.Key }) } };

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
