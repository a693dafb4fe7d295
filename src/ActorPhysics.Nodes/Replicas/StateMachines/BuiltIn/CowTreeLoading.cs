using System.Runtime.InteropServices;
using ActorPhysics.Machines.Stores;

namespace ActorPhysics.Nodes.Replicas.StateMachines.BuiltIn;

/// <summary>Makes a <see cref="CowTree{TValue}"/> of leaves instead of entries: nodes are made once, and have a little room left.</summary>
internal static class CowTreeLoading
{
    private const int Usual = CowNode<int>.Capacity * 7 / 8;

    /// <summary>How many entries each leaf gets, so that each has as many as it must.</summary>
    public static IEnumerable<int> LeafSizes(int entries) => Divide(entries, CowNode<int>.Capacity);

    /// <param name="leaves">Their sizes are <see cref="LeafSizes"/>.</param>
    /// <param name="firstKeys">The first key of each.</param>
    /// <param name="entries">Of all leaves.</param>
    public static CowTree<TValue> Join<TValue>(List<CowChild<TValue>> leaves, List<CowKey> firstKeys, int entries)
    {
        if (leaves.Count == 0)
        {
            return new CowTree<TValue>();
        }

        while (leaves.Count > 1)
        {
            (leaves, firstKeys) = NextLevel(leaves, firstKeys);
        }

        return new CowTree<TValue>(leaves[0] is CowPackedLeaf<TValue> only ? only.Unpack() : (CowNode<TValue>)leaves[0], entries);
    }

    private static (List<CowChild<TValue>> Nodes, List<CowKey> FirstKeys) NextLevel<TValue>(List<CowChild<TValue>> children, List<CowKey> firstKeys)
    {
        var nodes = new List<CowChild<TValue>>();
        var keys = new List<CowKey>();
        int first = 0;
        foreach (int size in Divide(children.Count, CowNode<TValue>.Capacity + 1))
        {
            nodes.Add(new CowInner<TValue>(0, CollectionsMarshal.AsSpan(children).Slice(first, size), CollectionsMarshal.AsSpan(firstKeys).Slice(first + 1, size - 1)));
            keys.Add(firstKeys[first]);
            first += size;
        }

        return (nodes, keys);
    }

    /// <summary>Evenly, into parts of about the usual size; into one as long as that is possible.</summary>
    private static IEnumerable<int> Divide(int items, int most)
    {
        int parts = items <= most ? Math.Min(items, 1) : (items + Usual - 1) / Usual;
        for (int part = 0; part < parts; part++)
        {
            yield return (items / parts) + (part < items % parts ? 1 : 0);
        }
    }
}
