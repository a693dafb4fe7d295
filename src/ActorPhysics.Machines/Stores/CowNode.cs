using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace ActorPhysics.Machines.Stores;

/// <summary>What a <see cref="CowTree{TValue}"/> is made of: nodes, and leaves that are still packed.</summary>
internal abstract class CowChild<TValue>(ulong generation)
{
    public readonly ulong Generation = generation;
    public int Count;
}

/// <summary>A key, in an array of its own or in one that it shares with others, which is easier on the garbage collector.</summary>
internal readonly struct CowKey(byte[] array, int start, int length)
{
    public CowKey(byte[] whole)
        : this(whole, 0, whole.Length)
    {
    }

    public int Length => length;

    public ReadOnlySpan<byte> Bytes => array.AsSpan(start, length);
}

/// <summary>
/// A node of a <see cref="CowTree{TValue}"/>; never changed once its generation is over. Keys live in arrays elsewhere, so comparing
/// with one costs a cache miss; therefore a node keeps the leading bytes that all of its keys share, and the eight bytes behind
/// them beside each other: a search for a short key touches no other (the "poor man's normalized key" of Graefe, "Modern B-Tree Techniques", 2011).
/// </summary>
internal abstract class CowNode<TValue>(ulong generation) : CowChild<TValue>(generation)
{
    public const int Capacity = 32;

    /// <summary>Two nodes at the minimum and a separator fit into one.</summary>
    public const int Minimum = (Capacity / 2) - 1;

    private const int MaxPrefixBytes = 16;

    /// <summary>Invariant: all keys begin with the same so many bytes.</summary>
    private int _shared;

    /// <summary>Invariant: those bytes, as far as they fit.</summary>
    private PrefixArray _prefix;

    /// <summary>Invariant: of each key the eight bytes behind the shared ones, as a big-endian number, filled up with zeros.</summary>
    private HeadArray _heads;
    private KeyArray _keys;

    public bool IsFull => Count == Capacity;

    /// <summary>The keys, in ascending order.</summary>
    public ReadOnlySpan<CowKey> Keys => ((ReadOnlySpan<CowKey>)_keys)[..Count];

    /// <summary>The key's place, or the complement of where it belongs.</summary>
    public int Find(ReadOnlySpan<byte> key)
    {
        ReadOnlySpan<CowKey> keys = Keys;
        if (keys.IsEmpty)
        {
            return ~0;
        }

        int shared = _shared;
        ReadOnlySpan<byte> prefix = shared <= MaxPrefixBytes ? _prefix : keys[0].Bytes;
        int order = key[..Math.Min(shared, key.Length)].SequenceCompareTo(prefix[..shared]);
        if (order != 0)
        {
            return order < 0 ? ~0 : ~keys.Length;
        }

        ulong head = KeyHead.Of(key[shared..]);
        int place = LowerBound(head);
        for (; place < keys.Length && _heads[place] == head; place++)
        {
            // If the key ends within the head, the shorter of the two is a prefix of the other.
            order = key.Length - shared <= sizeof(ulong) ? keys[place].Length - key.Length : keys[place].Bytes.SequenceCompareTo(key);
            if (order >= 0)
            {
                return order == 0 ? place : ~place;
            }
        }

        return ~place;
    }

    public abstract CowNode<TValue> Copy(ulong generation);

    /// <summary>Moves the upper half into a new node; the separator is the lower bound of that node's keys.</summary>
    public abstract (CowKey Separator, CowNode<TValue> Right) SplitOff(ulong generation);

    /// <summary>Takes over the left sibling's last entry; returns what stands between the two from now on.</summary>
    public abstract CowKey TakeLastOf(CowNode<TValue> left, CowKey separator);

    /// <summary>Takes over the right sibling's first entry; returns what stands between the two from now on.</summary>
    public abstract CowKey TakeFirstOf(CowNode<TValue> right, CowKey separator);

    /// <summary>Takes over everything of the right sibling, which is left as it was: a capture may share it.</summary>
    public abstract void Absorb(CowNode<TValue> right, CowKey separator);

    /// <summary>Replaces a key by one that belongs in the same place.</summary>
    public void SetKey(int place, CowKey key)
    {
        _keys[place] = key;
        Narrow(key, place);
    }

    protected void InsertKey(int place, CowKey key)
    {
        Insert<CowKey>(_keys, Count, place, key);
        Insert<ulong>(_heads, Count, place, 0);
        Count++;
        Narrow(key, place);
    }

    protected void RemoveKey(int place)
    {
        Remove<CowKey>(_keys, Count, place);
        Remove<ulong>(_heads, Count, place);
        Count--;
    }

    protected void AppendKeys(ReadOnlySpan<CowKey> keys)
    {
        keys.CopyTo(((Span<CowKey>)_keys)[Count..]);
        Count += keys.Length;
        Recompute();
    }

