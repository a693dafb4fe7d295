using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Google.Protobuf;

namespace ActorPhysics.Entities.Activities;

/// <summary>
/// Finds the most frequent keys with a fixed number of counters, in constant time for each key on average (Misra and Gries, 1982).
/// Invariant: no count is too high, and of n keys in all, none is too low by more than n / (capacity + 1).
/// </summary>
internal sealed class FrequentKeys(int capacity)
{
    private readonly Dictionary<ByteString, long> _counts = [];

    public IReadOnlyDictionary<ByteString, long> Counts => _counts;

    public void Add(ByteString key)
    {
        ref long count = ref CollectionsMarshal.GetValueRefOrNullRef(_counts, key);
        if (!Unsafe.IsNullRef(ref count))
        {
            count++;
        }
        else if (_counts.Count < capacity)
        {
            _counts.Add(key, 1);
        }
        else
        {
            LowerAll();
        }
    }

    private void LowerAll()
    {
        foreach (ByteString key in _counts.Keys)
        {
            if (--CollectionsMarshal.GetValueRefOrNullRef(_counts, key) == 0)
            {
                _counts.Remove(key);
            }
        }
    }
}
