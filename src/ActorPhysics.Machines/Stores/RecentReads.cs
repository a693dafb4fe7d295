using System.IO.Hashing;

namespace ActorPhysics.Machines.Stores;

/// <summary>
/// The last values that a store has read from its disk, and the keys that it has missed. Most changes read their key
/// first, and a store needs the former value for its counts.
/// </summary>
internal sealed class RecentReads
{
    private const int FirstSlots = 128;
    private const int MaxSlots = 8192;
    private const int MaxBytes = 1024 * 1024;

    private (byte[]? Key, byte[]? Value)[] _slots = new (byte[]?, byte[]?)[FirstSlots];
    private long _bytes;
    private int _added;

    /// <param name="value">Null if the key is known to be absent.</param>
    public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value)
    {
        (byte[]? known, value) = SlotOf(key);
        return known is not null && key.SequenceEqual(known);
    }

    public void Add(ReadOnlySpan<byte> key, byte[]? value)
    {
        // Only a busy store gets many slots, since a node may have thousands of idle ones.
        if (_slots.Length < MaxSlots && ++_added > 8 * _slots.Length)
        {
            _slots = new (byte[]?, byte[]?)[4 * _slots.Length];
            _bytes = 0;
        }

        ref (byte[]? Key, byte[]? Value) slot = ref SlotOf(key);
        _bytes -= (slot.Key?.Length ?? 0) + (slot.Value?.Length ?? 0);
        slot = default;
        long bytes = (long)key.Length + (value?.Length ?? 0);
        if (bytes > MaxBytes)
        {
            return;
        }

        if (_bytes + bytes > MaxBytes)
        {
            Array.Clear(_slots);
            _bytes = 0;
        }

        slot = (key.ToArray(), value);
        _bytes += bytes;
    }

    private ref (byte[]? Key, byte[]? Value) SlotOf(ReadOnlySpan<byte> key) =>
        ref _slots[XxHash3.HashToUInt64(key) & (ulong)(_slots.Length - 1)];
}