    /// <summary>Drops the keys from <paramref name="start"/> on.</summary>
    protected void TruncateKeys(int start)
    {
        ((Span<CowKey>)_keys)[start..Count].Clear();
        Count = start;
        Recompute();
    }

    protected void CopyKeysTo(CowNode<TValue> copy)
    {
        copy.Count = Count;
        copy._shared = _shared;
        copy._prefix = _prefix;
        copy._heads = _heads;
        copy._keys = _keys;
    }

    protected static void Insert<T>(Span<T> items, int count, int place, T item)
    {
        items[place..count].CopyTo(items[(place + 1)..]);
        items[place] = item;
    }

    protected static void Remove<T>(Span<T> items, int count, int place)
    {
        items[(place + 1)..count].CopyTo(items[place..]);
        items[count - 1] = default!;
    }

    /// <summary>Restores the invariants after a key came in at <paramref name="place"/>: it may share less with the others.</summary>
    private void Narrow(CowKey key, int place)
    {
        CowKey other = _keys[place == 0 ? Count - 1 : 0];
        if (Count == 1 || key.Bytes.CommonPrefixLength(other.Bytes) < _shared)
        {
            Recompute();
        }
        else
        {
            _heads[place] = KeyHead.Of(key.Bytes[_shared..]);
        }
    }

    /// <summary>As the keys ascend, what the first and the last share is shared by all.</summary>
    private void Recompute()
    {
        ReadOnlySpan<CowKey> keys = Keys;
        _shared = keys.IsEmpty ? 0 : keys[0].Bytes.CommonPrefixLength(keys[^1].Bytes);
        if (_shared > 0)
        {
            keys[0].Bytes[..Math.Min(_shared, MaxPrefixBytes)].CopyTo(_prefix);
        }

        for (int i = 0; i < keys.Length; i++)
        {
            _heads[i] = KeyHead.Of(keys[i].Bytes[_shared..]);
        }
    }

    /// <summary>The first place whose head is not below <paramref name="head"/>. Unlike a binary search, comparing all has no branch to mispredict, and its loads overlap.</summary>
    private int LowerBound(ulong head)
    {
        ReadOnlySpan<ulong> heads = _heads;
        var sought = Vector256.Create(head);
        uint below = 0;
        for (int i = 0; i < Capacity; i += Vector256<ulong>.Count)
        {
            below |= Vector256.LessThan(Vector256.Create(heads[i..]), sought).ExtractMostSignificantBits() << i;
        }

        return Math.Min(BitOperations.TrailingZeroCount(~below), Count);
    }

    [InlineArray(MaxPrefixBytes)]
    private struct PrefixArray
    {
        private byte _first;
    }

    [InlineArray(Capacity)]
    private struct HeadArray
    {
        private ulong _first;
    }

    [InlineArray(Capacity)]
    private struct KeyArray
    {
        private CowKey _first;
    }
}

/// <summary>Holds entries.</summary>
internal sealed class CowLeaf<TValue>(ulong generation) : CowNode<TValue>(generation)
{
    private ValueArray _values;

    /// <summary>The values, by the place of their keys.</summary>
    public Span<TValue> Values => ((Span<TValue>)_values)[..Count];

    public void Insert(int place, CowKey key, TValue value)
    {
        Insert<TValue>(_values, Count, place, value);
        InsertKey(place, key);
    }

    public void RemoveAt(int place)
    {
        Remove<TValue>(_values, Count, place);
        RemoveKey(place);
    }

    public override CowNode<TValue> Copy(ulong generation)
    {
        var copy = new CowLeaf<TValue>(generation) { _values = _values };
        CopyKeysTo(copy);
        return copy;
    }

    public override (CowKey Separator, CowNode<TValue> Right) SplitOff(ulong generation)
    {
        int half = Count / 2;
        var right = new CowLeaf<TValue>(generation);
        Values[half..].CopyTo(right._values);
        Values[half..].Clear();
        right.AppendKeys(Keys[half..]);
        TruncateKeys(half);
        return (right.Keys[0], right);
    }

    public override CowKey TakeLastOf(CowNode<TValue> left, CowKey separator)
    {
        var sibling = (CowLeaf<TValue>)left;
        int last = sibling.Count - 1;
        Insert(0, sibling.Keys[last], sibling.Values[last]);
        sibling.RemoveAt(last);
        return Keys[0];
    }

    public override CowKey TakeFirstOf(CowNode<TValue> right, CowKey separator)
    {
        var sibling = (CowLeaf<TValue>)right;
        Insert(Count, sibling.Keys[0], sibling.Values[0]);
        sibling.RemoveAt(0);
        return sibling.Keys[0];
    }

    public override void Absorb(CowNode<TValue> right, CowKey separator)
    {
        var sibling = (CowLeaf<TValue>)right;
        sibling.Values.CopyTo(((Span<TValue>)_values)[Count..]);
        AppendKeys(sibling.Keys);
    }

    [InlineArray(Capacity)]
    private struct ValueArray
    {
        private TValue _first;
    }
}

/// <summary>
/// Guides the search. Invariant: it has one child more than keys, and the keys of child i lie below key i, those of child i + 1 at or
/// above it. A key here need not be an entry any more.
/// </summary>
internal sealed class CowInner<TValue> : CowNode<TValue>
{
    private ChildArray _children;

    public CowInner(ulong generation, CowNode<TValue> onlyChild)
        : base(generation) => _children[0] = onlyChild;

    /// <param name="keys">The first key of each child but the first.</param>
    public CowInner(ulong generation, ReadOnlySpan<CowChild<TValue>> children, ReadOnlySpan<CowKey> keys)
        : base(generation)
    {
        children.CopyTo(_children);
        AppendKeys(keys);
    }

    private CowInner(ulong generation)
        : base(generation)
    {
    }

    /// <summary>The children: one more than keys.</summary>
    public Span<CowChild<TValue>> Children => ((Span<CowChild<TValue>>)_children)[..(Count + 1)];

    /// <summary>A child to work with: a packed leaf is unpacked for good. Others may do the same to a shared node at the same time, and get the same.</summary>
    public CowNode<TValue> Child(int child)
    {
        ref CowChild<TValue> place = ref Children[child];
        CowChild<TValue> found = place;
        if (found is CowPackedLeaf<TValue> packed)
        {
            place = found = packed.Unpack();
        }

        return Unsafe.As<CowNode<TValue>>(found);
    }

    /// <summary>A child to look at once: a packed leaf stays packed.</summary>
    public CowNode<TValue> Peek(int child)
    {
        CowChild<TValue> found = Children[child];
        return found is CowPackedLeaf<TValue> packed ? packed.Unpack() : Unsafe.As<CowNode<TValue>>(found);
    }

    /// <summary>Which child's subtree the key belongs to.</summary>
    public int ChildFor(ReadOnlySpan<byte> key)
    {
        int place = Find(key);
        return place >= 0 ? place + 1 : ~place;
    }

    /// <summary>Puts <paramref name="right"/> behind the child at <paramref name="child"/>.</summary>
    public void Insert(int child, CowKey separator, CowChild<TValue> right)
    {
        Insert<CowChild<TValue>>(_children, Count + 1, child + 1, right);
        InsertKey(child, separator);
    }

    /// <summary>Drops the child behind the one at <paramref name="child"/>, with the key between them.</summary>
    public void RemoveAt(int child)
    {
        Remove<CowChild<TValue>>(_children, Count + 1, child + 1);
        RemoveKey(child);
    }

    public override CowNode<TValue> Copy(ulong generation)
    {
        var copy = new CowInner<TValue>(generation) { _children = _children };
        CopyKeysTo(copy);
        return copy;
    }

    public override (CowKey Separator, CowNode<TValue> Right) SplitOff(ulong generation)
    {
        int half = Count / 2;
        CowKey separator = Keys[half];
        var right = new CowInner<TValue>(generation);
        Children[(half + 1)..].CopyTo(right._children);
        Children[(half + 1)..].Clear();
        right.AppendKeys(Keys[(half + 1)..]);
        TruncateKeys(half);
        return (separator, right);
    }

    public override CowKey TakeLastOf(CowNode<TValue> left, CowKey separator)
    {
        var sibling = (CowInner<TValue>)left;
        int last = sibling.Count - 1;
        CowKey between = sibling.Keys[last];
        Insert<CowChild<TValue>>(_children, Count + 1, 0, sibling._children[last + 1]);
        InsertKey(0, separator);
        sibling.RemoveAt(last);
        return between;
    }

    public override CowKey TakeFirstOf(CowNode<TValue> right, CowKey separator)
    {
        var sibling = (CowInner<TValue>)right;
        CowKey between = sibling.Keys[0];
        Insert(Count, separator, sibling._children[0]);
        Remove<CowChild<TValue>>(sibling._children, sibling.Count + 1, 0);
        sibling.RemoveKey(0);
        return between;
    }

    public override void Absorb(CowNode<TValue> right, CowKey separator)
    {
        var sibling = (CowInner<TValue>)right;
        sibling.Children.CopyTo(((Span<CowChild<TValue>>)_children)[(Count + 1)..]);
        InsertKey(Count, separator);
        AppendKeys(sibling.Keys);
    }

    [InlineArray(Capacity + 1)]
    private struct ChildArray
    {
        private CowChild<TValue> _first;
    }
}
